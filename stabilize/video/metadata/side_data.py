"""Parse the side data of a video stream: HDR10, Dolby Vision, 360-degree projection and stereo layout."""

import re
import struct
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

from av.sidedata.sidedata import Type as SideData

from stabilize.errors import InputError
from stabilize.notes.messages import Message, Option
from stabilize.terminal.shell import quote

_DYNAMIC_HDR = {SideData.DYNAMIC_HDR_PLUS: "HDR10+", SideData.DYNAMIC_HDR_VIVID: "HDR Vivid"}
_FRAME_SIDE_DATA = (
    SideData.DISPLAYMATRIX,
    SideData.MASTERING_DISPLAY_METADATA,
    SideData.CONTENT_LIGHT_LEVEL,
    *_DYNAMIC_HDR,
    SideData.AMBIENT_VIEWING_ENVIRONMENT,
    SideData.A53_CC,
    SideData.STEREO3D,
)
# These decoders attach a name to an ICC profile. PyAV frees that name twice once a frame's side data has been read.
UNREADABLE_SIDE_DATA_CODECS = ("png", "apng")
_ONE = 1 << 16  # 1 in the first two columns of a display matrix
_ROTATIONS = {0: (_ONE, 0), 90: (0, _ONE), 180: (-_ONE, 0), 270: (0, -_ONE)}  # (cos, sin) of clockwise degrees
EQUIRECTANGULAR = "equirectangular"  # FFmpeg's name
V360_INPUTS = {"half equirectangular": "hequirect", "cubemap": "c3x2", "fisheye": "fisheye"}  # FFmpeg's filter
_FLAT = ("", "rectilinear")  # projections
SIDE_BY_SIDE, TOP_AND_BOTTOM, INVERTED = "side by side", "top and bottom", " (inverted)"  # FFmpeg's words
_STEREO_KINDS = {1: SIDE_BY_SIDE, 2: TOP_AND_BOTTOM}  # AVStereo3DType
type Pose = tuple[float, float, float]  # yaw, pitch and roll
NO_POSE = 0.0, 0.0, 0.0
_ANGLE = r"(-?\d{1,5}\.\d+)"
_POSE = re.compile(rf" ?\({_ANGLE}/{_ANGLE}/{_ANGLE}\)")  # as it follows the projection in FFmpeg's dump


@dataclass(frozen=True, slots=True)
class Hdr:
    """HDR10 metadata: mastering display and content light levels."""

    primaries: tuple[tuple[int, int], ...] = ()
    """(x, y) of red, green, blue and white, in 1/50000."""
    luminance: tuple[int, int] | None = None
    """(maximum, minimum) in 1/10000 cd/m2."""
    light_level: tuple[int, int] | None = None
    """(MaxCLL, MaxFALL) in cd/m2."""


@dataclass(frozen=True, slots=True)
class SideDataInfo:
    """Side data that affects playback, other than HDR10 and rotation."""

    dynamic_hdr: str = ""
    """Name of metadata for each scene or frame, other than Dolby Vision's; "": none."""
    dolby_vision: str = ""
    """Profile of Dolby Vision and, after a dot, what its base layer is without it; "": none."""
    projection: str = ""
    """FFmpeg's name of the 360-degree projection; "": the video is flat."""
    stereo: str = ""
    """FFmpeg's name of the stereo layout; "": there is one view."""
    ambient_light: tuple[int, int, int] | None = None
    """Ambient viewing environment: illuminance in 1/10000 lux, and chromaticity (x, y) in 1/50000."""
    multiview: bool = False
    """Whether the stream has a second view in another layer (MV-HEVC), which is not decoded."""
    pose_deg: Pose = NO_POSE
    """The rotation that a player applies to a sphere."""
    initial_view_deg: Pose = NO_POSE
    """Where a player looks first, by Spherical Video V1: heading, pitch and roll."""


EMPTY = SideDataInfo()


def check_flat(path: Path, marks: SideDataInfo) -> None:
    """Raise `InputError` for a 360-degree video, whose motion no planar model describes."""
    if marks.projection:
        view = f"v360={V360_INPUTS.get(marks.projection, 'e')}:flat:yaw=0:h_fov=100:v_fov=68:w=1920:h=1080"
        raise InputError(
            Message(
                f"{path}: is a 360-degree video ({marks.projection}); extract a flat view and stabilise that: "
                f"ffmpeg -i {quote(path.name)} -vf {view} -c:a copy view.mp4; or treat it as flat with ",
                Option("--flat", True),
            )
        )


def frame_side_data(frame: Any, codec: str = "") -> dict[SideData, bytes]:
    """Return the side data of an av.VideoFrame that is used here; only its rotation where PyAV cannot read it."""
    if codec not in UNREADABLE_SIDE_DATA_CODECS:
        # PyAV refuses all of it if one kind is newer than itself, which happens with a newer FFmpeg.
        with suppress(ValueError):
            return {kind: bytes(frame.side_data[kind]) for kind in _FRAME_SIDE_DATA if kind in frame.side_data}
    cos, sin = _ROTATIONS[-frame.rotation % 360 // 90 * 90]
    matrix = struct.pack("=9i", cos, sin, 0, -sin, cos, 0, 0, 0, 1 << 30)
    return {SideData.DISPLAYMATRIX: matrix} if frame.rotation else {}


def parse_side_data(side_data: dict[SideData, bytes], stated: dict[str, str], multiview: bool = False) -> SideDataInfo:
    """Combine the side data of the first frame with that of the stream, `stated` in FFmpeg's dump."""
    vision = re.search(r"profile: (\d+),.*compatibility id: (\d+)", stated.get("DOVI configuration record", ""))
    mapping, stereo = stated.get("Spherical Mapping", ""), stated.get("Stereo 3D", "")
    projection, pose = _POSE.sub("", mapping), _POSE.search(mapping)
    return SideDataInfo(
        dynamic_hdr=next((name for kind, name in _DYNAMIC_HDR.items() if kind in side_data), ""),
        dolby_vision=f"{vision[1]}.{vision[2]}".removesuffix(".0") if vision else "",
        projection="" if projection in _FLAT else projection,
        stereo=_stereo(stereo, side_data.get(SideData.STEREO3D)),
        ambient_light=_ambient_light(side_data.get(SideData.AMBIENT_VIEWING_ENVIRONMENT)),
        multiview=multiview,
        pose_deg=(float(pose[1]), float(pose[2]), float(pose[3])) if pose else NO_POSE,
    )


def _stereo(stated: str, data: bytes | None) -> str:
    """Return the stereo layout from the container, or else from the bitstream."""
    if stated or data is None:
        kind, inverted = stated.split(", ", maxsplit=1)[0].removesuffix(INVERTED), INVERTED in stated
    else:
        number, flags = struct.unpack_from("=2i", data)  # AVStereo3D
        kind, inverted = _STEREO_KINDS.get(number, ""), bool(flags & 1)
    return "" if kind in ("", "2D") else kind + INVERTED * inverted


def parse_hdr(side_data: dict[SideData, bytes]) -> Hdr | None:
    """Return the HDR10 metadata in the side data of a frame."""
    display = side_data.get(SideData.MASTERING_DISPLAY_METADATA)
    light = side_data.get(SideData.CONTENT_LIGHT_LEVEL)
    level = struct.unpack_from("=2I", light) if light else None
    if display is None:
        return Hdr(light_level=level) if level else None
    # AVMasteringDisplayMetadata: 8 chromaticities, minimum and maximum luminance as fractions, two flags of presence
    *fractions, has_primaries, has_luminance = struct.unpack_from("=22i", display)
    values = _fractions(fractions)
    xy = [round(v * 50000) for v in values[:8]]
    return Hdr(
        primaries=tuple(zip(xy[::2], xy[1::2], strict=True)) if has_primaries else (),
        luminance=(round(values[9] * 10000), round(values[8] * 10000)) if has_luminance else None,
        light_level=level,
    )


def _ambient_light(data: bytes | None) -> tuple[int, int, int] | None:
    if data is None:
        return None
    lux, x, y = _fractions(list(struct.unpack_from("=6i", data)))  # AVAmbientViewingEnvironment
    return round(lux * 10000), round(x * 50000), round(y * 50000)


def _fractions(numbers: list[int]) -> list[Fraction]:
    return [Fraction(n, d) if d else Fraction(0) for n, d in zip(numbers[::2], numbers[1::2], strict=True)]
