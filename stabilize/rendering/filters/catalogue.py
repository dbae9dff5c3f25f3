"""What is known of FFmpeg's filters beyond what a short trial shows. A filter that is not listed is still accepted.

No short trial can show that a filter is not temporal, and a temporal one would restart in each segment of a long video.
So only the filters that are listed as working on single frames allow segments.
"""

import difflib
import os
import re
from collections.abc import Sequence
from pathlib import Path

import av.filter

from stabilize.files.images import expand_pattern
from stabilize.notes.messages import Message, Option
from stabilize.rendering.filters.syntax import FilterSpec, chain_error, parse_chain


def _names(text: str) -> frozenset[str]:
    return frozenset(text.split())


# These add, drop, reorder or delay frames, some of them only late in a video.
RETIMING = _names(
    "concat cue decimate dejudder detelecine doubleweave fps framerate framestep freezeframes fsync interlace "
    "interleave loop minterpolate mpdecimate pullup random realtime repeatfields reverse segment select separatefields "
    "setpts shuffleframes telecine thumbnail tile tiltandshift tinterlace tpad trim untile weave xfade zoompan"
)
RETIMING_ADVICE = Message(
    "use ",
    Option("--speed"),
    ", ",
    Option("--output-fps"),
    ", ",
    Option("--start"),
    " or ",
    Option("--end"),
    " instead",
)
# The result of these depends only on each pixel's own colour.
COLOUR = _names(
    "chromahold colorbalance colorchannelmixer colorcontrast colorcorrect colorhold colorize colorlevels colormatrix "
    "colorspace colortemperature curves eq exposure format hsvhold hue huesaturation limiter lut lut1d lut3d lutrgb "
    "lutyuv monochrome negate pseudocolor selectivecolor setparams setrange swapuv tonemap vibrance"
)
LUT_FILTERS = _names("haldclut lut1d lut3d")
# These keep nothing from one frame to the next, unless an expression does.
STATELESS = COLOUR | _names(
    "avgblur bilateral blend boxblur cas chromanr chromashift convolution copy crop dblur dctdnoiz deband deblock "
    "drawbox drawgrid fillborders gblur gradfun hflip hstack lenscorrection median nlmeans null overlay pad pixelize "
    "rgbashift rotate scale setdar setsar smartblur split transpose unsharp v360 vflip vstack yaepblur zscale"
)
_STATEFUL_EXPRESSION = re.compile(r"\b(?:n|N|randomi?|st|ld)\b")  # the frame counter, and stored values
# A filter -> the position and the names of its option for a file that it writes, as of FFmpeg 8.1.
_OUTPUT_FILE_OPTIONS: dict[str, tuple[int | str, ...]] = {
    **dict.fromkeys(("metadata", "ametadata"), (5, "file")),
    **dict.fromkeys(("psnr", "ssim", "ssim360", "vmafmotion", "xpsnr"), (0, "stats_file", "f")),
    "curves": (7, "plot"),
    "deshake": (10, "filename"),
    "firequalizer": (9, "dumpfile"),
    "libvmaf": (0, "log_path"),
    "loudnorm": (11, "stats_file"),
    "paletteuse": (5, "debug_kdtree"),
    "signature": (2, "filename"),
}
# For common filters that PyAV's wheels lack.
_ALTERNATIVES = {
    "eq": "hue, curves or colorlevels",
    "hqdn3d": "atadenoise, fftdnoiz or nlmeans",
    "boxblur": "avgblur or gblur",
    "smartblur": "bilateral or unsharp",
    "colormatrix": "colorspace",
    "zscale": "scale or colorspace",
}


def check_available(spec: FilterSpec) -> None:
    """Raise UsageError if a filter cannot be used."""
    if spec.name.startswith("vidstab"):
        raise chain_error(f"remove {spec.name}: the frames are already stabilised when they reach the filters")
    if spec.name in ("buffer", "buffersink", "abuffer", "abuffersink"):
        raise chain_error(f"remove {spec.name}: the input and the output are connected automatically")
    if spec.name not in av.filter.filters_available:
        similar = difflib.get_close_matches(spec.name.lower(), av.filter.filters_available, 1, 0.8)
        suggestion = _ALTERNATIVES.get(spec.name) or "".join(similar)
        advice = f"try {suggestion}, or pipe" if suggestion else "pipe"
        raise chain_error(f"PyAV's FFmpeg has no filter '{spec.name}': {advice} the output to the ffmpeg program")


def chain_files(chain: str) -> list[Path]:
    """Return the files that a chain reads: those that its options name, also by a pattern. Raises UsageError."""
    files: list[Path] = []
    for value in (value for spec in parse_chain(chain) for value in spec.values):
        file = Path(value if os.path.isfile(value) else value.removeprefix("file:"))
        name, placeholders = re.subn(r"%\d*d", "%d", file.name)  # FFmpeg also pads %3d with zeros
        if os.path.isfile(file):
            files.append(file)
        elif placeholders == 1:
            files += images.files if (images := expand_pattern(file.with_name(name))) else ()
    return files


def check_writes_no_file(filters: Sequence[FilterSpec]) -> None:
    """Raise UsageError if a filter would write a file.

    FFmpeg replaces such a file without asking whenever a graph is built, even for a trial.
    """
    for spec in filters:
        if (file := spec.option(_OUTPUT_FILE_OPTIONS.get(spec.name, ()))) is not None:
            raise chain_error(
                f"{spec.name} would write '{file}', but filters may not write files, since they could replace an "
                "input: remove that option, or run the filter in the ffmpeg program"
            )
    names = {spec.name for spec in filters}
    if "curves" in names and names & {"sendcmd", "asendcmd"}:  # no other of these options can be set by a command
        raise chain_error("sendcmd can make curves write a file over an input: switch curves with enable= instead")


def changes_projection(chain: str) -> bool:
    """Return whether a chain converts equirectangular frames to another projection. Raises UsageError."""
    outputs = (spec.option((1, "output")) for spec in parse_chain(chain) if spec.name == "v360")
    *_, last_output = "equirect", *outputs
    return last_output not in ("e", "equirect", "0")  # the default is a cube map


def is_colour_only(chain: str) -> bool:
    """Return whether a chain has only colour filters, whose result is the same at any size. Raises UsageError."""
    return all(spec.name in COLOUR for spec in parse_chain(chain))


def sequential_filter(chain: str) -> str | None:
    """Return the name of a filter that may give other frames in a segment than in a whole pass, or None.

    That includes one with a relative file name, since a worker may run in another folder.
    """
    for spec in parse_chain(chain):
        is_portable = all(file.is_absolute() for file in chain_files(spec.text))
        if spec.name not in STATELESS or _STATEFUL_EXPRESSION.search(spec.arguments) or not is_portable:
            return spec.name
    return None


def colour_chain(chain: str) -> str | None:
    """Return only the colour filters of a chain, or None. Those of a graph with branches may not cover the frame."""
    filters = parse_chain(chain)
    if not all(spec.feeds_next and not spec.outputs for spec in filters[:-1]):
        return None
    return ",".join(spec.text for spec in filters if spec.name in COLOUR) or None
