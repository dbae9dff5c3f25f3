"""Measure border filling against held-out pixels.

`held_out.py` builds the ground truth, `borders.py` has the methods, and `crossing.py` the synthetic clips. Columns:

- scored: fraction of the output that lies outside the cropped input but inside the original frame
- PSNR, SSIM: luma in that region
- flicker: RMS change between frames minus that of the ground truth, in grey levels
- gradient: gradient energy as a ratio to that of the ground truth
- people: PSNR where the ground truth shows people
- ms: wall time per frame, including decoding
- worst: the frames with the largest errors
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from datetime import date
from pathlib import Path
from time import perf_counter

import cv2
import numpy as np
from rich.console import Console
from rich.table import Table

from stabilize import Config

from ..arguments import make_parser
from ..peers import CLIPS, WORK, machine
from ..quality.bars import Bar
from . import crossing
from .borders import METHODS
from .held_out import Bool, Figures, Float, Scene, UInt8, errors, judge, open_scene

FOLDER = WORK / "full_frame"
SIMPLE = ("mirror", "blur", "inpaint")  # peers that look at one frame alone
COMPARED = ("fill", *SIMPLE, "keep")  # what the bars need
JUDGED_SHARE_MIN = 0.002  # of the output: a clip with less has next to nothing to fill, and no say in the bars
GAIN_DB, FLICKER_LEVELS, GRADIENT_SHARE = 4.0, 1.5, 0.15
WORST_FRAMES, APART_FRAMES = 3, 10


@dataclass(frozen=True, slots=True)
class Row:
    """A method on a clip."""

    clip: str
    method: str
    judged: float
    """Share of the output."""
    figures: Figures
    people_db: float
    """PSNR where the truth shows people; NaN where that is not known."""
    ms: float
    """Per frame."""
    worst: tuple[int, ...]
    """Frames, the worst first."""


def scenes(names: Sequence[str] | None, frames: int) -> Iterator[Scene]:
    """The shared clips and the generated ones, or those that are named."""
    for source in sorted(CLIPS.glob("*")):
        if not names or source.stem in names:
            yield open_scene(source, frames, Config())
    for name, spec in crossing.CLIPS.items():
        if not names or name in names:
            yield open_scene(crossing.write(spec), frames, Config(), crossing.people(spec, frames))


def measure(scene: Scene, method: str, sheet: bool = False) -> Row:
    """All figures; with `sheet` also pictures of the worst frames."""
    start = perf_counter()
    outputs = list(METHODS[method](scene))
    ms = 1000 * (perf_counter() - start) / len(outputs)
    worst = _worst(errors(outputs, scene.truth))
    if sheet:
        _write_sheet(scene, outputs, worst, FOLDER / f"{scene.clip}-{method}.png")
    judged = float(np.mean([frame.ring.mean() for frame in scene.truth]))
    people = judge(outputs, [replace(frame, ring=frame.objects) for frame in scene.truth])
    return Row(scene.clip, method, judged, judge(outputs, scene.truth), people.psnr_db, ms, worst)


def _worst(squares: Float) -> tuple[int, ...]:
    """The frames with the largest errors, some time apart."""
    left = squares.copy()
    out: list[int] = []
    while len(out) < WORST_FRAMES and left.max() > 0:
        out.append(int(left.argmax()))
        left[max(0, out[-1] - APART_FRAMES) : out[-1] + APART_FRAMES] = 0
    return tuple(out)


def _write_sheet(scene: Scene, outputs: Sequence[UInt8], frames: Sequence[int], target: Path) -> None:
    """A row for each frame: the input, the output, the truth."""
    if frames:
        rows = [np.hstack([scene.cut[k], outputs[k], scene.truth[k].luma]) for k in frames]
        cv2.imwrite(str(target), np.vstack(rows))


def bars(rows: Sequence[Row]) -> list[Bar]:
    """What is asked of `fill`; needs the methods in COMPARED."""
    large = [row for row in rows if row.judged >= JUDGED_SHARE_MIN]
    real = [row for row in large if row.clip not in crossing.CLIPS]
    made = [row for row in large if row.clip in crossing.CLIPS]
    return [*(_against_truth(real) if real else []), *(_at_people(made) if made else [])]


def _against_truth(rows: Sequence[Row]) -> list[Bar]:
    clips = [row.clip for row in rows if row.method == "fill"]
    psnr, ssim = ({m: _column(rows, m, name) for m in COMPARED} for name in ("psnr_db", "ssim"))
    gain = psnr["fill"] - np.max([psnr[m] for m in SIMPLE], axis=0)
    gain_to_keep = psnr["fill"] - psnr["keep"]
    similarity_gain = ssim["fill"] - np.max([ssim[m] for m in COMPARED[1:]], axis=0)
    flicker = _column(rows, "fill", "flicker")
    gradient = np.abs(_column(rows, "fill", "gradient") - 1)
    simple = "the best of mirror, blur and inpaint"
    middle = float(np.median(gain))
    return [
        Bar(f"median PSNR - that of {simple} >= {GAIN_DB:g} dB", f"{middle:+.2f} dB", middle >= GAIN_DB),
        _everywhere(f"PSNR above {simple}", clips, gain, gain > 0),
        _everywhere("PSNR not below keep's", clips, gain_to_keep, gain_to_keep >= 0),
        _everywhere("SSIM above all baselines", clips, similarity_gain, similarity_gain > 0),
        _everywhere(f"flicker <= {FLICKER_LEVELS:g} grey levels", clips, flicker, flicker <= FLICKER_LEVELS),
        _everywhere(
            f"gradient energy within {GRADIENT_SHARE:.0%} of ground truth", clips, gradient, gradient <= GRADIENT_SHARE
        ),
    ]


def _at_people(rows: Sequence[Row]) -> list[Bar]:
    clips = [row.clip for row in rows if row.method == "fill"]
    ours, mirror = (np.array([r.people_db for r in rows if r.method == method]) for method in ("fill", "mirror"))
    return [_everywhere("PSNR at people not below mirror's", clips, ours - mirror, ours >= mirror)]


def _column(rows: Sequence[Row], method: str, name: str) -> Float:
    """A figure of one method, clip by clip."""
    return np.array([getattr(row.figures, name) for row in rows if row.method == method])


def _everywhere(text: str, clips: Sequence[str], values: Float, passed: Bool) -> Bar:
    """A demand on every clip; the figure names those that fail."""
    failed = [f"{clip} {value:+.2f}" for clip, value, good in zip(clips, values, passed, strict=True) if not good]
    return Bar(f"everywhere {text}", f"median {np.median(values):+.2f}; not on: {', '.join(failed) or '-'}", not failed)


def table(rows: Sequence[Row]) -> Table:
    """A line for each method and clip."""
    out = Table(box=None, pad_edge=False)
    for name in ("clip", "method", "scored", "PSNR dB", "SSIM", "flicker", "gradient", "people dB", "ms", "worst"):
        out.add_column(name, justify="left" if name in ("clip", "method", "worst") else "right")
    for row in (*rows, *medians(rows)):
        f = row.figures
        cells = (f"{row.judged:.3f}", f"{f.psnr_db:.2f}", f"{f.ssim:.3f}", f"{f.flicker:+.2f}", f"{f.gradient:.2f}")
        people = "-" if np.isnan(row.people_db) else f"{row.people_db:.2f}"
        out.add_row(row.clip, row.method, *cells, people, f"{row.ms:.0f}", " ".join(map(str, row.worst)))
    return out


def medians(rows: Sequence[Row]) -> Iterator[Row]:
    """Of each method over the clips that have enough to judge."""
    for method in dict.fromkeys(row.method for row in rows):
        mine = [row for row in rows if row.method == method and row.judged >= JUDGED_SHARE_MIN]
        if mine:
            names = ("psnr_db", "ssim", "flicker", "gradient")
            figures = Figures(*(float(np.median(_column(mine, method, name))) for name in names))
            people = [row.people_db for row in mine if not np.isnan(row.people_db)]
            judged, ms = (float(np.median([getattr(row, name) for row in mine])) for name in ("judged", "ms"))
            yield Row("median", method, judged, figures, float(np.median(people)) if people else np.nan, ms, ())


def _parser() -> argparse.ArgumentParser:
    parser = make_parser("features.fill", __doc__)
    parser.add_argument("--clips", nargs="+", metavar="NAME", help="real or synthetic clips (default: all)")
    parser.add_argument("--frames", type=int, default=150, help="frames per clip (default: %(default)s)")
    parser.add_argument("--methods", nargs="+", default=list(COMPARED), choices=list(METHODS))
    parser.add_argument("--sheet", action="store_true", help=f"write the worst frames to {FOLDER}")
    parser.add_argument(
        "--json", type=Path, default=WORK / "full_frame.json", help="file for the results (default: %(default)s)"
    )
    return parser


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: every bar is met; 1: not so; 2: no verdict, for want of clips or methods."""
    args, console, rows = _parser().parse_args(arguments), Console(width=160), []
    cv2.setNumThreads(1)
    for scene in scenes(args.clips, args.frames):
        rows += [measure(scene, method, args.sheet) for method in args.methods]
        done = (f"{row.method} {row.figures.psnr_db:.2f} dB" for row in rows[-len(args.methods) :])
        console.print(f"{scene.clip}: {', '.join(done)}")
    console.print(table(rows))
    demands = bars(rows) if set(COMPARED) <= set(args.methods) else []
    for bar in demands:
        console.print(f"{'met    ' if bar.passed else 'NOT MET'} {bar.text}: {bar.figure}")
    record = {
        "date": date.today().isoformat(),
        "machine": machine(),
        "frames": args.frames,
        "rows": list(map(asdict, rows)),
    }
    args.json.write_text(json.dumps(record, indent=1) + "\n")
    return int(not all(bar.passed for bar in demands)) if demands else 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
