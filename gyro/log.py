"""The log that every reader returns, in seconds and SI units."""

from dataclasses import dataclass, field

import numpy as np

from stabilize.gyro.arrays import Float as Float  # noqa: PLC0414
from stabilize.gyro.arrays import is_increasing
from stabilize.gyro.errors import NoLogError
from stabilize.gyro.lens import Lens
from stabilize.gyro.timing import FrameStamps

OIS_COUNTS_PER_FRAME = (4032.0, 2272.0)  # across the width and the height of the frame, as in the DVS dataset


@dataclass(frozen=True, slots=True)
class Damage:
    """A defect in a log, such as an invalid row or a gap."""

    line: int
    """Line number, starting at 1; 0 for formats without lines."""
    time_s: float
    """Log time, in seconds."""
    reason: str
    """Description of the defect."""


@dataclass(frozen=True, slots=True)
class OisLog:
    """Lens positions of optical image stabilisation (OIS)."""

    time_s: Float
    """(n,) timestamps in seconds, on the clock of the `GyroLog`."""
    shift: Float
    """(n, 2) shift of the principal point to the right and down, in 1/4032 of the width and 1/2272 of the height."""

    def __post_init__(self) -> None:
        if self.shift.shape != (len(self.time_s), 2):
            raise ValueError("shift must be (n, 2)")


@dataclass(frozen=True, slots=True)
class RawOis:
    """OIS samples from a table, which still have to be calibrated against the video."""

    time_s: Float
    """(n,) strictly increasing timestamps in seconds, on the clock of the `GyroLog`."""
    position: Float
    """(n, 2) lens positions as they were logged."""
    is_in_pixels: bool = False
    """Whether they are the image shift to the right and down in pixels; otherwise scale and signs are unknown."""
    source: str = ""
    """Path of their file; empty for that of the gyro log."""


@dataclass(frozen=True, slots=True)
class GyroLog:
    """A gyroscope log with n samples, in SI units."""

    source: str
    """Path of the file."""
    format: str
    """Name of the format, a key of `READERS`."""
    time_s: Float
    """(n,) strictly increasing timestamps, in seconds on the log's clock."""
    gyro_rad_s: Float
    """(n, 3) angular rates in rad/s, in the axes of the file."""
    accel_m_s2: Float | None = None
    """(n, 3) acceleration in m/s², in the axes of the file; None without an accelerometer."""
    clock_std_s: float = 0.0
    """Standard error shared by all timestamps if the clock is coarse, in seconds."""
    readout_s: float | None = None
    """Rolling-shutter readout time in seconds, if the file states it; negative for bottom to top."""
    axes: str | None = None
    """The sensor's axes in the file's own notation, if it states them. `R_cam_gyro` says what they mean."""
    gaps_s: Float = field(default_factory=lambda: np.zeros((0, 2)))
    """(k, 2) start and end times of the spans without usable data, in seconds."""
    damage: tuple[Damage, ...] = ()
    """Invalid cells, gaps, and decreasing or duplicate timestamps."""
    notes: tuple[str, ...] = ()
    """Messages for the user on the detected columns, units and clock."""
    origin_s: float = 0.0
    """The file's timestamp at `time_s` = 0, in seconds. Unix time is subtracted to preserve precision."""
    R_cam_gyro: Float | None = None
    """(3, 3) matrix from the file's axes to camera axes (x right, y down, z forward), if the file states it.

    Its determinant is -1 for a mirrored sensor, which synchronisation must confirm.
    """
    lens: str | None = None
    """Name of the lens profile that the file refers to."""
    camera_lens: Lens | None = None
    """Lens of the recorded video, if the file states it."""
    possible_units: tuple[tuple[str, float], ...] = ()
    """Candidate units of the angular rates, each with its factor for `gyro_rad_s`; empty if the unit is known.

    Synchronisation selects the right one.
    """
    ois: OisLog | None = None
    """Lens positions of optical stabilisation, if they were recorded."""
    beside: tuple[str, ...] = ()
    """Paths of the companion files that were read."""
    camera_stabilization: bool | None = None
    """Whether the camera's electronic stabilisation was on; None if the file does not say."""
    camera_stabilization_name: str | None = None
    """The manufacturer's name for that stabilisation; set whenever `camera_stabilization` is."""
    first_frame_s: float | None = None
    """Log time of the video's first frame, in seconds, if it is known.

    For an embedded log it comes from the container and is accurate to some tens of milliseconds. Otherwise it is the
    first value of `frame_time_s`.
    """
    frame_time_s: Float | None = None
    """(m,) log time of each frame at its middle line and mid-exposure, in seconds, if the file states it."""
    column_readout_s: float | None = None
    """Readout time from left to right, in seconds. It replaces `readout_s` for a video that is stored rotated."""
    warnings: tuple[str, ...] = ()
    """Messages that should always be shown, because a large part of the file was skipped."""
    embedded: bool = False
    """Whether the log was read from the video that it is compared with, and so certainly belongs to it."""
    video_frames: int | None = None
    """Number of frames of the video that holds the log. It identifies a re-encoded copy of that video."""
    camera: str | None = None
    """Make and model of the camera, such as "Sony ILME-FX3", if the file states them."""
    from_orientations: bool = False
    """Whether the file records orientations, from which the angular rates were derived."""
    needs_confirmation: bool = False
    """Whether the stated axes and timing may be used only if the video confirms them.

    It is set for formats whose conventions have been verified on too little real video.
    """
    image: GyroLog | None = None
    """The motion of the image, if the camera stabilised it and recorded its orientation in each frame.

    It is a log in camera axes, on the container's clock and without rolling shutter. Synchronisation prefers it.
    """
    lens_mode: str | None = None
    """The lens or lens mode as Gyroflow's profiles name it, such as "Wide", if the file states it."""
    stabilization_mode: str | None = None
    """The mode of the camera's stabilisation as Gyroflow's profiles name it, such as "HS Boost"."""
    raw_ois: RawOis | None = None
    """OIS samples from a table. `match_logs` converts them to `ois` if the video confirms them."""
    may_have_ois: bool = True
    """Whether synchronisation looks for OIS that is not in the log."""
    has_given_frame_times: bool = False
    """Whether the user supplied `frame_time_s`. They are then the timestamps as recorded, not the frames' middles."""
    frame_timestamp_s: Float | None = None
    """The video's own time of each frame, from 0, if it may differ from `frame_time_s`. It locates a trimmed part."""
    recorded_stamps: FrameStamps | None = None
    """The recorded timestamps from which a reader has derived `frame_time_s`. They are ignored if that was changed."""
    lead_s: float = 0.0
    """Seconds from the file's first row to the first sample; 0 unless the first rows were damaged."""

    def __post_init__(self) -> None:
        n = len(self.time_s)
        if self.time_s.shape != (n,) or self.gyro_rad_s.shape != (n, 3):
            raise ValueError("time_s must be (n,) and gyro_rad_s (n, 3)")
        if self.accel_m_s2 is not None and self.accel_m_s2.shape != (n, 3):
            raise ValueError("accel_m_s2 must be (n, 3)")
        if not is_increasing(self.time_s):
            raise ValueError("time_s must increase strictly")
        if self.R_cam_gyro is not None and self.R_cam_gyro.shape != (3, 3):
            raise ValueError("R_cam_gyro must be (3, 3)")

    @property
    def files(self) -> tuple[str, ...]:
        """All files that the log was read from."""
        return self.source, *self.beside

    @property
    def start_s(self) -> float:
        """Log time of the file's first row, usable or not. A stated start of the video counts from it."""
        return float(self.time_s[0] - self.lead_s)

    @property
    def mid_frame_time_s(self) -> Float | None:
        """`frame_time_s`, if the file's format defines them as the middle of each frame."""
        return None if self.has_given_frame_times else self.frame_time_s

    @property
    def rate_hz(self) -> float:
        """Median sample rate, in Hz."""
        return float(1 / np.median(np.diff(self.time_s), overwrite_input=True)) if len(self.time_s) > 1 else 0.0


class TooFewSamplesError(NoLogError):
    """The file has a camera's metadata, but fewer than two samples. `stated` is a log with all that it does state."""

    def __init__(self, message: str, stated: GyroLog | None = None) -> None:
        super().__init__(message)
        self.stated = stated
