"""The table in docs/reference/limits.md is generated from the limits that the code enforces.

`python -m tests.docs.test_limits` writes it, and needs the extras `nets` and `ui`.
"""

import pkgutil
from pathlib import Path

import pytest

PAGE = Path(__file__).parents[2] / "docs/reference/limits.md"
START, END = "<!-- table -->\n", "<!-- end of table -->\n"
HEADER = ["| Subject | Quantity | Limit | Unit |", "| --- | --- | ---: | --- |"]
UNIT_BYTES = {"KiB": 1 << 10, "MiB": 1 << 20}
LIMITS = [  # subject, quantity, unit, and the constant in the package `stabilize`
    ("input or output frame", "width or height", "px", "files.videos.MAX_SIDE"),
    ("input or output frame", "area", "px", "files.videos.MAX_PIXELS"),
    ("input image", "file size", "MiB", "files.image_decoding.PICTURE_BYTES_MAX"),
    ("retimed output", "length", "frames", "video.encode.limits.FRAMES_MAX"),
    ("retimed output", "duration", "hours", "video.encode.limits.HOURS_MAX"),
    (
        "retimed output",
        "frames per input frame, on average",
        "frames",
        "video.encode.limits.FRAMES_PER_INPUT_FRAME_MAX",
    ),
    ("joined recording", "chapters", "files", "video.chapters.joining.CHAPTERS_MAX"),
    ("output", "lowest `--bitrate`", "bit/s", "settings.output.BIT_RATE_MIN"),
    ("output", "highest `--bitrate`", "bit/s", "settings.output.BIT_RATE_MAX"),
    ("preview", "duration", "s", "cli.run.PREVIEW_S_MAX"),
    ("page of `inspect`", "embedded video", "MiB", "inspection.page.VIDEO_BYTES_MAX"),
    ("live input", "data before the first frame", "MiB", "streaming.packets.FIRST_BYTES_MAX"),
    ("live network source", "buffered video", "s", "streaming.jitter_buffer.DURATION_MAX_S"),
    ("live network source", "buffered packets", "MiB", "streaming.jitter_buffer.BYTES_MAX"),
    ("live gyroscope log", "samples that are kept", "samples", "gyro.stream.samples.SAMPLES_MAX"),
    ("motion or path file", "length", "frames", "storage.archive.FRAMES_MAX"),
    ("motion file", "point matches", "matches", "storage.motion_file.MATCHES_MAX"),
    ("`.trf` file", "file size", "MiB", "handover.trf.BYTES_MAX"),
    ("`.trf` file", "line length", "characters", "handover.trf.LINE_CHARACTERS_MAX"),
    ("settings file", "file size", "MiB", "settings.config_file.MAX_TOML_BYTES"),
    ("TOML file", "dots in a line", "characters", "files.toml.MAX_LINE_DOTS"),
    ("`--set`", "length", "characters", "settings.overrides.MAX_LINE_CHARACTERS"),
    ("setting", "text length", "characters", "settings.MAX_TEXT_CHARACTERS"),
    ("setting", "keyframes", "keyframes", "settings.schema.MAX_KEY_FRAMES"),
    ("LUT", "file size", "MiB", "rendering.filters.cube.LUT_BYTES_MAX"),
    ("LUT", "size of a 1-D table", "nodes", "rendering.filters.cube.CURVE_NODES_MAX"),
    ("LUT", "size of a 3-D table", "nodes per axis", "rendering.filters.cube.CUBE_NODES_MAX"),
    ("LUT", "line length", "characters", "rendering.filters.cube.LINE_CHARACTERS_MAX"),
    ("LUT", "consecutive blank or comment lines", "lines", "rendering.filters.cube.COMMENT_LINES_MAX"),
    ("timeline", "file size", "MiB", "batches.timelines.formats.TIMELINE_BYTES_MAX"),
    ("batch list", "file size", "MiB", "batches.jobs.LIST_BYTES_MAX"),
    ("tuned settings of a batch", "file size", "MiB", "batches.tuned.BYTES_MAX"),
    ("request to `tune`", "body size", "MiB", "tuning.app.BODY_BYTES_MAX"),
    ("gyroscope log", "length", "samples", "gyro.readers.tables.table.MAX_ROWS"),
    ("gyroscope log", "lowest sample rate", "Hz", "gyro.readers.clock.RATE_MIN_HZ"),
    ("gyroscope log", "highest sample rate", "Hz", "gyro.readers.clock.RATE_MAX_HZ"),
    ("gyroscope log as text", "file size", "MiB", "gyro.readers.tables.table.MAX_BYTES"),
    ("gyroscope log as text", "lines, including blank and bad ones", "lines", "gyro.readers.tables.table.MAX_LINES"),
    ("gyroscope log as text", "line length", "KiB", "gyro.readers.tables.table.MAX_LINE_BYTES"),
    ("gyroscope log as text", "columns", "columns", "gyro.readers.tables.header.MAX_COLUMNS"),
    ("gyroscope log as JSON", "file size", "MiB", "gyro.readers.records.MAX_BYTES"),
    ("gyroscope log of VideoIMUCapture", "file size", "MiB", "gyro.readers.videoimu.MAX_BYTES"),
    ("gyroscope log in a zip", "unpacked size of each file", "MiB", "gyro.readers.archive.MAX_BYTES"),
    ("gyroscope log in a zip", "entries searched", "files", "gyro.readers.archive.MEMBERS_MAX"),
    ("GPMF in a video", "track size", "MiB", "gyro.readers.cameras.gopro_payloads.MAX_TRACK_BYTES"),
    ("GPMF as a bare file", "file size", "MiB", "gyro.readers.cameras.gopro_payloads.MAX_RAW_BYTES"),
    ("GPMF", "payloads", "payloads", "gyro.readers.cameras.gopro.MAX_PAYLOADS"),
    ("GPMF", "payload size", "MiB", "gyro.readers.cameras.gpmf.MAX_PAYLOAD_BYTES"),
    ("DJI or Sony metadata", "frames", "frames", "gyro.readers.cameras.tracks.MAX_FRAMES"),
    ("DJI, Sony or CAMM metadata", "packet size", "MiB", "gyro.readers.cameras.tracks.MAX_PACKET_BYTES"),
    ("DJI, Insta360 or VideoIMUCapture metadata", "message size", "MiB", "gyro.readers.protobuf.MESSAGE_BYTES_MAX"),
    ("DJI metadata as a bare file", "file size", "MiB", "gyro.readers.cameras.dji.MAX_BARE_BYTES"),
    ("synchronisation", "candidate offsets × video windows", "pairs", "gyro.estimate.seed.CORRELATION_CELLS_MAX"),
    ("lens profile", "file size", "MiB", "gyro.lens.profiles.MAX_BYTES"),
    ("lens profile as YAML", "length", "characters", "gyro.keyed_files.MAX_YAML_CHARACTERS"),
    ("folder of lens profiles", "files", "files", "gyro.lens.library.MAX_FILES"),
    ("camera profile as TOML", "length", "characters", "files.toml.MAX_CHARACTERS"),
    ("lens profile", "width or height", "px", "gyro.lens.model.MAX_SIDE"),
    ("EuRoC `sensor.yaml`", "file size", "MiB", "gyro.readers.euroc.MAX_SENSOR_BYTES"),
    ("calibration image", "file size", "MiB", "gyro.lens.calibrate.MAX_IMAGE_BYTES"),
    ("calibration image", "area", "px", "gyro.lens.calibrate.MAX_PIXELS"),
    ("weights or ONNX network", "file size", "MiB", "nets.weights.MAX_BYTES"),
    ("static ONNX graph", "width or height", "px", "nets.onnx_runtime.STATIC_SIDE_MAX_PX"),
    ("list of training images", "file size", "MiB", "training.datasets.LIST_BYTES_MAX"),
    ("dataset manifest", "file size", "MiB", "metrics.dataset.layout.MAX_MANIFEST_BYTES"),
    ("metrics report", "outputs compared", "videos", "metrics.report.page.OUTPUTS_MAX"),
]


def table_row(subject, quantity, unit, constant):
    module, _, name = constant.rpartition(".")
    limit = pkgutil.resolve_name(f"stabilize.{module}:{name}") / UNIT_BYTES.get(unit, 1)
    return f"| {subject} | {quantity} | {limit:,.12g} | {unit} |"


def split_page():
    """Return the text before the table, the lines of the table, and the text after it."""
    before, _, rest = PAGE.read_text("utf-8").partition(START)
    table, _, after = rest.partition(END)
    return before, table.splitlines(), after


def test_the_table_has_no_other_rows():
    assert len(split_page()[1]) == len(HEADER) + len(LIMITS), "run `python -m tests.docs.test_limits`"


@pytest.mark.parametrize("limit", LIMITS, ids=lambda limit: f"{limit[0]}: {limit[1]}")
def test_a_stated_limit_is_that_of_the_code(limit):
    if limit[-1].startswith("training."):
        pytest.importorskip("torch")
    if limit[-1].startswith("tuning."):
        pytest.importorskip("starlette", reason="needs the extra [ui]")
    assert table_row(*limit) in split_page()[1], "run `python -m tests.docs.test_limits`"


if __name__ == "__main__":
    before, _, after = split_page()
    lines = [*HEADER, *(table_row(*limit) for limit in LIMITS)]
    PAGE.write_text(before + START + "".join(f"{line}\n" for line in lines) + END + after, "utf-8")
