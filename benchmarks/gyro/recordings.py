"""Measure the effect of a gyro log on real recordings, from the output pixels.

Each recording is stabilised without and with its log. Then one second of it is blacked out or blurred, the path is
solved on that copy and rendered on the intact frames, and only that second is measured. The exit code is 1 if the log
raises the track acceleration of an intact recording by more than 3 %, or its worst jerk by more than 1 px.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import cv2
import numpy as np

from stabilize import pipeline
from stabilize.config import Config, with_settings

from .. import judge
from ..arguments import make_parser
from ..peers import CLIPS
from ..scenes import Scene, obscured
from ..tracks import Acceleration, track_acceleration

DATA = CLIPS.parent
LOSSLESS = ("encode.codec=h264", "encode.preset=ultrafast", "encode.crf=0", "encode.overwrite=true")
CONFIG = with_settings(Config(), LOSSLESS)
ACCELERATION_RATIO_MAX, JERK_EXCESS_MAX_PX = 1.03, 1.0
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


def stabilised(recording: Recording, source: Path, frames: slice, folder: Path) -> tuple[list[Acceleration], float]:
    """Measure some frames without and with the log, solved on `source`; also return the fraction with the log."""
    motion, output, results = pipeline.analyse(source, CONFIG), folder / "output.mp4", []
    for log in (None, recording.log_file):
        solution = pipeline.solve_motion(motion, CONFIG, gyro=log)
        pipeline.render(DATA / recording.video, solution.path, output, CONFIG)
        results.append(track_acceleration(output, part=frames))
    return results, solution.evidence.gyro_fraction or 0.0


def common(results: Sequence[Acceleration]) -> list[Acceleration]:
    """The results in the frames that all of them measure."""
    missing = np.isnan([one.per_frame_px for one in results]).any(axis=0)
    return [replace(one, per_frame_px=np.where(missing, np.nan, one.per_frame_px)) for one in results]


def measure(recording: Recording, folder: Path) -> tuple[list[str], bool]:
    """Return the cells of a recording's row, and whether the log does no harm."""
    video = DATA / recording.video
    results, fraction = stabilised(recording, video, slice(None), folder)
    off, on = common(results)
    cells = [f"{100 * fraction:.0f}", f"{off.mean_px:.2f}", f"{on.mean_px:.2f}", f"{on.mean_px / off.mean_px:.2f}"]
    cells += [f"{off.worst_px:.1f}", f"{on.worst_px:.1f}"]
    second = slice(recording.second, recording.second + round(judge.frame_rate(video)))
    for blur in (None, BLUR):
        edit = obscured(range(second.start, second.stop), blur)
        copy = Scene(recording.video, frames=len(on.per_frame_px), edit=edit).write(folder / "obscured.mp4")
        without, with_log = common(stabilised(recording, copy, second, folder)[0])
        cells.append(f"{with_log.mean_px / without.mean_px:.2f}")
    cells.append(f"{np.nanmean(on.per_frame_px[second]) / without.mean_px:.2f}")
    harmless = on.mean_px <= ACCELERATION_RATIO_MAX * off.mean_px and on.worst_px <= off.worst_px + JERK_EXCESS_MAX_PX
    return cells, harmless


def main(arguments: Sequence[str]) -> int:
    """Print the table as Markdown."""
    parser = make_parser("gyro.recordings", __doc__)
    parser.add_argument("--recordings", nargs="+", choices=RECORDINGS, default=list(RECORDINGS), metavar="NAME")
    args = parser.parse_args(arguments)
    cv2.setNumThreads(1)
    columns = ["recording", "log used, %", "acceleration without, px", "with, px", "ratio", "worst jerk without, px"]
    columns += ["with, px", "black second, ratio", "blurred second, ratio", "intact second, ratio"]
    print(f"| {' | '.join(columns)} |\n{'| --- ' * len(columns)}|")
    harmed = False
    with TemporaryDirectory() as folder:
        for name in args.recordings:
            cells, harmless = measure(RECORDINGS[name], Path(folder))
            print(f"| {' | '.join([name, *cells])} |", flush=True)
            harmed |= not harmless
    return int(harmed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
