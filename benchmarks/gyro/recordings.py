"""Measure the effect of a gyro log on real recordings, from the output pixels.

Each recording is stabilised without and with its log. Then one second of it is blacked out or blurred, the path is
solved on that copy and rendered on the intact frames, and only that second is measured.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from stabilize import pipeline
from stabilize.config import Config, with_settings

from .. import judge
from ..peers import CLIPS
from ..scenes import Scene, obscured
from ..study import TEXT, Results, Study, finite_median, table
from ..tracks import Acceleration, track_acceleration

DATA = CLIPS.parent
LOSSLESS = ("encode.codec=h264", "encode.preset=ultrafast", "encode.crf=0", "encode.overwrite=true")
CONFIG = with_settings(Config(), LOSSLESS)
BLUR = 0.02  # sigma, as a fraction of the long side


@dataclass(frozen=True, slots=True)
class Recording:
    """A video and its log, as paths in the test data."""

    video: str
    log: str | None = None
    """None: the log is inside the video."""
    second: int = 0
    """Index of the first frame of the second that is obscured."""

    @property
    def log_file(self) -> Path:
        """The file that `--gyro` takes."""
        return DATA / (self.log or self.video)


# The middle second of each; the first half of hero7_dark is black already.
RECORDINGS = {
    "walk301": Recording("real_gyro/phone/walk301.mp4", "real_gyro/phone/imu.csv", 135),
    "walk801t": Recording("real_gyro/phone/walk801t.mp4", "real_gyro/phone/imu.csv", 132),
    "neon": Recording("real_gyro/glasses/neon.mp4", "real_gyro/glasses/imu.csv", 57),
    "hero7_dark": Recording("real_gyro/gopro/hero7_dark.LRV", second=116),
    "hero5": Recording("real_gyro/gopro/hero5.mp4", second=12),
    "hero8": Recording("real_gyro/gopro/hero8.mp4", second=15),
    "hero10": Recording("telemetry/gopro_hero10_boost.LRV", second=25),
    "karma": Recording("gyro/karma.mp4", second=166),
    "euroc": Recording("gyro/euroc.mp4", "gyro/euroc_imu.csv", 37),
    "pantilt": Recording("gyro/pantilt.mp4", "gyro/pantilt.csv", 93),
}


def _stabilise(recording: Recording, source: Path, frames: slice, folder: Path) -> tuple[list[Acceleration], float]:
    """Measure some frames without and with the log, solved on `source`; also return the fraction with the log.

    Only the frames that can be measured in both outputs count.
    """
    motion, output, results = pipeline.analyse(source, CONFIG), folder / "output.mp4", []
    for log in (None, recording.log_file):
        solution = pipeline.solve_motion(motion, CONFIG, gyro=log)
        pipeline.render(DATA / recording.video, solution.path, output, CONFIG, check_source=False)
        results.append(track_acceleration(output, part=frames))
    missing = np.isnan([one.per_frame_px for one in results]).any(axis=0)
    common = [replace(one, per_frame_px=np.where(missing, np.nan, one.per_frame_px)) for one in results]
    return common, solution.evidence.gyro_fraction or 0.0


def measure(name: str, folder: Path) -> dict[str, object]:
    """Return pairs of results without and with the log: for the whole recording, and for its obscured second."""
    recording = RECORDINGS[name]
    video = DATA / recording.video
    (off, on), fraction = _stabilise(recording, video, slice(None), folder)
    second = slice(recording.second, recording.second + round(judge.frame_rate(video)))
    obscured_px = {}
    for kind, blur in (("black", None), ("blurred", BLUR)):
        edit = obscured(range(second.start, second.stop), blur)
        copy = Scene(recording.video, frames=len(on.per_frame_px), edit=edit).write(folder / "obscured.mp4")
        obscured_px[kind] = [one.mean_px for one in _stabilise(recording, copy, second, folder)[0]]
    obscured_px["intact"] = [float(np.nanmean(one.per_frame_px[second])) for one in (off, on)]
    whole = {"acceleration": [off.mean_px, on.mean_px], "worst_jerk": [off.worst_px, on.worst_px]}
    return {"fraction_with_log": fraction, **whole, **obscured_px}


def _ratio(pair: list[float]) -> float:
    return pair[1] / pair[0]


def headline(results: Results) -> str:
    """Write the sentence of the README."""
    black, blurred, whole = (
        finite_median(_ratio(one[kind]) for one in results.values()) for kind in ("black", "blurred", "acceleration")
    )
    return (
        "A gyro log helps where the image cannot be tracked, as in darkness; "
        "elsewhere it usually adds little. "
        f"In the median of [{len(results)} real recordings](docs/internals/benchmarks/quality.md#gyro-logs),\n"
        f"it multiplies the acceleration of tracked points by {black:.2f} in a black second, "
        f"{blurred:.2f} in a blurred one and {whole:.2f} in intact video."
    )


def intact_table(results: Results) -> str:
    """Write the results of the whole recordings."""
    columns = {"recording": TEXT, "frames that use the log (%)": 0, "track acceleration without (px)": 2}
    columns |= {"track acceleration with (px)": 2, "ratio": 2, "worst jerk without (px)": 1, "worst jerk with (px)": 1}
    rows = (
        [name, 100 * one["fraction_with_log"], *one["acceleration"], _ratio(one["acceleration"]), *one["worst_jerk"]]
        for name, one in results.items()
    )
    return table(columns, rows)


def obscured_table(results: Results) -> str:
    """Write the ratios in the obscured second."""
    kinds = dict.fromkeys(("black", "blurred", "intact"), 2)
    rows: list[list[str | float]] = [[name, *(_ratio(one[kind]) for kind in kinds)] for name, one in results.items()]
    return table({"recording": TEXT, **kinds}, rows)


BLOCKS = {"headline-gyro": headline, "gyro": intact_table, "gyro-obscured": obscured_table}
STUDY = Study(list(RECORDINGS), measure, BLOCKS)
