"""Generate the examples of the layer classifier in chunks, which an interrupted run does not repeat."""

import sys
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path

import numpy as np

from benchmarks.peers import unfinished
from benchmarks.quality.corpus.clips import cut_of
from pretraining.layers.examples import Example, label_shot
from pretraining.layers.series import SERIES
from pretraining.layers.shots import RECORDED_SHOTS, generate_shot, recorded_shot
from stabilize.runtime.parallel import prepare_process

CHUNKS = 100
RECORDED = "recorded"  # stands beside the names of the SERIES


def build_examples(folder: Path) -> list[Example]:
    """Write the chunks that a folder lacks, and return the examples of all."""
    folder.mkdir(parents=True, exist_ok=True)
    chunks = [folder / f"{name}-{chunk}.npz" for name in (*SERIES, RECORDED) for chunk in range(CHUNKS)]
    missing = [file for file in chunks if not file.exists()]
    if missing:
        with ProcessPoolExecutor(None, get_context("spawn"), prepare_process) as pool:
            list(pool.map(cut_of, {clip for clip, _ in RECORDED_SHOTS}))  # so that no two workers write the same cut
            for done, _ in enumerate(pool.map(write_chunk, missing), start=len(chunks) - len(missing) + 1):
                print(f"{done} of {len(chunks)} chunks", end="\r", file=sys.stderr)
    return [example for file in chunks for example in read_chunk(file)]


def write_chunk(file: Path) -> None:
    """Write the examples of some shots. The file's name gives their series, and which of its CHUNKS they are."""
    name, _, chunk = file.stem.rpartition("-")
    count = len(RECORDED_SHOTS) if name == RECORDED else SERIES[name].count
    examples = []
    for number in range(count * int(chunk) // CHUNKS, count * (int(chunk) + 1) // CHUNKS):
        shot = recorded_shot(*RECORDED_SHOTS[number]) if name == RECORDED else generate_shot(name, number)
        examples += label_shot(shot, np.random.default_rng(number))
    with unfinished(file) as partial:
        np.savez(partial, *zip(*examples, strict=True))


def read_chunk(file: Path) -> list[Example]:
    """Return the examples that `write_chunk` has stored."""
    with np.load(file) as columns:
        return [Example(*row) for row in zip(*columns.values(), strict=True)]
