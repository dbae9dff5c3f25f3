"""The table in docs/reference/limits.md states the limits that the code enforces."""

import importlib
from pathlib import Path

import pytest

PAGE = Path(__file__).parents[1] / "docs/reference/limits.md"
UNIT_BYTES = {"KiB": 1 << 10, "MiB": 1 << 20}
CONSTANTS = {
    "input or output frame: width or height": "stabilize.files.videos.MAX_SIDE",
    "input or output frame: area": "stabilize.files.videos.MAX_PIXELS",
    "input image: file size": "stabilize.files.image_decoding.PICTURE_BYTES_MAX",
    "retimed output: length": "stabilize.video.encode.limits.FRAMES_MAX",
    "retimed output: duration": "stabilize.video.encode.limits.HOURS_MAX",
    "retimed output: frames per input frame, on average": "stabilize.video.encode.limits.FRAMES_PER_INPUT_FRAME_MAX",
    "joined recording: chapters": "stabilize.video.chapters.joining.CHAPTERS_MAX",
    "output: lowest `--bitrate`": "stabilize.settings.output.BIT_RATE_MIN",
    "output: highest `--bitrate`": "stabilize.settings.output.BIT_RATE_MAX",
    "preview: duration": "stabilize.cli.run.PREVIEW_S_MAX",
    "page of `inspect`: embedded video": "stabilize.inspection.page.VIDEO_BYTES_MAX",
    "live input: data before the first frame": "stabilize.streaming.packets.FIRST_BYTES_MAX",
    "live gyroscope log: samples that are kept": "stabilize.gyro.stream.samples.SAMPLES_MAX",
    "motion or path file: length": "stabilize.storage.archive.FRAMES_MAX",
    "motion file: point matches": "stabilize.storage.motion_file.MATCHES_MAX",
    "`.trf` file: file size": "stabilize.handover.trf.BYTES_MAX",
    "`.trf` file: line length": "stabilize.handover.trf.LINE_CHARACTERS_MAX",
    "settings file: file size": "stabilize.config.MAX_TOML_BYTES",
    "settings file or `--set`: line length": "stabilize.config.MAX_LINE_CHARACTERS",
    "setting: text length": "stabilize.settings.MAX_TEXT_CHARACTERS",
    "setting: keyframes": "stabilize.settings.schema.MAX_KEY_FRAMES",
    "LUT: file size": "stabilize.rendering.filters.cube.LUT_BYTES_MAX",
    "LUT: size of a 1-D table": "stabilize.rendering.filters.cube.CURVE_NODES_MAX",
    "LUT: size of a 3-D table": "stabilize.rendering.filters.cube.CUBE_NODES_MAX",
    "LUT: line length": "stabilize.rendering.filters.cube.LINE_CHARACTERS_MAX",
    "LUT: consecutive blank or comment lines": "stabilize.rendering.filters.cube.COMMENT_LINES_MAX",
    "batch list: file size": "stabilize.batches.jobs.LIST_BYTES_MAX",
    "tuned settings of a batch: file size": "stabilize.batches.tuned.BYTES_MAX",
    "request to `tune`: body size": "stabilize.tuning.app.BODY_BYTES_MAX",
    "gyroscope log: length": "stabilize.gyro.readers.table.MAX_ROWS",
    "gyroscope log: lowest sample rate": "stabilize.gyro.readers.clock.RATE_MIN_HZ",
    "gyroscope log: highest sample rate": "stabilize.gyro.readers.clock.RATE_MAX_HZ",
    "gyroscope log as text: file size": "stabilize.gyro.readers.table.MAX_BYTES",
    "gyroscope log as text: lines, including blank and bad ones": "stabilize.gyro.readers.table.MAX_LINES",
    "gyroscope log as text: line length": "stabilize.gyro.readers.table.MAX_LINE_BYTES",
    "gyroscope log as text: columns": "stabilize.gyro.readers.layout.MAX_COLUMNS",
    "gyroscope log as JSON: file size": "stabilize.gyro.readers.records.MAX_BYTES",
    "gyroscope log of VideoIMUCapture: file size": "stabilize.gyro.readers.videoimu.MAX_BYTES",
    "gyroscope log in a zip: unpacked size of each file": "stabilize.gyro.readers.archive.MAX_BYTES",
    "gyroscope log in a zip: entries searched": "stabilize.gyro.readers.archive.MEMBERS_MAX",
    "GPMF in a video: track size": "stabilize.gyro.readers.gopro_payloads.MAX_TRACK_BYTES",
    "GPMF as a bare file: file size": "stabilize.gyro.readers.gopro_payloads.MAX_RAW_BYTES",
    "GPMF: payloads": "stabilize.gyro.readers.gopro.MAX_PAYLOADS",
    "GPMF: payload size": "stabilize.gyro.readers.gpmf.MAX_PAYLOAD_BYTES",
    "DJI or Sony metadata: frames": "stabilize.gyro.readers.cameras.tracks.MAX_FRAMES",
    "DJI, Sony or CAMM metadata: packet size": "stabilize.gyro.readers.cameras.tracks.MAX_PACKET_BYTES",
    "DJI metadata as a bare file: file size": "stabilize.gyro.readers.cameras.dji.MAX_BARE_BYTES",
    "synchronisation: candidate offsets × video windows": "stabilize.gyro.estimate.seed.CORRELATION_CELLS_MAX",
    "lens profile: file size": "stabilize.gyro.lens.profiles.MAX_BYTES",
    "lens profile as YAML: length": "stabilize.gyro.keyed_files.MAX_YAML_CHARACTERS",
    "folder of lens profiles: files": "stabilize.gyro.lens.library.MAX_FILES",
    "lens profile: nesting depth": "stabilize.gyro.keyed_files.MAX_DEPTH",
    "camera profile as TOML: length": "stabilize.files.toml.MAX_CHARACTERS",
    "lens profile: width or height": "stabilize.gyro.lens.model.MAX_SIDE",
    "EuRoC `sensor.yaml`: file size": "stabilize.gyro.readers.euroc.MAX_SENSOR_BYTES",
    "calibration image: file size": "stabilize.gyro.lens.calibrate.MAX_IMAGE_BYTES",
    "calibration image: area": "stabilize.gyro.lens.calibrate.MAX_PIXELS",
    "weights or ONNX network: file size": "stabilize.nets.weights.MAX_BYTES",
    "static ONNX graph: width or height": "stabilize.nets.onnx_runtime.STATIC_SIDE_MAX_PX",
    "list of training images: file size": "stabilize.training.datasets.LIST_BYTES_MAX",
    "dataset manifest: file size": "stabilize.metrics.dataset.layout.MAX_MANIFEST_BYTES",
    "metrics report: outputs compared": "stabilize.metrics.report.page.OUTPUTS_MAX",
}


def stated():
    """Row name -> the limit; sizes in bytes."""
    rows = [line.strip("| ").split(" | ") for line in PAGE.read_text("utf-8").splitlines() if line.startswith("|")][2:]
    return {
        f"{subject}: {quantity}": int(limit.replace(",", "")) * UNIT_BYTES.get(unit, 1)
        for subject, quantity, limit, unit in rows
    }


def test_every_row_has_a_constant():
    assert list(stated()) == list(CONSTANTS)


@pytest.mark.parametrize("row", CONSTANTS)
def test_a_stated_limit_is_that_of_the_code(row):
    module, _, name = CONSTANTS[row].rpartition(".")
    if module.startswith("stabilize.training"):
        pytest.importorskip("torch")
    if module.startswith("stabilize.tuning"):
        pytest.importorskip("starlette", reason="needs the extra [ui]")
    assert stated()[row] == getattr(importlib.import_module(module), name)
