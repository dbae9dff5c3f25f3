"""Synthetic clips in which people cross the edge of the frame, with their ground-truth masks."""

from __future__ import annotations

import hashlib
from dataclasses import replace
from itertools import islice
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from samples import MOTIONS, ClipSpec, MovingCard, generate, write_clip

from ..peers import ROOT, WORK, unfinished

Bool = NDArray[np.bool_]
DIFFERENCE = 12  # gray levels in any channel, from where a pixel shows a person and not the scene behind
PASSERS = tuple(
    MovingCard(centre_m=(side * start_m, 0.75, depth_m), velocity_m_s=(-side * speed_m_s, 0, 0))
    for side, start_m, depth_m, speed_m_s in (
        *((1, 2.4, 5.0, 0.5), (-1, 3.4, 5.5, 0.9), (1, 4.6, 6.5, 1.2)),
        *((-1, 1.9, 4.5, -0.3), (1, 1.6, 4.0, -0.25), (-1, 6.0, 7.0, 1.4)),
    )
)
CLIPS = {
    f"passers-{name}": ClipSpec(
        f"passers-{name}", duration_s=3, world=world, motion=MOTIONS[name], objects=PASSERS, seed=seed
    )
    for name, world, seed in (("jello", "plaza", 21), ("walk", "street", 22), ("strong", "street", 23))
}


def write(spec: ClipSpec) -> Path:
    """The encoded clip in `work/full_frame`, generated once for this code."""
    target = _store(spec, ".mp4")
    if not target.exists():
        with unfinished(target) as part:
            write_clip(spec, part, files=False)
    return target


def people(spec: ClipSpec, frames: int) -> list[Bool]:
    """Where the first frames (rows, cols) show people: where the same clip without them looks different."""
    store = _store(spec, f"-{frames}.npz")
    if not store.exists():
        clips = generate(spec), generate(replace(spec, objects=()))
        pairs = islice(zip(*clips, strict=True), frames)
        shown = [np.abs(a.astype(np.int16) - b).max(axis=2) > DIFFERENCE for (_, a), (_, b) in pairs]
        with unfinished(store) as part:
            np.savez_compressed(part, shown=np.array(shown))
    with np.load(store) as arrays:
        return list(arrays["shown"])


def _store(spec: ClipSpec, ending: str) -> Path:
    files = [Path(__file__), *sorted((ROOT / "samples").glob("*.py"))]
    code = hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()[:12]
    folder = WORK / "full_frame" / code
    folder.mkdir(parents=True, exist_ok=True)
    return folder / f"{spec.name}{ending}"
