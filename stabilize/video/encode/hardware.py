"""The hardware encoders, and the translation of a software encoding into their pixel formats and options."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

import av

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.video.encode.codecs import ENCODERS, Encoding, pick_size
from stabilize.video.pixel_formats import LAYOUTS, can_hold

_GOP_FRAMES = 250  # as x264 and x265; FFmpeg's default for VideoToolbox is 12
_PEAK_RATE = 2  # times the average bit rate. Without a peak, the drivers choose a constant or a capped rate
_QP_TO_LAMBDA = 118  # the unit of `global_quality` with the flag `qscale`
_AV1_CRF_MAX, _QP_MAX = 63, 51
_AV1_QINDEX_PER_CRF = 4
# Percent of VideoToolbox's quality: CRF 18 becomes 68, between Apple's "normal" (50) and "high" (75). Not calibrated.
_PERCENT_PER_CRF = 1.75
# Levels 4.1, 5.1, 5.2 and 6.1 of HEVC: pixels per frame, pixels per second, and bit/s in the high tier. H.264's High
# profile and AV1's high tier allow as much at these levels.
_LEVELS = (
    (2_228_224, 133_693_440, 50e6),
    (8_912_896, 534_773_760, 160e6),
    (8_912_896, 1_069_547_520, 240e6),
    (math.inf, math.inf, 480e6),
)
_LEVEL_RATE_FRACTION = 0.96  # NVENC has been reported to refuse a level's exact limit
_HIGH_TIER = {"hevc": "high", "av1": "1"}
_SPEEDS = ENCODERS["h264"].presets  # x264's ten presets, fastest first
type Options = dict[str, str]


@dataclass(frozen=True, slots=True)
class Family:
    """The encoders of one vendor."""

    formats: Mapping[str, Mapping[str, str]]
    """Codec -> pixel format -> its profile ("": the encoder's choice). Smaller formats come first."""
    quality: Callable[[str, float], Options]
    """Returns the options for a codec and a CRF."""
    bit_rate: Callable[[int], Options]
    """Returns the options for an average bit rate in bit/s."""
    preset_option: str
    """FFmpeg's name of the option that trades quality for speed."""
    speeds: tuple[str, ...]
    """Its value for each of x264's presets; "": not set."""
    has_presets: bool = True
    """Whether these values are names that users may give."""
    caps_quality: bool = False
    """Whether constant quality is limited to the bit rate of the lowest level that fits, unless a peak rate is set."""


def _nvenc_quality(codec: str, crf: float) -> Options:
    return {"rc": "vbr", "cq": f"{crf:g}", "b": "0"}


def _qsv_quality(codec: str, crf: float) -> Options:
    """Without a bit rate this selects intelligent constant quality (ICQ), which has one scale for all codecs."""
    return {"global_quality": str(round(crf * _QP_MAX / _AV1_CRF_MAX if codec == "av1" else crf)), "b": "0"}


def _amf_quality(codec: str, crf: float) -> Options:
    """Constant QP: the quality-defined variable rate needs pre-analysis, which older GPUs lack."""
    qp = str(round(crf * _AV1_QINDEX_PER_CRF if codec == "av1" else crf))
    return {"rc": "cqp", "qp_i": qp, "qp_p": qp}


def _videotoolbox_quality(codec: str, crf: float) -> Options:
    return {"flags": "+qscale", "global_quality": str(round(100 - _PERCENT_PER_CRF * crf) * _QP_TO_LAMBDA)}


def _variable_rate(bit_rate: int) -> Options:
    return {"b": str(bit_rate), "maxrate": str(_PEAK_RATE * bit_rate), "bufsize": str(_PEAK_RATE * bit_rate)}


# FFmpeg lists more formats, but truncates some (NVENC's 16-bit formats) or refuses them later (h264_amf's p010).
_H264 = {"nv12": "high"}
_HEVC = {"nv12": "main", "p010le": "main10"}
_AV1 = {"nv12": "", "p010le": ""}
FAMILIES: dict[str, Family] = {
    "videotoolbox": Family(
        {"h264": _H264, "hevc": _HEVC | {"p210le": "main42210"}, "prores": {"p210le": "hq", "p410le": "4444"}},
        _videotoolbox_quality,
        lambda bit_rate: {"b": str(bit_rate)},
        "prio_speed",
        ("1", "1", "1", "1", "", "", "", "", "", ""),
        has_presets=False,
    ),
    "nvenc": Family(
        {
            "h264": _H264 | {"p010le": "high10", "nv16": "high422", "p210le": "high422", "yuv444p": "high444p"},
            "hevc": _HEVC | {"nv16": "rext", "p210le": "rext", "yuv444p": "rext"},
            "av1": _AV1,
        },
        _nvenc_quality,
        lambda bit_rate: {"rc": "vbr"} | _variable_rate(bit_rate),
        "preset",
        ("p1", "p1", "p2", "p3", "p3", "p4", "p5", "p6", "p7", "p7"),
        caps_quality=True,
    ),
    "qsv": Family(
        {"h264": _H264, "hevc": _HEVC, "av1": _AV1},
        _qsv_quality,
        _variable_rate,
        "preset",
        ("veryfast", "veryfast", "veryfast", "faster", "fast", "medium", "slow", "slower", "veryslow", "veryslow"),
    ),
    "amf": Family(
        {"h264": _H264, "hevc": _HEVC, "av1": _AV1},
        _amf_quality,
        lambda bit_rate: {"rc": "vbr_peak"} | _variable_rate(bit_rate),
        "quality",
        ("speed", "speed", "speed", "speed", "balanced", "balanced", "quality", "quality", "quality", "quality"),
    ),
}
"""In the order in which `--encoder auto` tries them."""


def built_in_encoders() -> tuple[str, ...]:
    """Return FFmpeg's names of the hardware encoders in this build of PyAV. Whether a device exists is not tested."""
    names = (f"{codec}_{name}" for name, family in FAMILIES.items() for codec in family.formats)
    return tuple(name for name in names if name in av.codecs_available)


def to_hardware(software: Encoding, name: str, preset: str | None = None, rate_hz: float = 30.0) -> Encoding:
    """Return the equivalent of a software encoding at a frame rate, for a family of encoders. No device is opened.

    Raises UsageError if the family lacks the codec or the `preset`, or would lose bit depth, chroma or transparency.
    """
    family, codec = FAMILIES[name], software.encoder.codec
    if codec not in family.formats:
        raise UsageError(
            Message(
                f"{name} cannot encode {codec}; add ", Option("--codec"), f" with one of {', '.join(family.formats)}"
            )
        )
    library, profiles = f"{codec}_{name}", family.formats[codec]
    pix_fmt = next((one for one in profiles if can_hold(LAYOUTS[one], LAYOUTS[software.pix_fmt])), None)
    if pix_fmt is None:
        raise UsageError(
            Message(f"{library} cannot encode {software.pix_fmt} without loss; ", _format_advice(family, software))
        )
    options = {
        "chroma_sample_location": software.options.get("chroma_sample_location", ""),
        "profile": software.options.get("profile", profiles[pix_fmt]).replace("4444xq", "xq"),
    }
    if software.encoder.crf is not None:
        # Without B-frames, packets come in display order, so no timestamp depends on how a driver treats a variable
        # frame rate or the start of a segment.
        options |= {"g": str(_GOP_FRAMES), "bf": "0", family.preset_option: _speed(name, codec, preset)}
        options |= _rate_options(name, software, rate_hz)
    elif preset is not None:
        raise UsageError(
            Message(f"{library} has no encoder presets; remove ", Option("--encoder-preset"), " (encode.preset)")
        )
    encoder = replace(software.encoder, library=library, is_hardware=True, even_sizes=True, sitings=frozenset())
    size, size_note = pick_size(encoder, LAYOUTS[pix_fmt], software.size)
    options = {option: value for option, value in options.items() if value}
    notes = *software.notes, *filter(None, [size_note])
    return replace(software, encoder=encoder, pix_fmt=pix_fmt, size=size, options=options, notes=notes)


def _format_advice(family: Family, software: Encoding) -> str:
    layout = LAYOUTS[software.pix_fmt]
    able = (codec for codec, formats in family.formats.items() if any(can_hold(LAYOUTS[f], layout) for f in formats))
    other = Message("add ", Option("--codec", codec), ", ") if (codec := next(able, None)) else ""
    formats = ", ".join(family.formats[software.encoder.codec])
    return Message(
        other,
        "use ",
        Option("--encoder", "software"),
        ", or accept the loss with ",
        Option("--pix-fmt"),
        f" ({formats})",
    )


def _rate_options(name: str, software: Encoding, rate_hz: float) -> Options:
    family, codec = FAMILIES[name], software.encoder.codec
    if "crf" not in software.options:
        return family.bit_rate(int(software.options["b"]))
    crf = float(software.options["crf"])
    if crf < 1:  # lossless in x264, but "automatic" in NVENC and QSV
        raise UsageError(
            Message(
                f"{codec}_{name} has no lossless mode; use ",
                Option("--crf", "1"),
                " or more, or ",
                Option("--encoder", "software"),
            )
        )
    return family.quality(codec, crf) | (_highest_peak(codec, software.size, rate_hz) if family.caps_quality else {})


def _highest_peak(codec: str, size: tuple[int, int], rate_hz: float) -> Options:
    """Return the highest peak rate of a level that is usual for the frames. More would raise the level, and with it
    the demands on a player."""
    area = size[0] * size[1]
    limit = next(rate for per_frame, per_s, rate in _LEVELS if area <= per_frame and area * rate_hz <= per_s)
    peak = str(round(_LEVEL_RATE_FRACTION * limit))
    return {"maxrate": peak, "bufsize": peak, "tier": _HIGH_TIER.get(codec, "")}


def _speed(name: str, codec: str, preset: str | None) -> str:
    """Return the family's value for one of its own presets, one of x264's, or one of the codec's software encoder."""
    family = FAMILIES[name]
    speeds = dict(zip(_SPEEDS, family.speeds, strict=True))
    if codec == "av1":  # SVT-AV1 counts from slow to fast, and its default of 8 becomes medium
        numbers = ENCODERS[codec].presets[::-1]
        speeds |= {number: family.speeds[min(at, len(_SPEEDS) - 1)] for at, number in enumerate(numbers)}
    speeds |= {own: own for own in family.speeds if family.has_presets}
    if preset is not None and preset not in speeds:
        raise UsageError(f"{codec}_{name} has no preset {preset!r}; choose one of {', '.join(speeds)}")
    return speeds[preset or "medium"]
