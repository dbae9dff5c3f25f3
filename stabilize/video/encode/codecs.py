"""Choose the encoder, its pixel format and its options."""

import os
from dataclasses import dataclass, replace

from av.codec import Codec
from av.codec.codec import PixFmtLoss, find_best_pix_fmt_of_list

from stabilize.errors import UsageError
from stabilize.notes import output as output_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.runtime.resources import scheduled_cores, usable_cores
from stabilize.settings import EncodeConfig
from stabilize.settings.output import BIT_RATE_MAX
from stabilize.settings.values import X26X_PRESETS, Matrix
from stabilize.video.encode.containers import INTERMEDIATE_CODECS, Container, suffix_for
from stabilize.video.frame import PixelLayout
from stabilize.video.metadata.colour import FULL_RANGE
from stabilize.video.metadata.side_data import Hdr
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import VideoInfo

_FALLBACK_CODECS = (
    "h264",
    "av1",
    "hevc",
    "ffv1",
)  # in this order, if the input's codec has no encoder here or would lose bit depth
_THREADS_MAX = 16  # bounds the memory of an encoder
_VISIBLE_LOSS = PixFmtLoss.DEPTH | PixFmtLoss.RESOLUTION | PixFmtLoss.CHROMA
_X26X_TAGS = frozenset({"colour", "matrix", "range", "aspect", "hdr"})
_ALL_SITINGS = frozenset({"left", "center", "topleft", "top", "bottomleft", "bottom"})
type Profiles = dict[str, tuple[str, ...]]
# Profile -> its pixel formats. Where several hold a format, the first is the default.
_PRORES_PROFILES: Profiles = dict.fromkeys(("hq", "proxy", "lt", "standard"), ("yuv422p10le",))
_PRORES_PROFILES |= dict.fromkeys(("4444", "4444xq"), ("yuv444p10le", "yuva444p10le"))
_DNXHR_PROFILES: Profiles = dict.fromkeys(("hq", "lb", "sq"), ("yuv422p",))
_DNXHR_PROFILES |= {"hqx": ("yuv422p10le",), "444": ("yuv444p10le",)}
# The decoder's name of an input's profile -> those with the nearest bit rate, where the names differ.
_KEPT_PROFILES: Profiles = {"xq": ("4444xq",), "dnxhr lb": ("lb", "lt"), "dnxhr sq": ("sq", "standard")}
_KEPT_PROFILES |= {"proxy": ("proxy", "lb"), "lt": ("lt", "lb"), "standard": ("standard", "sq")}
# Their 4:2:2 or 4:1:1 is not the user's choice, and few players decode anything but 4:2:0 in hardware.
_CONSUMER_CODECS = ("mjpeg", "dvvideo")


@dataclass(frozen=True, slots=True)
class Encoder:
    """An FFmpeg encoder and what it supports."""

    codec: str
    """Name of the codec in the settings."""
    library: str
    """FFmpeg's name of the encoder."""
    crf: float | None = None
    """Default CRF: visually close to a camera's file at its usual bit rate. None: the encoder has no CRF."""
    preset: str | None = None
    """Default preset; None: the encoder has no presets."""
    presets: tuple[str, ...] = ()
    """All presets."""
    preset_option: str = "preset"
    """FFmpeg's name of the option that takes the preset."""
    fixed_options: tuple[tuple[str, str], ...] = ()
    """FFmpeg options that are always set."""
    max_rate: int | None = None
    """Largest frame rate in frames/s; None: no limit."""
    tags: frozenset[str] = frozenset()
    """Tags in its bitstream, of "colour" (primaries and transfer), "matrix", "range", "aspect" (of pixels), "hdr"."""
    sitings: frozenset[str] = frozenset()
    """Chroma sitings that its bitstream can signal."""
    alpha: frozenset[str] = frozenset()
    """Pixel formats in which it encodes transparency."""
    separate_alpha: bool = False
    """Whether transparency goes into separate packets, which the container must support."""
    full_range: bool = True
    """Whether it encodes full range."""
    even_sizes: bool = False
    """Whether subsampled frames must have even width and height."""
    crf_range: tuple[float, float] = (0, 51)
    """Outside of it, encoders fail at the first frame or use another value."""
    bit_rate_max: int = BIT_RATE_MAX
    """Largest target bit rate in bit/s. Encoders without a CRF have no rate control."""
    is_hardware: bool = False
    """Whether it runs on a GPU or a media engine (`hardware.py`)."""
    profiles: tuple[tuple[str, tuple[str, ...]], ...] = ()
    """The profiles that a user can choose, each with its pixel formats."""
    profile_prefix: str = ""
    """What precedes the name of a profile in FFmpeg's option."""
    size_min: tuple[int, int] = (1, 1)
    """Smallest (width, height) in px."""
    matrix: Matrix | None = None
    """The colour matrix that it states in every frame, whatever the frames have."""

    @property
    def name(self) -> str:
        """What messages call it."""
        return self.library if self.is_hardware else self.codec

    def pix_fmts(self, container: Container) -> list[str]:
        """Return the pixel formats that it encodes and that can be processed here."""
        alpha = self.alpha if container.separate_alpha or not self.separate_alpha else frozenset()
        offered = [f.name for f in Codec(self.library, "w").video_formats or [] if f.name in LAYOUTS]
        if self.profiles:
            offered = [name for name in offered if any(name in formats for _, formats in self.profiles)]
        return [name for name in offered if name in alpha or not LAYOUTS[name].has_alpha]


ENCODERS: dict[str, Encoder] = {
    e.codec: e
    for e in (
        Encoder("h264", "libx264", 18, "medium", X26X_PRESETS, even_sizes=True, tags=_X26X_TAGS, sitings=_ALL_SITINGS),
        Encoder("hevc", "libx265", 20, "medium", X26X_PRESETS, even_sizes=True, tags=_X26X_TAGS, sitings=_ALL_SITINGS),
        Encoder(
            "av1",
            "libsvtav1",
            24,
            "8",
            tuple(map(str, range(14))),
            max_rate=240,
            bit_rate_max=100_000_000,
            crf_range=(1, 63),
            tags=_X26X_TAGS - {"aspect"},
            sitings=frozenset({"left", "topleft"}),
        ),
        Encoder(
            "vp9",
            "libvpx-vp9",
            24,
            "4",  # a third quicker than 3, for .2 dB; 5 is no quicker
            tuple(map(str, range(9))),
            "cpu-used",
            (("b", "0"), ("row-mt", "1")),
            crf_range=(0, 63),
            tags=frozenset({"matrix", "range"}),
            alpha=frozenset({"yuva420p"}),
            separate_alpha=True,
        ),
        Encoder(
            "prores",
            "prores_ks",
            fixed_options=(("vendor", "apl0"),),
            tags=frozenset({"colour", "matrix"}),
            alpha=frozenset({"yuva444p10le"}),
            full_range=False,
            profiles=tuple(_PRORES_PROFILES.items()),
        ),
        Encoder(
            "dnxhr",
            "dnxhd",
            full_range=False,
            profiles=tuple(_DNXHR_PROFILES.items()),
            profile_prefix="dnxhr_",
            size_min=(256, 120),
            matrix="bt709",
        ),
        Encoder(
            "ffv1",
            "ffv1",
            fixed_options=(("level", "3"), ("slicecrc", "1")),
            alpha=frozenset(name for name, layout in LAYOUTS.items() if layout.has_alpha),
        ),
    )
}


@dataclass(frozen=True, slots=True)
class Encoding:
    """An encoder with all its settings."""

    encoder: Encoder
    """The encoder."""
    pix_fmt: str
    """Pixel format of the encoded frames."""
    size: tuple[int, int]
    """(width, height) of the encoded frames in px."""
    options: dict[str, str]
    """FFmpeg options."""
    threads: int
    """Number of encoder threads; 0: the encoder decides."""
    full_range: bool
    """Whether the encoded frames are of full range."""
    notes: tuple[Note, ...]
    """Where the encoding differs from the input."""
    extradata: bytes = b""
    """The codec configuration that a hardware encoder gave in its trial; it depends on the device and its driver."""

    def with_x264_param(self, param: str) -> Encoding:
        """Return the encoding with one more of x264's own parameters, given as "name=value"."""
        params = ":".join(filter(None, (self.options.get("x264-params"), param)))
        return replace(self, options=self.options | {"x264-params": params})


def choose_encoding(
    config: EncodeConfig, video: VideoInfo, container: Container, size: tuple[int, int], bit_rate: int | None = None
) -> Encoding:
    """Choose how to encode `video` at a size (width, height) in px, for a container.

    `bit_rate` is the result of `target_bit_rate`. Raises `UsageError` for settings that do not fit.
    """
    encoder, codec_note = _pick_encoder(config, video, container)
    encoder = _with_profile(encoder, config)
    pix_fmt, format_note = _pick_pix_fmt(encoder, config, video, container)
    coded_size, size_note = pick_size(encoder, LAYOUTS[pix_fmt], size)
    full_range, range_note = _pick_range(encoder, pix_fmt, video, container)
    profile_note = _profile_note(encoder, config, pix_fmt)
    notes = tuple(note for note in (codec_note, format_note, profile_note, size_note, range_note) if note is not None)
    options = _options(encoder, config, video, pix_fmt) | _rate_options(encoder, config, video, bit_rate)
    threads = config.threads or _default_threads()
    return Encoding(encoder, pix_fmt, coded_size, options, threads, full_range, notes)


def _default_threads() -> int:
    """Return 0, the encoder's own choice, unless that would be too many: encoders do not know a container's quota."""
    threads_max = min(usable_cores(), _THREADS_MAX)
    return 0 if scheduled_cores() <= threads_max else threads_max


def _pick_encoder(config: EncodeConfig, video: VideoInfo, container: Container) -> tuple[Encoder, Note | None]:
    accepted = container.video
    if config.codec is not None:
        if config.codec not in accepted:
            choice, suffix = ", ".join(sorted(accepted)), suffix_for(config.codec)
            raise UsageError(
                f"the {container.muxer} container cannot hold {config.codec}; "
                f"write a {suffix} file, or choose one of {choice}"
            )
        return ENCODERS[config.codec], None
    nearest_codec = "prores" if video.codec in INTERMEDIATE_CODECS else video.codec
    candidates = [ENCODERS[c] for c in (nearest_codec, *_FALLBACK_CODECS) if c in ENCODERS and c in accepted]
    native = video.layout.name
    deep_enough = [e for e in candidates if not _nearest_pix_fmt(e, native, container)[1] & PixFmtLoss.DEPTH]
    encoder = (deep_enough or candidates)[0]
    if candidates[0].codec == nearest_codec:
        nearest = LAYOUTS[_nearest_pix_fmt(candidates[0], native, container)[0]]
        # ProRes 4444 always decodes to 12 bits and is encoded from 10. The codec and alpha matter more than those bits.
        if nearest_codec == "prores" or (video.layout.has_alpha and nearest.has_alpha):
            encoder = candidates[0]
    if video.codec in (encoder.codec, "rawvideo"):  # raw frames of a camera or a pipe have no codec to keep
        return encoder, None
    return encoder, output_notes.codec_changed(video.codec, encoder.codec, container.muxer)


def _with_profile(encoder: Encoder, config: EncodeConfig) -> Encoder:
    """Restrict an encoder to the profile that the settings name. Raises UsageError if it has no such profile."""
    profiles = dict(encoder.profiles)
    if config.profile is None:
        return encoder
    option = Option("--codec-profile", config.profile)
    if not profiles:
        raise UsageError(Message(option, " needs ", Option("--codec", "prores"), " or dnxhr"))
    if config.profile not in profiles:
        raise UsageError(Message(option, f" is not a profile of {encoder.codec}; choose one of {', '.join(profiles)}"))
    if config.pix_fmt not in (None, *profiles[config.profile]):
        raise UsageError(Message(option, " needs ", Option("--pix-fmt", profiles[config.profile][0]), ", or none"))
    return replace(encoder, profiles=((config.profile, profiles[config.profile]),))


def _nearest_pix_fmt(encoder: Encoder, native: str, container: Container) -> tuple[str, PixFmtLoss]:
    """Return the encoder's pixel format with the smallest loss, and that loss."""
    offered = encoder.pix_fmts(container)
    if native in offered:
        return native, PixFmtLoss.NONE
    plain = native.replace("yuvj", "yuv")  # the same samples; full range is signalled by the colour tags
    has_alpha = LAYOUTS[native].has_alpha
    suited = [name for name in offered if LAYOUTS[name].has_alpha == has_alpha] or offered
    best, loss = find_best_pix_fmt_of_list(suited, plain, has_alpha)
    assert best is not None  # some format is always found
    return best.name, loss


def _pick_pix_fmt(
    encoder: Encoder, config: EncodeConfig, video: VideoInfo, container: Container
) -> tuple[str, Note | None]:
    if config.pix_fmt is None:
        native = video.layout.name
        if video.codec in _CONSUMER_CODECS and encoder.crf is not None and video.layout.bits == 8:
            best = _nearest_pix_fmt(encoder, "yuvj420p" if native.startswith("yuvj") else "yuv420p", container)[0]
            return best, None if "420" in native else output_notes.chroma_subsampled()
        best, loss = _nearest_pix_fmt(encoder, native, container)
        if not loss & _VISIBLE_LOSS:
            return best, None
        if encoder.codec == video.codec == "prores" and config.profile is None:
            return best, output_notes.prores_at_10_bits(native, best)
        return best, output_notes.closest_pixel_format(native, best, encoder.codec)
    offered = encoder.pix_fmts(container)
    if config.pix_fmt not in offered:
        raise UsageError(f"{encoder.codec} does not support {config.pix_fmt}; choose one of {', '.join(offered)}")
    return config.pix_fmt, None


def _profile_note(encoder: Encoder, config: EncodeConfig, pix_fmt: str) -> Note | None:
    """Return a note if the input's pixel format leads to H.264's High 10, High 4:2:2 or High 4:4:4 profile."""
    is_above_high = LAYOUTS[pix_fmt].bits > 8 or "422" in pix_fmt or "444" in pix_fmt
    is_rare = encoder.codec == "h264" and config.pix_fmt is None and is_above_high
    return output_notes.rare_h264_profile(pix_fmt) if is_rare else None


def _pick_range(encoder: Encoder, pix_fmt: str, video: VideoInfo, container: Container) -> tuple[bool, Note | None]:
    """Return whether to write full range: only if the file can signal it."""
    if pix_fmt.startswith("yuvj"):
        return True, None
    if video.colour.range != FULL_RANGE:
        return False, None
    if encoder.full_range and "range" in encoder.tags | container.tags:
        return True, None
    return False, output_notes.range_limited(encoder.codec, container.muxer)


def pick_size(encoder: Encoder, layout: PixelLayout, size: tuple[int, int]) -> tuple[tuple[int, int], Note | None]:
    """Return the encoded size: `size`, or without the last column or row where the encoder needs even sizes."""
    if size[0] < encoder.size_min[0] or size[1] < encoder.size_min[1]:
        width, height = encoder.size_min
        raise UsageError(f"{encoder.codec} needs frames of at least {width}x{height}; choose another codec")
    if not encoder.even_sizes:
        return size, None
    across, down = layout.chroma_shifts
    even = (size[0] >> across << across, size[1] >> down << down)
    if min(even) == 0:
        raise UsageError(f"{encoder.codec} cannot encode frames of {size[0]}x{size[1]}; choose another codec")
    return even, None if even == size else output_notes.cropped_to_even(size, even, encoder.codec)


def _rate_options(encoder: Encoder, config: EncodeConfig, video: VideoInfo, bit_rate: int | None) -> dict[str, str]:
    """Return the options of rate control: an average bit rate, or else constant quality."""
    if encoder.crf is None:
        if config.crf is not None:
            raise UsageError(
                Message(
                    f"{encoder.codec} does not support ",
                    Option("--crf"),
                    "; remove it, or add ",
                    Option("--codec", "h264"),
                    " or hevc",
                )
            )
        if bit_rate is not None:
            raise UsageError(
                Message(
                    f"{encoder.codec} has no rate control; remove ",
                    Option("--bitrate"),
                    ", or add ",
                    Option("--codec", "h264"),
                    " or hevc",
                )
            )
        return {}
    if bit_rate is None:
        crf = encoder.crf if config.crf is None else config.crf
        crf_min, crf_max = encoder.crf_range
        if not crf_min <= crf <= crf_max:
            raise UsageError(
                Message(
                    Option("--crf", f"{crf:g}"),
                    f" is out of range: {encoder.codec} takes {crf_min:g} (best) to {crf_max:g}",
                )
            )
        return {"crf": f"{crf:g}"}
    if bit_rate > encoder.bit_rate_max and config.bitrate != "input":
        raise UsageError(
            Message(
                f"{encoder.codec} takes at most ",
                Option("--bitrate", f"{encoder.bit_rate_max // 10**6}M"),
                "; lower it",
            )
        )
    if encoder.max_rate is not None and video.average_rate > encoder.max_rate:
        bit_rate = round(bit_rate * encoder.max_rate / video.average_rate)  # it budgets for the rate that it is told
    return {"b": str(min(bit_rate, encoder.bit_rate_max))}


def _options(encoder: Encoder, config: EncodeConfig, video: VideoInfo, pix_fmt: str) -> dict[str, str]:
    options = dict(encoder.fixed_options)
    if config.preset is not None and encoder.preset is None:
        raise UsageError(
            Message(f"{encoder.codec} has no encoder presets; remove ", Option("--encoder-preset"), " (encode.preset)")
        )
    preset = config.preset or encoder.preset
    if preset is not None:
        if preset not in encoder.presets:
            raise UsageError(f"{encoder.codec} has no preset {preset!r}; choose one of {', '.join(encoder.presets)}")
        options[encoder.preset_option] = preset
    if video.colour.chroma_location != "unspecified":
        options["chroma_sample_location"] = video.colour.chroma_location
    if suited := [name for name, formats in encoder.profiles if pix_fmt in formats]:
        kept = _KEPT_PROFILES.get(video.profile.lower(), ()) if video.codec in INTERMEDIATE_CODECS else ()
        options["profile"] = encoder.profile_prefix + next((name for name in kept if name in suited), suited[0])
    return options | _library_options(encoder.library, video.hdr)


def _library_options(library: str, hdr: Hdr | None) -> dict[str, str]:
    if library == "libx265":
        params = ["log-level=none", *_hdr_params(hdr, "master-display={}", "max-cll={},{}", 1, 1)]
        if usable_cores() < scheduled_cores():  # its pool has a thread per core, whatever the codec's thread count
            params.append(f"pools={usable_cores()}")
        return {"x265-params": ":".join(params)}
    if library == "libsvtav1":
        os.environ.setdefault("SVT_LOG", "1")  # errors only; by default it prints its settings
    if library == "libsvtav1" and hdr:
        return {
            "svtav1-params": ":".join(_hdr_params(hdr, "mastering-display={}", "content-light={},{}", 50000, 10000))
        }
    if library == "libx264":
        # Without cpu-independent, x264's AVX-512 code reads uninitialised memory, and each run may give other pixels.
        params = ["cpu-independent=1", *_hdr_params(hdr, "mastering-display={}", "cll={},{}", 1, 1)]
        return {"x264-params": ":".join(params)}
    return {}


def _hdr_params(hdr: Hdr | None, display: str, light: str, xy_unit: int, luminance_unit: int) -> list[str]:
    """Return HDR10 tags as parameters of an encoder. The units are in 1/50000 and 1/10000 cd/m2."""
    params = []
    if hdr and len(hdr.primaries) == 4 and hdr.luminance:
        red, green, blue, white = (f"({x / xy_unit:.10g},{y / xy_unit:.10g})" for x, y in hdr.primaries)
        top, bottom = (f"{value / luminance_unit:.10g}" for value in hdr.luminance)
        params.append(display.format(f"G{green}B{blue}R{red}WP{white}L({top},{bottom})"))
    if hdr and hdr.light_level:
        params.append(light.format(*hdr.light_level))
    return params
