"""Settings of rendering and encoding."""

import re
from dataclasses import dataclass, replace
from typing import Annotated, Any, cast

from msgspec import Meta

from stabilize.notes.messages import Message, Option
from stabilize.settings import values
from stabilize.settings.deprecated import DEPRECATED_NETWORKS
from stabilize.settings.schema import SettingError, Settings, about, brief
from stabilize.settings.values import (
    CODEC_ALIASES,
    DEVICES,
    BackendName,
    Between,
    Codec,
    CodecProfile,
    Device,
    EncoderName,
    FfmpegName,
    FillNet,
    Interpolation,
    KeyedSpeed,
    Pitch,
    RestoreNet,
    SphereView,
    Text,
)
from stabilize.settings.view import parse_view

FILTER_FIELDS = (  # of `RenderConfig`
    *("lut", "vf", "color", "color_primaries", "color_trc", "colorspace", "color_range", "master_display", "max_cll"),
)
BIT_RATE_MIN, BIT_RATE_MAX = 10_000, 800_000_000  # bit/s; the maximum is that of the highest H.264 and HEVC level
_BIT_RATE = r"([0-9]{1,12}(?:\.[0-9]{1,6})?) ?([kKmMgG]?)(?:bps|b/s|bit/s)?"
_BitRateText = Annotated[
    str, Meta(pattern=f"^(input|{_BIT_RATE})$", examples=["8M", "2500k", "input"], extra={"noun": "a bit rate"})
]
_BIT_RATE_UNITS = {"": 1, "k": 10**3, "m": 10**6, "g": 10**9}


@dataclass(frozen=True, slots=True, kw_only=True)
class RenderConfig(Settings):
    """Settings of rendering: output size, resampling, speed, frame interpolation and restoration.

    The `render` table of `docs/reference/settings.md` describes every field.

    Raises:
        UsageError: If a value has the wrong type or is out of range.

    Examples:
        >>> RenderConfig(size="1280x", speed=((0, 1), (2, 0.25), (4, 1))).has_own_times  # a speed ramp
        True
    """

    interpolation: Annotated[
        Interpolation,
        about(
            "Resampling kernel of the warp.",
            "--interpolation",
            metavar="KERNEL",
            choices={"bilinear": "fast and soft", "bicubic": "sharp", "lanczos": "sharpest, but slower"},
        ),
    ] = "bicubic"
    backend: Annotated[
        BackendName,
        about(
            "Backend that warps the frames.",
            "--backend",
            details="PyTorch gives the same pixels to within one code value, and has no lanczos kernel.",
            choices={"cpu": "built in", "torch": "PyTorch, on a GPU if available", "cuda": "PyTorch on CUDA"},
            plugins=True,
        ),
    ] = "cpu"
    device: Annotated[Device, about("PyTorch device for rendering.", choices=DEVICES)] = "auto"
    fill_net: Annotated[
        FillNet | None,
        about(
            "Network that fills the borders of --full-frame.",
            "--fill-net",
            none="none",
            details="On a CPU, only ovs is fast enough for more than a few frames.",
            choices={
                "difrint": "DIFRINT, from an earlier and a later frame",
                "fusta": "FuSta, from eleven frames",
                "ovs": "flow extrapolation after OVS, with bundled weights",
            },
            deprecated=DEPRECATED_NETWORKS,
        ),
    ] = None
    restore: Annotated[
        RestoreNet | None,
        about(
            "Network that sharpens the stabilised frames.",
            "--restore",
            none="none",
            details="On a CPU it can take minutes per frame.",
            choices={
                "nafssr": "NAFSSR, for stereo video",
                "edvr": "EDVR, from neighbouring frames",
                "sttn": "a small STTN, from neighbouring frames (bundled weights)",
            },
        ),
    ] = None
    scale: Annotated[
        float,
        Meta(ge=0.02, le=8),
        about("Scale the output by this factor.", "--scale", metavar="FACTOR"),
    ] = 1.0
    size: Annotated[
        Text | None,
        about(
            "Output size, such as 1280x720, 1280x or x720.",
            "--output-size",
            "px",
            "WxH",
            Message("the input's size times ", Option("--scale")),
            details="A missing side follows from the aspect ratio. Another aspect ratio reframes, as --aspect does.",
        ),
    ] = None
    slow: Annotated[
        float,
        Meta(ge=1, le=100),
        about("Slow down by this factor, with frame interpolation.", "--slow", metavar="FACTOR"),
    ] = 1.0
    speed: Annotated[
        KeyedSpeed,
        about(
            "Playback speed (0.5 is slow motion), or a speed ramp of keyframes SECONDS:SPEED in input time, such as "
            "0:1,2:0.25,4:1.",
            "--speed",
            metavar="SPEED",
            details="Keyframe times count from --start, and the speed changes smoothly between them.",
        ),
    ] = 1.0
    pitch: Annotated[
        Pitch,
        about(
            "Audio pitch when the speed changes.",
            "--pitch",
            choices={"keep": "preserve the pitch", "follow": "shift it with the speed, like tape"},
        ),
    ] = "keep"
    fps: Annotated[
        Annotated[float, Meta(ge=1, le=1000)] | None,
        about("Output frame rate, with frame interpolation.", "--output-fps", "fps", "RATE", "that of the input"),
    ] = None
    between: Annotated[
        Between,
        about(
            "Frame interpolation method.",
            "--interpolator",
            choices={
                "flow": "bidirectional dense optical flow",
                "rife": "the RIFE network, much slower on a CPU",
                "superslomo": "the Super SloMo network",
                "rrin": "the RRIN network",
                "flavr": "the FLAVR network, for factors of 2, 4 or 8",
                "film": "the FILM network (weights of a small variant are bundled)",
            },
        ),
    ] = "flow"
    no_enlarge: Annotated[
        bool,
        about(
            "Keep the cropped area at its own resolution instead of scaling it up to the input's size.",
            "--no-upscale",
        ),
    ] = False
    remove_bars: Annotated[bool, about("Crop off the input's black bars.", "--remove-bars")] = False
    deblur: Annotated[bool, about("Sharpen blurred frames, using their neighbours.", "--deblur")] = False
    variable_rate: Annotated[
        bool,
        about(
            "When interpolating, write a variable frame rate, so that every input frame keeps its exact time.",
            "--vfr",
        ),
    ] = False
    hyperlapse: Annotated[
        Annotated[int, Meta(ge=2, le=100)] | None,
        about(
            "Speed up by this factor, choosing the steadiest frames.",
            "--hyperlapse",
            metavar="FACTOR",
            none="none",
        ),
    ] = None
    pin_overlays: Annotated[
        bool,
        about(
            "Keep burnt-in text, logos and dashboards fixed in the frame.",
            "--pin-overlays",
            details="The area behind them is filled from neighbouring frames.",
        ),
    ] = False
    uncropped: Annotated[
        bool,
        about(
            "Render the cropped path without its zoom, with black borders, for the metrics of DVS and NNDVS.",
            "--uncropped",
            details="The summary gives the cropping ratio that the crop would have had.",
        ),
    ] = False
    view: Annotated[
        SphereView | None,
        about(
            "Write a flat view of a 360-degree video.",
            "--view",
            "degrees",
            "YAW,PITCH,FOV",
            "the whole sphere",
            details="Yaw turns right, pitch turns up, and the field of view is horizontal.",
        ),
    ] = None
    lut: Annotated[
        values.RawText | None,
        about("Apply a 1-D or 3-D LUT (.cube) after the warp.", "--lut", metavar="FILE", none="none"),
    ] = None
    vf: Annotated[
        values.RawText | None,
        about(
            "Apply FFmpeg filters after the warp and the LUT, such as unsharp.", "--vf", metavar="CHAIN", none="none"
        ),
    ] = None
    color: Annotated[
        values.OutputColor | None,
        about("Colour space that the LUT or the filters produce.", "--output-color", metavar="NAME", none="unchanged"),
    ] = None
    color_primaries: Annotated[
        values.Primaries | None,
        about("Tag the colour primaries.", "--color-primaries", metavar="NAME", none="unchanged"),
    ] = None
    color_trc: Annotated[
        values.Transfer | None,
        about("Tag the transfer function.", "--color-trc", "", "NAME", "unchanged", aliases=values.TRANSFER_ALIASES),
    ] = None
    colorspace: Annotated[
        values.Matrix | None, about("Convert to this YCbCr matrix.", "--colorspace", metavar="NAME", none="unchanged")
    ] = None
    color_range: Annotated[
        values.ColorRange | None,
        about("Convert to tv (limited) or pc (full).", "--color-range", none="unchanged", aliases=values.RANGE_ALIASES),
    ] = None
    master_display: Annotated[
        values.MasterDisplay | None,
        about("HDR10 mastering display, as for x265.", "--master-display", "", "TEXT", "the input's, if it applies"),
    ] = None
    max_cll: Annotated[
        values.LightLevels | None,
        about("HDR10 content light levels.", "--max-cll", "cd/m2", "CLL,FALL", "the input's, if they apply"),
    ] = None
    no_stretch: Annotated[
        bool,
        about(
            "Do not stretch moving objects over a filled border.",
            "--no-stretch",
            details="They then end where the input frame ends.",
        ),
    ] = False

    @property
    def has_filters(self) -> bool:
        """Whether the warped frames get a LUT, FFmpeg filters or another colour description."""
        return any(getattr(self, name) for name in FILTER_FIELDS)

    def hides_content(self, margin: tuple[int, int]) -> bool:
        """Return whether the user may be hiding a part of the scene. A negative `margin` is a reframed window."""
        return self.vf is not None or self.view is not None or self.remove_bars or min(margin) < 0

    def without_filters(self) -> RenderConfig:
        """Return the settings for which `has_filters` is false."""
        unset: dict[str, Any] = dict.fromkeys(FILTER_FIELDS)
        return replace(self, **unset)

    def __post_init__(self) -> None:
        Settings.__post_init__(self)
        parse_view(self.view)

    @property
    def has_own_times(self) -> bool:
        """Whether the output is retimed: its timestamps differ from the input's."""
        return self.has_new_pictures or self.hyperlapse is not None

    @property
    def has_new_pictures(self) -> bool:
        """Whether the output needs frame interpolation."""
        return self.hyperlapse is None and (self.slow != 1 or self.speed != 1 or self.fps is not None)


@dataclass(frozen=True, slots=True, kw_only=True)
class EncodeConfig(Settings):
    """Settings of the video encoder: codec, hardware, quality or bit rate, and pixel format.

    The `encode` table of `docs/reference/settings.md` describes every field.

    Raises:
        UsageError: If a value has the wrong type or is out of range, both `crf` and `bitrate` are set, or `encoder`
            names another codec than `codec`.

    Examples:
        >>> EncodeConfig(codec="hevc", bitrate="8M").codec
        'hevc'
    """

    codec: Annotated[
        Codec | None,
        about(
            "h264, hevc, av1, vp9, prores, dnxhr or ffv1.",
            "--codec",
            none="the input's codec, if possible",
            aliases=CODEC_ALIASES,
        ),
    ] = None
    profile: Annotated[
        CodecProfile | None,
        about(
            "ProRes: proxy, lt, standard, hq, 4444 or 4444xq. DNxHR: lb, sq, hq, hqx or 444.",
            "--codec-profile",
            none="that of an input in either codec, or else the one that holds its pixel format",
        ),
    ] = None
    crf: Annotated[
        Annotated[float, Meta(ge=0, le=63)] | None,
        about(
            "Constant quality (CRF); lower is better.",
            "--crf",
            metavar="NUMBER",
            none="18 for h264, 20 for hevc, 24 for av1 and vp9",
        ),
    ] = None
    preset: Annotated[
        FfmpegName | None,
        about(
            "The encoder's speed preset, such as veryfast.",
            "--encoder-preset",
            metavar="NAME",
            none="medium for h264 and hevc, 8 for av1, 4 for vp9",
        ),
    ] = None
    pix_fmt: Annotated[
        FfmpegName | None,
        about(
            "FFmpeg pixel format, such as yuv420p.", "--pix-fmt", metavar="NAME", none="the input's format, if possible"
        ),
    ] = None
    overwrite: Annotated[bool, about("Replace an existing output.")] = False
    threads: Annotated[int, Meta(ge=0, le=64), about("Number of encoder threads; 0 is automatic.")] = 0
    bitrate: Annotated[
        _BitRateText | int | None,
        about(
            "Average video bit rate, instead of --crf: 8M, 2500k, or `input` to match the input.",
            "--bitrate",
            "bit/s",
            "RATE",
            "constant quality",
        ),
    ] = None
    encoder: Annotated[
        EncoderName,
        about(
            "Hardware encoder: auto, nvenc (NVIDIA), qsv (Intel), amf (AMD) or videotoolbox (macOS).",
            "--encoder",
            details="auto takes the first that works, or else software. FFmpeg's names, such as hevc_nvenc, also set "
            "the codec.",
        ),
    ] = "software"
    no_audio: Annotated[bool, about("Leave out the audio tracks.", "--no-audio")] = False

    @property
    def named_codec(self) -> Codec | None:
        """The codec that `codec` or a name such as hevc_nvenc asks for; None: that of the input."""
        return cast("Codec | None", self.encoder.rpartition("_")[0] or self.codec)

    def __post_init__(self) -> None:
        Settings.__post_init__(self)
        if self.codec not in (None, self.named_codec):
            family = self.encoder.rpartition("_")[2]
            raise SettingError(
                Message(
                    Option("--encoder", self.encoder),
                    " does not write ",
                    Option("--codec", self.codec),
                    ": use ",
                    Option("--encoder", family),
                )
            )
        if self.bitrate is not None and self.crf is not None:
            raise SettingError(
                Message(
                    Option("--bitrate"),
                    " and ",
                    Option("--crf"),
                    " cannot be combined: set either the bit rate or the quality",
                )
            )
        if self.bitrate is not None and self.bitrate != "input":
            parse_bit_rate(self.bitrate)


def parse_bit_rate(value: str | int) -> int:
    """Return bit/s for a value such as 8M, 2500k or 8000000. Raises SettingError if it is out of range."""
    found = re.fullmatch(_BIT_RATE, value) if isinstance(value, str) else None
    rate = round(float(found[1]) * _BIT_RATE_UNITS[found[2].lower()]) if found else value
    if isinstance(rate, str) or not BIT_RATE_MIN <= rate <= BIT_RATE_MAX:
        raise SettingError(
            Message(
                Option("bitrate"),
                f" must be from {BIT_RATE_MIN // 10**3}k to {BIT_RATE_MAX // 10**6}M bit/s, "
                f"not {brief(value)}; "
                "write 8M for 8 Mbit/s, or 2500k for 2500 kbit/s",
            )
        )
    return rate
