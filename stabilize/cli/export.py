"""The command `export`: a network as an ONNX file."""

from __future__ import annotations

from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli.arguments import Json, Overwrite, Quiet
from stabilize.cli.progress import progress
from stabilize.cli.text import say_table
from stabilize.errors import UsageError, file_errors
from stabilize.nets.devices import require_package, require_torch
from stabilize.settings.deprecated import DEPRECATED_NETWORKS, deprecation_warnings
from stabilize_system.terminal import complain, say, say_json
from stabilize_system.writing import check_files, write_bytes

if TYPE_CHECKING:
    from stabilize.core import Float32
    from stabilize.nets.export import Comparison, Exportable
    from stabilize.training.shots import Shots

FLOWS = ("pwc-small", "raft-small", "raft", "pwc")
PICTURES = ("rife", "film", "sttn", "nafssr", "ovs", "fusta-small", "difrint-small")
SHOWN = ", ".join(name for name in FLOWS + PICTURES if name not in DEPRECATED_NETWORKS)
CLIP_FRAMES = 200
CALIBRATION_PX, COMPARED_PX = (192, 256), (360, 640)  # height, width
CALIBRATIONS, COMPARISONS = 12, 2
MISSING_PX = 32  # at the side of a frame that is to be filled
Net = Annotated[str, typer.Argument(metavar="NET", parser=str.lower, help=f"One of {SHOWN}.", show_default=False)]
Output = Annotated[
    Path | None,
    typer.Option("--output", "-o", metavar="FILE", help="Output file (default: NET.onnx).", show_default=False),
]
Int8 = Annotated[bool, typer.Option("--int8", help="Quantise the convolutions to int8, calibrated on --clip.")]
Clip = Annotated[
    Path | None,
    typer.Option(
        "--clip", metavar="VIDEO", help="Typical video, or a folder, for calibration and testing.", show_default=False
    ),
]


def export(
    net: Net,
    *,
    output: Output = None,
    int8: Int8 = False,
    clip: Clip = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Export a neural network to ONNX, to run it without PyTorch.

    To export a video's stabilisation to an editor, see `stabilize handover -h`.
    """
    _check(net, int8, clip)
    for warning in deprecation_warnings(net):
        complain(f"warning: {warning}")
    from stabilize.nets.weights import stored_files
    from stabilize.training.clip_loader import footage_files

    target = output or Path(f"{net}.onnx")
    if target.suffix.lower() != ".onnx":
        raise UsageError(f"{target}: the name must end in .onnx")
    with file_errors():
        check_files([*stored_files(), *footage_files([clip] if clip else [])], [target], overwrite)
    model, found = _exported(net, int8, clip, shown=not (quiet or as_json))
    with file_errors():
        write_bytes(target, model, overwrite=overwrite)
    unit = "px" if net in FLOWS else "levels of 255"
    if as_json:
        say_json({"output": target, "network": net, "int8": int8, "bytes": len(model), "unit": unit} | asdict(found))
    elif quiet:
        say(target)
    else:
        rows = {
            "size": f"{len(model) / 1e6:.2f} MB, {'int8' if int8 else 'float32'}",
            "error": f"{found.error:.2g} {unit}, against PyTorch on {clip or 'a test pattern'}",
            "time": f"{found.onnx_ms:.0f} ms at 640x360; PyTorch {found.torch_ms:.0f} ms",
        }
        say_table(str(target), rows.items())


def _check(net: str, int8: bool, clip: Path | None) -> None:
    if net not in FLOWS + PICTURES:
        raise UsageError(f"{net!r} cannot be exported; choose one of {SHOWN}")
    if int8 and clip is None:
        raise UsageError("--int8 needs real frames for calibration: give a typical video with --clip")
    require_torch("export")
    for package in ("onnx", "onnxruntime"):
        require_package(package, "export")


def _exported(net: str, int8: bool, clip: Path | None, shown: bool) -> tuple[bytes, Comparison]:
    """The file, and how it does on other frames than those of its calibration."""
    from stabilize.nets.export import compare, exportable, pattern, to_int8, to_onnx
    from stabilize.training.clip_loader import read_footage

    network = exportable(net)
    footage = read_footage([clip], network.frames, CLIP_FRAMES, max(COMPARED_PX), warn=complain) if clip else None
    with progress(shown, "steps") as step:
        report = step or (lambda *_: None)
        report("export", 0, 2 + int8)
        model = to_onnx(network)
        report("export", 1, 2 + int8)
        if footage is None:
            return model, compare(network, model, [pattern(network, COMPARED_PX)] * COMPARISONS)
        if int8:
            model = to_int8(model, _examples(network, footage.train, CALIBRATIONS, CALIBRATION_PX))
            report("export", 2, 3)
        return model, compare(network, model, _examples(network, footage.held_out, COMPARISONS, COMPARED_PX))


def _examples(network: Exportable, shots: Shots, count: int, size: tuple[int, int]) -> list[Float32]:
    """Each (1, n, c, h, w). Networks that fill take more channels than colours."""
    import numpy as np

    from stabilize.nets.fill.ovs import is_two_band
    from stabilize.nets.onnx_runtime import padded_side
    from stabilize.rendering.fill.residual_flow import build_flow_layers
    from stabilize.training.shots import draw_frames

    rng, examples, chained = np.random.default_rng(0), [], is_two_band(network.module)
    height, width = (padded_side(side, network.multiple) for side in size)
    for _ in range(count):
        frames = (draw_frames(shots, rng, network.frames, (height, width)) / 255).astype(np.float32)
        if network.channels > 3:
            seen = np.ones_like(frames[..., :1])
            seen[0, :, :MISSING_PX] = 0
            frames = build_flow_layers(np.concatenate([frames, seen], axis=3), range(1, len(frames)), chained=chained)
        examples.append(np.ascontiguousarray(frames.transpose(0, 3, 1, 2)[None], np.float32))
    return examples
