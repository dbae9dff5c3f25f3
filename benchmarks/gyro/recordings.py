"""Measure the effect of a gyro log on real recordings, at points that are withheld from the analysis.

Each recording is stabilised without and with its log. Then one second of it is blacked out or blurred, the path is
solved on that copy and applied to the points of the intact frames, and only that second is measured.
"""

from dataclasses import dataclass
from pathlib import Path

import numpy as np

from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import synchronise_motion

from .. import judge
from ..peers import CLIPS
from ..quality.corpus.clips import choose_withheld, track_frames
from ..quality.corpus.scores import Warps, withheld_accelerations
from ..quality.corpus.warps import warp_fields
from ..quality.corpus.withholding import Withholding
from ..scenes import Scene, obscured
from ..study import TEXT, Results, Study, finite_median, table

DATA = CLIPS.parent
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


def _stabilise(recording: Recording, source: Path, withheld: np.ndarray) -> tuple[np.ndarray, float]:
    """Return the acceleration (2, n) of each frame without and with the log, and the fraction that uses the log.

    The path is solved on `source`. A frame that cannot be measured in both outputs is NaN.
    """
    motion, results = Withholding(source, withheld).analyse(), []
    scale = judge.LONG_SIDE / max(motion.geometry.displayed_size)
    for log in (None, recording.log_file):
        solution = solve_motion(motion, gyro=synchronise_motion(motion, log=log))
        source_px, (width, height) = warp_fields(solution.path)
        warps = Warps.from_fields((source_px + 0.5) * scale - 0.5, (round(width * scale), round(height * scale)))
        results.append(np.pad(withheld_accelerations(withheld, warps), 1, constant_values=np.nan))
    is_missing = np.isnan(np.array(results)).any(axis=0)
    return np.where(is_missing, np.nan, results), solution.evidence.gyro_fraction or 0.0


def measure(name: str, folder: Path) -> dict[str, object]:
    """Return pairs of results without and with the log: for the whole recording, and for its obscured second."""
    recording = RECORDINGS[name]
    video = DATA / recording.video
    frames, fps = list(judge.frames(video)), judge.frame_rate(video)
    withheld = choose_withheld(frames, track_frames(frames, fps))
    intact, fraction = _stabilise(recording, video, withheld)
    second = range(recording.second, recording.second + round(fps))
    accelerations = {"intact": intact}
    for kind, blur in (("black", None), ("blurred", BLUR)):
        copy = Scene(recording.video, frames=len(frames), edit=obscured(second, blur)).write(folder / "obscured.mp4")
        accelerations[kind] = _stabilise(recording, copy, withheld)[0]
    obscured_px = {kind: np.nanmean(pair[:, second[1:-1]], axis=1) for kind, pair in accelerations.items()}
    whole = {"acceleration": np.nanmean(intact, axis=1), "worst_jerk": np.nanmax(intact, axis=1)}
    return {"fraction_with_log": fraction, **whole, **obscured_px}


def _ratio(pair: list[float]) -> float:
    return pair[1] / pair[0]


def ratios_table(results: Results) -> str:
    """Write each recording's results with its log, relative to those without it, and their medians."""
    titles = {"acceleration": "acceleration", "worst_jerk": "worst jerk"}
    titles |= {kind: f"{kind} second" for kind in ("black", "blurred", "intact")}
    values = {
        name: [100 * one["fraction_with_log"], *(_ratio(one[key]) for key in titles)] for name, one in results.items()
    }
    values["**median**"] = [finite_median(column) for column in zip(*values.values(), strict=True)]
    columns = {"recording": TEXT, "frames that use the log (%)": 0, **dict.fromkeys(titles.values(), 2)}
    return table(columns, ([name, *row] for name, row in values.items()))


STUDY = Study(list(RECORDINGS), measure, {"gyro": ratios_table})
