"""The value types of settings: ranges, patterns and choices."""

from typing import Annotated, Final, Literal, TypeAlias

from msgspec import Meta

MAX_TEXT_CHARACTERS = 1024

Text: TypeAlias = Annotated[
    str, Meta(min_length=1, max_length=MAX_TEXT_CHARACTERS, pattern=r"^[^\x00-\x1f\x7f-\x9f]*$")
]
# A choice that only FFmpeg can check. Like every choice, it is lower case.
FfmpegName: TypeAlias = Annotated[
    str, Meta(min_length=1, max_length=MAX_TEXT_CHARACTERS, pattern=r"^[^A-Z\x00-\x1f\x7f-\x9f]*$")
]
Aspect: TypeAlias = Annotated[
    str,
    Meta(
        pattern=r"^[1-9]\d{0,4}(\.\d{1,4})?:[1-9]\d{0,4}(\.\d{1,4})?$",
        examples=["9:16", "2.39:1"],
        extra={"noun": "a ratio"},
    ),
]
_PLACE, _SIDE = r"\d{1,5}(\.\d{1,4})?", r"[1-9]\d{0,4}(\.\d{1,4})?"
_TIME = r"\d{1,6}(:[0-5]?\d){0,2}(\.\d{1,6})?"
Point: TypeAlias = Annotated[
    str,
    Meta(
        pattern=rf"^{_PLACE},{_PLACE}(,{_SIDE},{_SIDE})?(@{_TIME})?$",
        examples=["640,200", "640,200@1.5", "600,160,80,120@1:23.5"],
        extra={"noun": "a point or a box"},
    ),
]
Axes: TypeAlias = Annotated[
    str,
    Meta(
        pattern=r"^(?=.*[xX])(?=.*[yY])(?=.*[zZ])[xyzXYZ]{3}$",
        max_length=3,
        examples=["XYZ", "yxz", "ZxY"],
        extra={"noun": "an order of x, y and z"},
    ),
]
ActiveArea: TypeAlias = Annotated[
    str,
    Meta(
        pattern=r"^(auto|off|[0-9]{1,5}(,[0-9]{1,5}){3})$",
        examples=["auto", "off", "240,0,1440,1080"],
        extra={"noun": "a mode or a rectangle"},
    ),
]
_ANGLE = r" ?[-+]?[0-9]{1,3}(\.[0-9]{1,16})?"
SphereView: TypeAlias = Annotated[
    str,
    Meta(pattern=rf"^{_ANGLE},{_ANGLE},{_ANGLE}$", examples=["0,0,90", "-45,10,100"], extra={"noun": "three angles"}),
]
# Unlike `Text`, a file name or a filter chain may hold tabs and line breaks.
RawText: TypeAlias = Annotated[str, Meta(min_length=1, max_length=MAX_TEXT_CHARACTERS, pattern=r"^[^\x00]*$")]
OutputColor: TypeAlias = Literal["input", "bt709", "srgb", "bt2020", "hlg", "pq"]
# The next four have FFmpeg's names.
Primaries: TypeAlias = Literal["bt709", "bt470bg", "smpte170m", "bt2020", "smpte431", "smpte432", "unknown"]
Transfer: TypeAlias = Literal[
    "bt709", "smpte170m", "linear", "iec61966-2-1", "bt2020-10", "bt2020-12", "smpte2084", "arib-std-b67", "unknown"
]
Matrix: TypeAlias = Literal["bt709", "bt470bg", "smpte170m", "bt2020nc"]
ColorRange: TypeAlias = Literal["tv", "pc"]
TRANSFER_ALIASES = {"srgb": "iec61966-2-1", "pq": "smpte2084", "hlg": "arib-std-b67"}
RANGE_ALIASES = {"limited": "tv", "mpeg": "tv", "full": "pc", "jpeg": "pc"}
_PAIR = r"\([0-9]{1,9},[0-9]{1,9}\)"
MasterDisplay: TypeAlias = Annotated[
    str,
    Meta(
        pattern=rf"^G{_PAIR}B{_PAIR}R{_PAIR}WP{_PAIR}L{_PAIR}$",
        examples=["G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(10000000,1)"],
        extra={"noun": "a display"},
    ),
]
LightLevels: TypeAlias = Annotated[
    str, Meta(pattern=r"^[0-9]{1,5},[0-9]{1,5}$", examples=["1000,400"], extra={"noun": "two light levels"})
]
Second: TypeAlias = Annotated[float, Meta(ge=0, le=1e9)]
Share: TypeAlias = Annotated[float, Meta(ge=0, le=1)]
Smoothness: TypeAlias = Annotated[float, Meta(gt=0, le=60)]
Crop: TypeAlias = Annotated[float, Meta(ge=0, le=0.6)]
Tilt: TypeAlias = Annotated[float, Meta(ge=0, le=45)]
Speed: TypeAlias = Annotated[float, Meta(ge=0.01, le=100)]
Fill: TypeAlias = Annotated[float, Meta(ge=0.01, le=0.5)]
MAX_BORROW_LIMIT = 0.1
Borrow: TypeAlias = Annotated[float, Meta(ge=0, le=MAX_BORROW_LIMIT)]
# A setting that varies over time: (seconds since the first frame, value), linear in between, constant beyond the ends.
KeyedShare: TypeAlias = Share | tuple[tuple[Second, Share], ...]
KeyedSmoothness: TypeAlias = Smoothness | tuple[tuple[Second, Smoothness], ...]
KeyedCrop: TypeAlias = Crop | tuple[tuple[Second, Crop], ...]
KeyedTilt: TypeAlias = Tilt | tuple[tuple[Second, Tilt], ...]
KeyedSpeed: TypeAlias = Speed | tuple[tuple[Second, Speed], ...]

CHECKPOINT_SUFFIXES = (".pth", ".pt", ".pth.tar", ".pytorch", ".pkl", ".ckpt", ".checkpoint", ".safetensors")
NETWORK_SUFFIXES = (".onnx", *CHECKPOINT_SUFFIXES)  # these tell a network's file from the name of a flow method
FlowName: TypeAlias = Literal[
    "klt",
    "dis",
    "raft-small",
    "raft",
    "pwc",
    "gmflow",
    "flownet2",
    "flownet2-s",
    "flownet2-sd",
    "flownet2-c",
    "ca-udhn",
    "dut",
    "pwc-small",
    "multigrid",
    "auto",
    "none",
]
Zoom: TypeAlias = Literal["dynamic", "static"]
WarpModel: TypeAlias = Literal["translation", "similarity", "affine", "homography", "mesh"]
Border: TypeAlias = Literal["crop", "fill", "black", "mirror", "blur"]
FillNet: TypeAlias = Literal["difrint", "fusta", "ovs", "difrint-small", "fusta-small"]
RestoreNet: TypeAlias = Literal["nafssr", "edvr", "sttn"]
Between: TypeAlias = Literal["flow", "rife", "superslomo", "rrin", "flavr", "film"]
Pitch: TypeAlias = Literal["keep", "follow"]
FrameSize: TypeAlias = Literal["same", "expand"]
SolverName: TypeAlias = Literal[
    "least-squares", "rotation", "online", "dvs", "dvs-gyro", "dvs-compat", "dut", "stabnet", "xu2018", "yu2020"
]
LEAST_SQUARES: Final = "least-squares"
"""The default solver."""
Interpolation: TypeAlias = Literal["bilinear", "bicubic", "lanczos"]
BackendName: TypeAlias = Literal["cpu", "torch", "cuda"]
Device: TypeAlias = Literal["auto", "cpu", "cuda", "mps"]
DEVICES = {"auto": "CUDA if available, else the CPU", "cpu": "the CPU", "cuda": "an NVIDIA GPU", "mps": "Apple Metal"}
Codec: TypeAlias = Literal["h264", "hevc", "av1", "vp9", "prores", "dnxhr", "ffv1"]
CodecProfile: TypeAlias = Literal["proxy", "lt", "standard", "hq", "4444", "4444xq", "lb", "sq", "hqx", "444"]
CODEC_ALIASES = {
    alias: codec
    for codec, aliases in {
        "h264": "libx264 x264 h.264 avc",
        "hevc": "libx265 x265 h.265 h265",
        "av1": "libsvtav1 svt-av1",
        "vp9": "libvpx-vp9",
        "prores": "prores_ks",
        "dnxhr": "dnxhd",
    }.items()
    for alias in aliases.split()
}
X26X_PRESETS = (
    "ultrafast",
    "superfast",
    "veryfast",
    "faster",
    "fast",
    "medium",
    "slow",
    "slower",
    "veryslow",
    "placebo",
)
EncoderName: TypeAlias = Literal[
    "software", "auto", "nvenc", "qsv", "amf", "videotoolbox",
    "h264_nvenc", "hevc_nvenc", "av1_nvenc", "h264_qsv", "hevc_qsv", "av1_qsv", "h264_amf", "hevc_amf", "av1_amf",
    "h264_videotoolbox", "hevc_videotoolbox", "prores_videotoolbox",
]  # fmt: skip
HwAccel: TypeAlias = Literal["off", "auto", "cuda", "d3d11va", "dxva2", "videotoolbox", "vaapi"]
