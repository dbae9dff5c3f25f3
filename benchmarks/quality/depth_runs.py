"""Run `stabilize run` on the start of a real clip or on a generated one, and keep its output and warp fields."""

from __future__ import annotations

import io
from collections.abc import Sequence
from contextlib import redirect_stderr
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from time import process_time
from unittest.mock import patch

import av
import numpy as np

from samples import ClipSpec, sample_log, write_clip, write_log
from stabilize.cli.boundary import run
from stabilize.pipeline.clip import Clip

from .. import judge
from ..peers import Encoder, PeerError, fingerprint, run_arguments, unfinished
from ..scenes import clip_file
from .depth_truth import GENERATED, clip_spec
from .depth_warps import Warps

HARD = ("citywalk", "corridor", "dog", "snowboard", "rover", "rotated180")
FRAMES = 100  # of a real clip
ENCODER = Encoder("ultrafast", 0)  # lossless: compression would add its own noise to the tracks


@dataclass(frozen=True, slots=True)
class Run:
    """The result of one run."""

    source: Path
    source_size: tuple[int, int]
    """(width, height) after the display rotation."""
    output: Path
    warps: Warps
    processor_s: float

    def input_frames(self) -> list[judge.Gray]:
        """Decode the part of the input that was stabilised."""
        return list(islice(judge.frames(self.source), len(self.warps.source_px)))


def generated_file(spec: ClipSpec, folder: Path) -> Path:
    """Return the video of a generated clip, which is rendered into `folder` if it is not there."""
    video = folder / f"{spec.name}.mp4"
    if not video.exists():
        log_file(spec.name, folder).parent.mkdir(parents=True, exist_ok=True)
        write_log(sample_log(spec), log_file(spec.name, folder))
        with unfinished(video) as part:
            write_clip(spec, part, preset="veryfast", files=False)
    return video


def log_file(name: str, folder: Path) -> Path:
    """Return the gyro log of a generated clip. Beside the video, every run would use it."""
    return folder / "logs" / f"{name}.csv"


def stabilise(clip: str | ClipSpec, options: Sequence[str], folder: Path, reuse: bool) -> Run:
    """Stabilise a clip; with `reuse`, an earlier result for the same options is taken. Raises PeerError."""
    clip = clip_spec(clip) if isinstance(clip, str) and clip in GENERATED else clip
    source = clip_file(clip) if isinstance(clip, str) else generated_file(clip, folder)
    options = ["--no-cache", *(_trim(source) if isinstance(clip, str) else []), *options]
    output = folder / "runs" / f"{source.stem}-{fingerprint(source, options)}.mp4"
    store = output.with_suffix(".npz")
    if not (reuse and store.exists()):
        output.parent.mkdir(parents=True, exist_ok=True)
        for stale in output.parent.glob(f"{output.stem}.*"):
            stale.unlink()
        _run(source, output, options, store)
    with np.load(store) as data:
        warps = Warps(data["source_px"].astype(np.float64), tuple(data["size"].tolist()))
        return Run(source, tuple(data["source_size"].tolist()), output, warps, float(data["processor_s"]))


def _trim(source: Path) -> list[str]:
    """Return the options that end a run after `FRAMES` frames."""
    with av.open(str(source)) as container:
        times_s = sorted(frame.time for frame in islice(container.decode(video=0), FRAMES + 1))
    return ["--end", f"{(times_s[-2] + times_s[-1]) / 2 - times_s[0]:.4f}"] if len(times_s) > FRAMES else []


def _run(source: Path, output: Path, options: Sequence[str], store: Path) -> None:
    """The command line cannot save the path of a run, so it is taken from the call that renders it."""
    start_s = process_time()
    with (
        patch.object(Clip, "render", autospec=True, side_effect=Clip.render) as render,
        redirect_stderr(io.StringIO()) as messages,
    ):
        code = run(run_arguments(source, output, ENCODER, options))
    if code:
        raise PeerError(f"stabilize run ended with {code} for {source.name}: {messages.getvalue()}")
    processor_s, path = process_time() - start_s, render.call_args.args[1]
    warps, geometry = Warps.from_path(path), path.geometry
    source_size = (geometry.height, geometry.width) if geometry.lies_on_its_side else (geometry.width, geometry.height)
    with unfinished(store) as part:
        fields = warps.source_px.astype(np.float32)
        np.savez(part, source_px=fields, size=warps.size, source_size=source_size, processor_s=processor_s)
