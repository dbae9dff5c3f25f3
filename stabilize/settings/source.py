"""Settings of the input: trimming and decoding."""

from dataclasses import dataclass
from typing import Annotated, Literal

from msgspec import Meta

from stabilize.settings.schema import Settings, about
from stabilize.settings.values import ActiveArea, HwAccel


@dataclass(frozen=True, slots=True)
class PartConfig(Settings):
    """The time range of the input to process, in seconds. Audio, subtitles and chapters are trimmed with the video.

    Raises:
        UsageError: If a value is out of range.

    Examples:
        >>> PartConfig(start_s=65, end_s=120).end_s
        120.0
    """

    start_s: Annotated[
        float,
        Meta(ge=0, le=1e6),
        about(
            "Start: seconds, MM:SS, 60f or timecode.",
            "--start",
            "s",
            "TIME",
            details="60f is a frame, counted from 0. A timecode such as 01:00:02:00 counts from the clip's own. "
            "Settings files hold seconds.",
        ),
    ] = 0.0
    end_s: Annotated[
        Annotated[float, Meta(gt=0, le=1e6)] | None,
        about("End time, as for --start; exclusive.", "--end", "s", "TIME", none="the end of the video"),
    ] = None


@dataclass(frozen=True, slots=True, kw_only=True)
class DecodeConfig(Settings):
    """Settings of decoding: deinterlacing, stereo layout, black bars and the frame rate of image sequences.

    The `decode` table of `docs/reference/settings.md` describes every field.

    Raises:
        UsageError: If a value has the wrong type or is out of range.

    Examples:
        >>> DecodeConfig(deinterlace="field").stereo
        'auto'
    """

    deinterlace: Annotated[
        Literal["auto", "frame", "field", "off"],
        about(
            "How to deinterlace interlaced video.",
            "--deinterlace",
            choices={
                "auto": "like field, unless frames must match the input's or those of a saved motion or path",
                "frame": "one progressive frame per frame",
                "field": "one per field, which doubles the frame rate",
                "off": "treat the video as progressive",
            },
        ),
    ] = "auto"
    fps: Annotated[
        Annotated[float, Meta(ge=0.01, le=1000)] | None,
        about(
            "Frame rate of an image sequence. For a video, the same as --output-fps.",
            "--fps",
            "fps",
            "RATE",
            "25 for an image sequence",
        ),
    ] = None
    stereo: Annotated[
        Literal["auto", "sbs", "tab", "mkv3d", "off"],
        about(
            "Stereo layout of a 3-D video.",
            "--stereo",
            metavar="LAYOUT",
            details="Both views are stabilised together.",
            choices={
                "auto": "from the file's metadata, or else from frames whose halves match",
                "sbs": "side by side",
                "tab": "top and bottom",
                "mkv3d": "from the metadata; an error if there is none",
                "off": "treat the video as 2-D",
            },
        ),
    ] = "auto"
    eyes: Annotated[
        Literal["auto", "full", "half"],
        about(
            "Whether the views of a 3-D video are stored at full or half resolution.",
            "--eye-resolution",
            choices={
                "auto": "guess from their aspect ratio",
                "full": "each view is displayed as stored",
                "half": "each view is stretched to the frame size",
            },
        ),
    ] = "auto"
    active_area: Annotated[
        ActiveArea,
        about(
            "The image area inside black bars.",
            "--active-area",
            metavar="AREA",
            details="auto detects it, off uses the whole frame, and X,Y,WIDTH,HEIGHT sets it in stored pixels, after "
            "the display rotation.",
        ),
    ] = "auto"
    hwaccel: Annotated[
        HwAccel,
        about(
            "Decode H.264, HEVC, VP9 and AV1 in hardware.",
            "--hwaccel",
            choices={
                "off": "decode in software",
                "auto": "the first device that works, or else software",
                "cuda": "NVIDIA",
                "d3d11va": "any GPU on Windows",
                "dxva2": "older GPUs on Windows",
                "videotoolbox": "macOS",
                "vaapi": "Intel and AMD on Linux, if PyAV was built with it",
            },
        ),
    ] = "off"
    projection: Annotated[
        Literal["auto", "equirect"],
        about(
            "Projection of 360-degree video.",
            "--projection",
            choices={
                "auto": "from the file's metadata; flat if there is none",
                "equirect": "a whole sphere in equirectangular projection",
            },
        ),
    ] = "auto"
