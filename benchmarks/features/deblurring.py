"""Measure the effect of `--deblur`.

The first table has ground truth: some frames of a clip are blurred along the camera motion (`shake_blur.py`), the clip
is stabilised, and the sharp original is rendered with the same path. Cells give the result without and with `--deblur`:

- PSNR, SSIM: luma of the blurred frames against the ground truth
- gradient: gradient energy as a ratio to that of the ground truth
- worse: pixels per 10,000 whose error grows by more than 12 grey levels
- changed: sharp frames that `--deblur` changes
- ms: CPU time per frame, including decoding

The second table uses the unmodified clips. Its variation is the RMS change in log gradient energy between frames.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from time import process_time

import cv2
import numpy as np
from rich.console import Console
from rich.table import Table

from stabilize import Config
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.restore.deblur import with_deblurring

from ..arguments import make_parser
from ..peers import CLIPS, WORK, machine
from ..quality.paths import solved
from . import crossing
from .borders import composed
from .held_out import Scene, Truth, UInt8, judge
from .shake_blur import blur_some, blurred_frames

FOLDER = WORK / "deblur"
EDGE_PX = 8  # of the picture that is not judged
WORSE_LEVELS = 12
Outputs = list[UInt8]  # the luma of all frames


@dataclass(frozen=True, slots=True)
class Rendered:
    """A clip under one path, without and with `--deblur`."""

    scene: Scene
    plain: Outputs
    sharp: Outputs
    ms: tuple[float, float]
    """Processor time per frame."""

    @property
    def changed(self) -> list[int]:
        """Frames that differ."""
        return [k for k, (a, b) in enumerate(zip(self.plain, self.sharp, strict=True)) if not np.array_equal(a, b)]


def render(file: Path, name: str) -> Rendered:
    """Analyse, solve and compose."""
    path = solved(file, Config())
    scene, composer = Scene(name, file, path, [], []), COMPOSERS[path.border]
    start = process_time()
    plain = list(composed(scene, composer))
    middle = process_time()
    sharp = list(composed(scene, with_deblurring(composer, len(path.timeline))))
    spent = middle - start, process_time() - middle
    return Rendered(scene, plain, sharp, (1000 * spent[0] / len(plain), 1000 * spent[1] / len(plain)))


def against_truth(source: Path, frames: int, sheet: bool) -> list[str]:
    """A row of the first table."""
    original, file = blur_some(source, frames)
    done = render(file, source.stem)
    true = list(composed(Scene(source.stem, original, done.scene.path, [], []), COMPOSERS[done.scene.path.border]))
    blurred = list(blurred_frames(len(true)))
    if sheet:
        _write_sheet(source.stem, blurred, done.plain, done.sharp, true)
    inner = np.zeros(true[0].shape, bool)
    inner[EDGE_PX:-EDGE_PX, EDGE_PX:-EDGE_PX] = True
    truth = [Truth(true[k], inner, inner) for k in blurred]
    a, b = (judge([frames[k] for k in blurred], truth) for frames in (done.plain, done.sharp))
    worse = 1e4 * np.mean([_worse(done.plain[k], done.sharp[k], true[k])[inner].mean() for k in blurred])
    others = len(set(done.changed) - set(blurred))
    return [
        source.stem,
        f"{a.psnr_db:.1f} -> {b.psnr_db:.1f}",
        f"{a.ssim:.2f} -> {b.ssim:.2f}",
        f"{a.gradient:.2f} -> {b.gradient:.2f}",
        f"{worse:.0f}",
        f"{others} of {len(true) - len(blurred)}",
        "{:.0f} -> {:.0f}".format(*done.ms),
    ]


def _worse(plain: UInt8, sharp: UInt8, true: UInt8) -> np.ndarray:
    """Pixels (rows, cols) whose surroundings of 3 x 3 pixels are further from the truth than they were."""
    off = [cv2.blur(cv2.absdiff(out, true).astype(np.float32), (3, 3)) for out in (plain, sharp)]
    return np.asarray(off[1] - off[0] > WORSE_LEVELS)


def as_filmed(source: Path, sheet: bool) -> list[str]:
    """A row of the second table."""
    done = render(source, source.stem)
    if sheet:
        _write_sheet(f"{source.stem}-filmed", done.changed, done.plain, done.sharp)
    variation = [_variation(outputs) for outputs in (done.plain, done.sharp)]
    return [
        source.stem,
        "{:.3f} -> {:.3f}".format(*variation),
        f"{len(done.changed)} of {len(done.plain)}",
        "{:.0f} -> {:.0f}".format(*done.ms),
    ]


def _variation(outputs: Outputs) -> float:
    """RMS change of the log gradient energy from frame to frame."""
    energies = [
        sum(float(np.square(np.diff(luma.astype(np.float32), axis=axis)).mean()) for axis in (0, 1)) for luma in outputs
    ]
    return float(np.sqrt(np.mean(np.diff(np.log(energies)) ** 2)))


def _write_sheet(name: str, frames: Sequence[int], *outputs: Outputs) -> None:
    """Four frames at the most, one in a row: without, with, and the truth where that is known."""
    rows = [np.hstack([one[k] for one in outputs]) for k in frames[:: max(1, -(-len(frames) // 4))]]
    if rows:
        cv2.imwrite(str(FOLDER / f"{name}.png"), np.vstack(rows))


def _table(title: str, columns: Sequence[str], rows: Sequence[Sequence[str]]) -> Table:
    """Also writes the rows to `work/deblur`."""
    figures = [dict(zip(columns, row, strict=True)) for row in rows]
    (FOLDER / f"{columns[1]}.json").write_text(json.dumps(figures, indent=1) + "\n")
    table = Table(title=title, box=None, pad_edge=False)
    for column in columns:
        table.add_column(column, justify="left" if column == "clip" else "right")
    for row in rows:
        table.add_row(*row)
    return table


def main(arguments: Sequence[str]) -> int:
    """Exit code 2: nothing to measure."""
    parser = make_parser("features.deblurring", __doc__)
    parser.add_argument("--clips", nargs="+", help="real or synthetic clips (default: all)")
    parser.add_argument("--frames", type=int, default=80, help="frames per clip (default: %(default)s)")
    parser.add_argument("--sheet", action="store_true", help="write images to work/deblur")
    parser.add_argument("--only", choices=("truth", "filmed"), help="only the blurred or the unmodified clips")
    args = parser.parse_args(arguments)
    cv2.setNumThreads(1)
    console, shared = Console(width=150), sorted(CLIPS.glob("*"))
    filmed = [clip for clip in shared if not args.clips or clip.stem in args.clips]
    made = [crossing.write(spec) for name, spec in crossing.CLIPS.items() if not args.clips or name in args.clips]
    if not filmed and not made:
        console.print(f"no clips in {CLIPS}: nothing to measure")
        return 2
    FOLDER.mkdir(parents=True, exist_ok=True)
    console.print(f"{date.today()}, {machine()}")
    if args.only != "filmed":
        columns = ("clip", "PSNR", "SSIM", "gradient", "worse", "changed", "ms")
        rows = [against_truth(clip, args.frames, args.sheet) for clip in (*filmed, *made)]
        console.print(_table("blurred frames against the ground truth", columns, rows))
    if args.only != "truth":
        rows = [as_filmed(clip, args.sheet) for clip in filmed]
        console.print(_table("unmodified clips", ("clip", "variation", "changed", "ms"), rows))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
