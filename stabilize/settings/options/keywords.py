"""The keywords of the public functions, for type checkers and editors. A test compares them with the settings.

Each is an option of the command with underscores for dashes. It takes the option's text, such as "10%" or "1:23", or a
plain Python value. None is the same as leaving it out. `docs/reference/settings.md` describes them.
"""

from collections.abc import Mapping, Sequence
from typing import Literal, Protocol, TypeAlias, TypedDict

from stabilize.files.reading import PathLike
from stabilize.settings import values
from stabilize.settings.strength import AxisStrength


class Masks(Protocol):
    """A NumPy array or a PyTorch tensor: a mask (h, w) for all frames, or one for each (n, h, w)."""

    @property
    def ndim(self) -> int: ...


Number: TypeAlias = float | str
"""A number, or its text as on the command line."""
Keyed: TypeAlias = float | str | Sequence[tuple[float, float]]
"""A constant, or keyframes (time in seconds, value) for a setting that varies over time."""
Regions: TypeAlias = PathLike | Sequence[PathLike] | Masks | Sequence[Masks]
"""One or more regions of the frame. Each is a rectangle "X,Y,WIDTH,HEIGHT" or the path of a mask."""


class CommonOptions(TypedDict, total=False):
    """The keywords of every function."""

    preset: Literal["handheld", "walk", "action", "drone", "tripod"] | str | None
    set: str | Sequence[str] | None


class _Part(TypedDict, total=False):
    """The time range of the input to process."""

    start: Number | None
    end: Number | None
    duration: Number | None


class _Decode(TypedDict, total=False):
    """How the input is decoded."""

    deinterlace: Literal["auto", "frame", "field", "off"] | None
    projection: Literal["auto", "equirect"] | None
    stereo: Literal["auto", "sbs", "tab", "mkv3d", "off"] | None
    eye_resolution: Literal["auto", "full", "half"] | None
    active_area: str | None
    hwaccel: values.HwAccel | None


class _Rate(TypedDict, total=False):
    """The frame rate. It is separate because `live` and `stabilize_frames` have their own parameter `fps`."""

    fps: Number | None


class _Tripod(TypedDict, total=False):
    """Tripod mode, which changes both the motion estimation and the camera path."""

    tripod: bool | None


class _Motion(_Tripod, total=False):
    """How the motion is estimated."""

    flow: values.FlowName | PathLike | None
    device: values.Device | None
    flat: bool | None
    ignore: Regions | None
    track_region: Regions | None
    scene: Literal["auto", "shaking"] | None
    subject: str | None


class _Gyro(TypedDict, total=False):
    """How a gyro log is read and synchronised."""

    gyro_columns: str | None
    gyro_units: str | None
    time_unit: str | None
    focal: Number | None
    lens: PathLike | None
    gyro_nudge: Number | None
    gyro_start: Number | None
    gyro_axes: str | None
    readout: Number | None
    frame_times: PathLike | None
    exposure: Number | None


class GyroOptions(CommonOptions, _Gyro, total=False):
    """The keywords of `gyro_rotation`."""

    ois: PathLike | None


class _Path(_Tripod, total=False):
    """How the camera path is smoothed, cropped and framed."""

    quality: Literal["standard", "high"] | None
    solver: values.SolverName | str | None
    smoothness: Keyed | None
    max_crop: Keyed | None
    max_borrow: Number | None
    zoom: values.Zoom | None
    model: values.WarpModel | None
    frame: values.FrameSize | None
    border: values.Border | None
    full_frame: bool | None
    max_fill: Number | None
    max_invented: Number | None
    stabilize_on: Literal["auto", "background", "subject"] | None
    aspect: str | None
    center: bool | None
    lock_at: Number | None
    strength: Keyed | Mapping[str, Keyed] | AxisStrength | None
    lens_correction: Number | None
    horizon: Keyed | None


class _LookAhead(TypedDict, total=False):
    """The online solver's look-ahead. It is separate because `live` has its own parameter `look_ahead`."""

    look_ahead: int | str | None


class _Render(TypedDict, total=False):
    """How the output frames are warped, scaled and retimed."""

    interpolation: values.Interpolation | None
    backend: values.BackendName | str | None
    fill_net: values.FillNet | None
    no_stretch: bool | None
    restore: values.RestoreNet | None
    scale: Number | None
    output_size: str | None
    slow: Number | None
    speed: Keyed | None
    pitch: values.Pitch | None
    output_fps: Number | None
    interpolator: values.Between | None
    no_upscale: bool | None
    remove_bars: bool | None
    view: str | None
    uncropped: bool | None
    deblur: bool | None
    vfr: bool | None
    hyperlapse: int | str | None
    pin_overlays: bool | None
    lut: PathLike | None
    vf: str | None
    output_color: values.OutputColor | None
    color_primaries: values.Primaries | None
    color_trc: values.Transfer | str | None
    colorspace: values.Matrix | None
    color_range: values.ColorRange | str | None
    master_display: str | None
    max_cll: str | None


class _Encode(TypedDict, total=False):
    """How the output file is encoded."""

    codec: values.Codec | str | None
    codec_profile: values.CodecProfile | None
    crf: Number | None
    encoder_preset: str | None
    pix_fmt: str | None
    bitrate: int | str | None
    encoder: values.EncoderName | None
    no_audio: bool | None
    overwrite: bool | None


class AnalyseOptions(CommonOptions, _Part, _Decode, _Rate, _Motion):
    """The keywords of `analyse`."""


class SolveOptions(GyroOptions, _Path, _LookAhead):
    """The keywords of `solve`."""


class RenderOptions(CommonOptions, _Part, _Decode, _Rate, _Render, _Encode):
    """The keywords of `render`."""


class LiveOptions(GyroOptions, _Decode, _Motion, _Path, _Render):
    """The keywords of `live`."""


class ArrayOptions(CommonOptions, _Gyro, _Decode, _Motion, _Path, _Render, _Part, _LookAhead):
    """The keywords of `stabilize_array` and `stabilize_frames`, whose own parameter `ois` also takes an array."""


class FrameOptions(LiveOptions, _Part, _LookAhead):
    """The keywords that decide the output frames."""


class Options(FrameOptions, _Rate, _Encode):
    """All keywords: those of `stabilize_video`, `find_jobs` and `with_options`."""
