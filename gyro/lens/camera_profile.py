"""What is known of a camera and its gyroscope, with uncertainties. `camera_file` reads and writes it."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from math import hypot, inf
from typing import Literal, NamedTuple

from stabilize.gyro.errors import LensError
from stabilize.gyro.lens.model import Lens, division_lens, refocus_lens, resize_lens

ASPECT_TOLERANCE = 0.01  # relative; a scaled video has its sides rounded to even numbers


class Known(NamedTuple):
    """A value and its standard deviation, which is 0 for an exact value."""

    value: float
    std: float = 0.0

    def combined(self, other: Known) -> Known:
        """Return the inverse-variance mean with an independent estimate."""
        if not self.std:
            return self
        total_std = hypot(self.std, other.std)
        weight = (self.std / total_std) ** 2
        return Known(self.value + weight * (other.value - self.value), self.std * other.std / total_std)


class Clip(NamedTuple):
    """A clip that a profile was made from, identified by the part of its log that it shows."""

    log: str
    """A digest of the log's angular rates."""
    from_s: float
    """Time of the first frame, in seconds from the log's first sample."""
    to_s: float
    """Time of the last frame."""

    def overlaps(self, other: Clip) -> bool:
        """Whether more than half of the `other` clip is a part of this one."""
        shared_s = min(self.to_s, other.to_s) - max(self.from_s, other.from_s)
        return self.log == other.log and shared_s > (other.to_s - other.from_s) / 2


class Quantity(NamedTuple):
    """The description of one number of a profile."""

    meaning: str
    low: float
    high: float
    is_in_pixels: bool = False


type ShiftOrigin = Literal["timestamp", "middle"]
MISALIGNMENT = tuple(f"misalignment_{axis}_deg" for axis in "xyz")
OIS_MODEL = ("ois_gain", "ois_centring_x_s", "ois_centring_y_s", "ois_stroke_deg", "ois_delay_ms")
OIS_SCALE = ("ois_right_per_x", "ois_right_per_y", "ois_down_per_x", "ois_down_per_y")
QUANTITIES = {
    "focal_px": Quantity("focal length at this width", 1, 1e6, is_in_pixels=True),
    "k1": Quantity("radial distortion in the division model", -3, 3),
    "readout_ms": Quantity("rolling shutter, from the first line to the last", -200, 200),
    **dict.fromkeys(MISALIGNMENT, Quantity("rotation of the sensor that remains after `axes`", -180, 180)),
    "time_shift_ms": Quantity("added to the frame times; see time_shift_from", -1e6, 1e6),
    "exposure_ms": Quantity("of the calibration, and of clips that state none", 0, 1000),
    "drift_percent": Quantity("by which the log's clock runs faster than the video's", -10, 10),
    "time_scale": Quantity("real seconds per second of video, as in slow motion", 0.001, 1000),
    "timestamp_error_ms": Quantity("RMS by which frames are captured off the video's timestamps", 0, 1000),
    "ois_gain": Quantity("fraction of a fast rotation that the lens cancels; 0 without OIS", 0, 5),
    "ois_centring_x_s": Quantity("time constant of its horizontal return to the centre", 0.01, 10),
    "ois_centring_y_s": Quantity("time constant of its vertical return", 0.01, 10),
    "ois_stroke_deg": Quantity("its largest shift", 0.001, 60),
    "ois_delay_ms": Quantity("its lag behind the logged rates", -100, 100),
    **dict.fromkeys(OIS_SCALE, Quantity("image shift in px per unit of logged OIS", -inf, inf, is_in_pixels=True)),
    "ois_time_shift_ms": Quantity("added to the times of logged OIS", -1000, 1000),
}


@dataclass(frozen=True, slots=True)
class CameraProfile:
    """The calibration of a camera in one video mode. Whatever it leaves out is unknown."""

    width: int
    """Frame width in square pixels."""
    height: int
    """Frame height in pixels."""
    values: Mapping[str, Known] = field(default_factory=dict)
    """Pairs of value and standard deviation, under the keys of the profile's file, such as "focal_px"."""
    axes: str | None = None
    """The log's axes along the image's right, down and forward, as three letters. Lower case means negated."""
    readout_axis: str = "rows"
    """Whether the shutter reads out "rows" or "columns"."""
    calibrated_lens: Lens | None = None
    """A lens from another calibration. It takes the place of "k1", and "focal_px" scales it."""
    gyro_unit: str | None = None
    """Name of the unit of the angular rates, for logs that do not state it."""
    time_shift_from: ShiftOrigin | None = None
    """Whether "time_shift_ms" counts from a frame's recorded "timestamp" or from the "middle" of its exposure.

    None means the former for a table of frame times, and the latter for a log that has its own.
    """
    clips: tuple[Clip, ...] = ()
    """The clips that the values were measured on, so that none is counted twice."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "values", {name: Known(*pair) for name, pair in self.values.items()})

    def value(self, name: str, default: float = 0.0) -> float:
        """Return a value without its standard deviation."""
        return self.values.get(name, Known(default)).value

    @property
    def lens(self) -> Lens | None:
        """The lens with its readout time; None if the focal length is unknown."""
        lens, focal_px = self.calibrated_lens, self.value("focal_px")
        if focal_px and lens is None:
            lens = division_lens(self.width, self.height, focal_px, self.value("k1"))
        if lens is not None and "readout_ms" in self.values and self.readout_axis == "rows":
            lens = replace(lens, readout_s=self.value("readout_ms") / 1000)
        return refocus_lens(lens, focal_px) if lens is not None and focal_px else lens


def without_values(profile: CameraProfile, names: Iterable[str]) -> CameraProfile:
    """Return a profile in which some values are unknown. The name "axes" includes the misalignment."""
    unknown = set(names)
    unknown.update(MISALIGNMENT if "axes" in unknown else ())
    values = {name: known for name, known in profile.values.items() if name not in unknown}
    return replace(profile, values=values, axes=None if "axes" in unknown else profile.axes)


def resize_profile(profile: CameraProfile, width: int, height: int) -> CameraProfile:
    """Scale a profile to another frame size. Raises LensError if that has another aspect ratio."""
    scale = width / profile.width
    if abs(scale * profile.height / height - 1) > ASPECT_TOLERANCE:
        raise LensError(
            f"the camera profile is for frames of {profile.width}x{profile.height}, but the video stores "
            f"{width}x{height}, which is another aspect ratio; make a profile from a clip of this video mode"
        )
    values = {
        name: Known(scale * known.value, scale * known.std) if QUANTITIES[name].is_in_pixels else known
        for name, known in profile.values.items()
    }
    lens = profile.calibrated_lens and resize_lens(profile.calibrated_lens, width, height)
    return replace(profile, width=width, height=height, values=values, calibrated_lens=lens)


def refine_profile(prior: CameraProfile, measured: CameraProfile) -> CameraProfile:
    """Combine a profile with an independent measurement at the same frame size."""
    if prior.axes not in (None, measured.axes):
        measured = without_values(measured, ["axes"])
    if "readout_ms" in prior.values and prior.readout_axis != measured.readout_axis:
        measured = without_values(measured, ["readout_ms"])
    if "exposure_ms" in prior.values:  # The new time shift was converted to it, so it was not measured again.
        measured = without_values(measured, ["exposure_ms"])
    values = dict(prior.values)
    for name, known in measured.values.items():
        values[name] = values[name].combined(known) if name in values else known
    readout_axis = (prior if "readout_ms" in prior.values else measured).readout_axis
    axes, gyro_unit = prior.axes or measured.axes, measured.gyro_unit or prior.gyro_unit
    return replace(
        measured,
        values=values,
        axes=axes,
        readout_axis=readout_axis,
        gyro_unit=gyro_unit,
        time_shift_from=measured.time_shift_from or prior.time_shift_from,
        clips=(*prior.clips, *measured.clips),
    )
