"""The report that a run returns."""

from dataclasses import asdict, dataclass
from typing import Any

from stabilize.core.geometry import Projection
from stabilize.core.gyro_sync import GyroSync
from stabilize.notes.motion import Unmeasurable
from stabilize.notes.note import Note, notes_json
from stabilize.path.measure import Shake
from stabilize.reporting.pans import WorstMoment
from stabilize.settings import Border


@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """The results of a run, as returned by `stabilize_video`.

    The values are computed from the tracked motion and the solved path. Use `metrics.judge` to measure the rendered
    video instead.

    Example:
        ```python
        report = stabilize.stabilize_video("walk.mp4", "walk_stabilized.mp4")
        print(report.cropping_ratio, report.shake_after.shift_percent, report.warnings)
        ```
    """

    source: str
    """Path of the input video."""
    target: str
    """Path of the output video."""
    mask: str | None = None
    """Path of the mask video, or None if none was written."""
    frames: int
    """Number of output frames."""
    shots: int
    """Number of shots (the parts between cuts)."""
    margin: tuple[int, int] = (0, 0)
    """Pixels (x, y) by which the output extends beyond the input frame on each side."""
    unmeasured: int
    """Number of frame pairs, excluding cuts, whose visual motion could not be tracked."""
    gyro_used: bool
    """Whether the camera rotation came from a gyro log."""
    crop_kept: float
    """The same as `cropping_ratio`."""
    least_crop_kept: float
    """Cropping ratio of the most tightly cropped frame."""
    shake_before: Shake
    """Shake of the input."""
    shake_after: Shake
    """Residual shake of the output."""
    crop_breathing: float = 0.0
    """Variation of the zoom, in %: the RMS deviation of its log scale from a smoothed copy (Gaussian, sigma 0.5 s)."""
    crop_limit: float = 0.0
    """The crop limit, as a fraction of the width. With keyframes, its median in the frames that reached it."""
    at_crop_limit: float = 0.0
    """Fraction of the frames that reached the crop limit."""
    border: Border = "crop"
    """Border mode. In every mode except "crop", the border is filled and the crop limit does not apply."""
    filled: float = 0.0
    """Mean fraction of the output's area that lies outside its input frame and was filled."""
    most_filled: float = 0.0
    """Largest filled fraction of any frame."""
    seconds: dict[str, float]
    """Duration of each stage, in seconds."""
    warnings: tuple[str, ...]
    """The messages as lines: each warning, then one line with all notes, which begins with "note: "."""
    support: float = 1.0
    """Median fraction of the frame that supported the camera motion estimate; 1 where a gyro log supplied it."""
    subject_before: Shake | None = None
    """Shake of the foreground subject in the input, or None if there is no subject."""
    subject_after: Shake | None = None
    """Residual shake of the foreground subject in the output, or None if there is no subject."""
    crop_speed: float = 0.0
    """Median speed of the zoom that the crop adds, in % per second."""
    gyro_fraction: float | None = None
    """Fraction of the frames in which a gyro log was used; None for a path saved by an earlier version."""
    path_frames: int = 0
    """Number of frames in the stabilised path, to which `unmeasured` refers. It differs from `frames` if retimed."""
    weights: tuple[str, ...] = ()
    """Names of the network weights that this run used, as in `stabilize weights list`."""
    shake_unknown: Unmeasurable | None = None
    """None if the shake was measured. Otherwise its values are not measurements, and this gives the cause: "short",
    "fast", "untracked", "interrupted", "texture", "inconsistent", "doubtful", "ambiguous", "imprecise",
    "unconfirmed" or "unchecked"."""
    shake_fraction: float | None = None
    """Fraction of the frame pairs over which the shake was measured; None for a path saved by an earlier version."""
    zoom_range: tuple[float, float] | None = None
    """Lowest and highest magnification by the crop; 1 is none."""
    notes: tuple[Note, ...] = ()
    """Each warning and note with its kind, severity, time ranges and remedy."""
    smoothness_range_s: tuple[float, float] | None = None
    """Shortest and longest smoothing time of `--smoothness auto`; None if a time was given."""
    window_cropping_ratio: float | None = None
    """Cropping ratio relative to the largest window with the output's aspect ratio; None unless it is reframed."""
    gyro_sync: GyroSync | None = None
    """The gyro log's `offset_s`, `video_start_s`, `start_s`, `readout_s`, `focal_px` and `ois`; None if unknown."""
    verdict: str = ""
    """The one-line summary of the run: "vibration 6.1x lower, shake 3.2x lower (predicted), cropping ratio 0.88"."""
    held_fraction: float | None = None
    """Fraction of the time in which the output is known to stand still; None if that could not be measured."""
    holds_s: tuple[tuple[float, float], ...] = ()
    """Start and end of each of those holds, in seconds from the first frame, before any retiming."""
    without_pans_before: Shake | None = None
    """Shake of the input if only vibration counts during pans; None if it was not measured."""
    without_pans_after: Shake | None = None
    """The same for the output."""
    invented: float | None = None
    """Mean fraction of the output's area that no usable frame shows and that was inpainted or stretched, including the
    seam. Apart from that seam it is a part of `filled`. It is None unless the border is "fill" or the crop borrows."""
    most_invented: float | None = None
    """Largest invented fraction of any frame."""
    most_invented_s: float | None = None
    """Time of that frame, in seconds from the first frame, before any retiming; None if nothing was invented."""
    projection: Projection | None = None
    """That of 360-degree video, whose shake is that of a front view with a field of view of 90 degrees."""
    uncropped: bool = False
    """Whether the path was rendered without its crop, which the cropping ratios and the zoom still describe."""
    vibration_before_px: float | None = None
    """RMS image displacement of the input from 1 to 12 Hz, in px at a long side of 1920. None if the shake is unknown,
    for 360-degree video, and for a path saved by an earlier version."""
    vibration_after_px: float | None = None
    """The same for the output."""
    vibration_bound_px: float | None = None
    """Estimated upper bound of `vibration_after_px`, which allows for tracking errors and parallax."""
    shake_bound_percent: float | None = None
    """The same for `shake_after.shift_percent`."""
    worst_moment: WorstMoment | None = None
    """The `time_s` and `shake_percent` of the output's strongest shake; None if that is unknown or not visible."""
    deblur: bool = False
    """Whether the frames were rendered with `deblur`."""
    borrowed: float = 0.0
    """Mean fraction of the output's area that the crop took from neighbouring frames. With the border "crop", it is
    the same as `filled`; with any other, it is 0."""
    most_borrowed: float = 0.0
    """Largest borrowed fraction of any frame."""

    @property
    def cropping_ratio(self) -> float:
        """Mean fraction of the input's frame area that the output retains, from 0 to 1."""
        return self.crop_kept

    def record(self) -> dict[str, Any]:
        """Return the fields as `--json` prints them."""
        return asdict(self) | {"cropping_ratio": self.cropping_ratio} | notes_json(self.notes or self.warnings)
