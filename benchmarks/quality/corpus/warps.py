"""Write the warp fields of some clips. Its argument is a job of `measuring.py`, as JSON.

This script runs on any version since 0.5, so it imports nothing of the benchmarks but `withholding.py`.
"""

import argparse
import hashlib
import json
import time
import warnings
from ast import literal_eval
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

import stabilize
from stabilize.core import Motion
from stabilize.path.whole_frame import ActiveAreaWarning
from stabilize.pipeline.source import select_video
from stabilize.storage.motion_file import load_motion, save_motion

from .withholding import Withholding

ANALYSIS_SOURCES = ("core", "geometry", "kernels", "motion", "video/decode", "pipeline/stages/motion.py")


def with_value(parameters: Any, dotted_name: str, value: object) -> Any:
    """Return a copy of nested dataclasses in which one field is replaced."""
    name, _, rest = dotted_name.partition(".")
    return replace(parameters, **{name: with_value(getattr(parameters, name), rest, value) if rest else value})


def configure(
    preset: Any, settings: Sequence[str], literals: Mapping[str, str]
) -> tuple[stabilize.Config, stabilize.Parameters]:
    """Return the settings and the parameters that the fields of a `measuring.Version` describe."""
    parameters = stabilize.Parameters()
    for name, text in literals.items():
        parameters = with_value(parameters, name, literal_eval(text))
    return stabilize.with_options(preset=preset, set=list(settings)), parameters


def analysis_key(config: stabilize.Config, parameters: stabilize.Parameters) -> str:
    """Return a digest of the code and the settings on which the motion depends."""
    package = Path(stabilize.__file__).parent
    digest = hashlib.sha256(repr((config.decode, config.motion, parameters.motion)).encode())
    for file in sorted(package.rglob("*")):
        is_source = file.suffix in {".py", ".c", ".h", ".json", ".npz"}
        if is_source and file.relative_to(package).as_posix().startswith(ANALYSIS_SOURCES):
            digest.update(file.read_bytes())
    return digest.hexdigest()[:12]


def cached_motion(
    clip: Path, withholding: Withholding | None, key: str, config: stabilize.Config, parameters: stabilize.Parameters
) -> Motion:
    """Analyse a clip, unless the result for this key and these withheld points is stored beside it."""
    if withholding:
        code = Path(__file__).with_name("withholding.py").read_bytes()
        key += f"-{hashlib.sha256(code + withholding.tracks.tobytes()).hexdigest()[:8]}"
    file = clip.with_suffix(f".{key}.npz")
    if not file.exists():
        analyse = withholding.analyse if withholding else partial(stabilize.analyse, clip)
        save_motion(analyse(stabilize.Config(decode=config.decode, motion=config.motion), parameters=parameters), file)
    return load_motion(file)[0]


def warp_fields(path: Any) -> tuple[np.ndarray, tuple[int, int]]:
    """Return a path's backward maps (n, rows, cols, 2) into the whole input frame, and the size of its output."""
    with warnings.catch_warnings(action="ignore", category=ActiveAreaWarning):
        fields = np.array([path.field(index, t_s).source_px for index, t_s in enumerate(path.timeline.time_s)])
    geometry = path.geometry
    size = geometry.width + 2 * path.margin[0], geometry.height + 2 * path.margin[1]
    return fields + np.array(geometry.bars.sides[:2], np.float32), size


def main(job: dict[str, Any]) -> None:
    """Solve each clip, write its result into the job's folder, and print the name of that file."""
    config, parameters = configure(job["preset"], job["settings"], job["parameters"])
    key = analysis_key(config, parameters)
    for clip, withheld in zip(map(Path, job["clips"]), job["withheld"], strict=True):
        withholding = Withholding(clip, np.load(withheld)) if withheld else None
        motion = cached_motion(clip, withholding, key, config, parameters)
        start_s = time.process_time()
        if withholding:
            path = withholding.solve(motion, config, parameters=parameters)
        else:
            video = select_video(clip, config) if config.fuse.quality == "high" else None
            path = stabilize.solve(motion, config, video=video, parameters=parameters)
        cpu_s = time.process_time() - start_s
        (source_px, size), file = warp_fields(path), Path(job["folder"], f"{clip.stem}.npz")
        np.savez(file, source_px=source_px, size=size, cpu_s=cpu_s)
        print(file, flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m benchmarks.quality.corpus.warps", description=__doc__)
    parser.add_argument("job", type=json.loads)
    main(parser.parse_args().job)
