"""The command `export`: a network as an ONNX file."""

import re
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from stabilize.cli.arguments import Json, Overwrite, Quiet
from stabilize.cli.text import say_table
from stabilize.errors import UsageError, file_errors
from stabilize.files.writing import check_files, write_bytes
from stabilize.nets.devices import require_package, require_torch
from stabilize.settings.deprecated import DEPRECATED_NETWORKS, deprecation_warnings
from stabilize.settings.values import CHECKPOINT_SUFFIXES
from stabilize.terminal.printing import complain, print_note, say, say_json
from stabilize.terminal.progress import progress

if TYPE_CHECKING:
    from stabilize.core import Float32
    from stabilize.nets.export import Comparison, Exportable
    from stabilize.nets.path.dvs import Dvs, NarrowDvs
    from stabilize.training.shots import Shots

FLOWS = ("pwc-small", "raft-small", "raft", "pwc")
PICTURES = ("rife", "film", "sttn", "nafssr", "ovs", "fusta-small", "difrint-small")
EXPORTABLE = (*FLOWS, *PICTURES, "dvs")
POLICY = "online"  # the online solver's, which has no checkpoints
SHOWN = ", ".join(name for name in (*EXPORTABLE, POLICY) if name not in DEPRECATED_NETWORKS)
OPSET_MIN, OPSET_MAX = 13, 20  # the first with per-channel quantisation; the last that PyTorch's tracer writes
SLOW_INT8_NOTE = (
    "on this CPU, the int8 model is slower than PyTorch in float32. Only convolutions are quantised, and the "
    "conversions around them take time. Measure it on the target device, or export without --int8."
)
CLIP_FRAMES = 200
CALIBRATION_PX, COMPARED_PX = (192, 256), (360, 640)  # height, width
CALIBRATIONS, COMPARISONS = 12, 2
MISSING_PX = 32  # at the side of a frame that is to be filled


def _parse_net(text: str) -> str:
    """Accept the name of a network in any letter case, and leave the path of a checkpoint unchanged."""
    return text if text.lower().endswith(CHECKPOINT_SUFFIXES) else text.lower()


Net = Annotated[
    str,
    typer.Argument(metavar="NET", parser=_parse_net, help=f"A checkpoint FILE.pth, or one of {SHOWN}."),
]
Output = Annotated[
    Path | None,
    typer.Option("--output", "-o", metavar="FILE", help="Output file (default: NET.onnx)."),
]
Int8 = Annotated[bool, typer.Option("--int8", help="Quantise the convolutions to int8, calibrated on --clip.")]
Clip = Annotated[
    Path | None,
    typer.Option("--clip", metavar="VIDEO", help="Typical video, or a folder, for calibration and testing."),
]
Size = Annotated[
    str | None,
    typer.Option("--size", metavar="WxH", help="Write a static graph for this frame size (default: any)."),
]
Opset = Annotated[
    int, typer.Option("--opset", metavar="N", min=OPSET_MIN, max=OPSET_MAX, help="Version of the ONNX operator set.")
]


@dataclass(frozen=True, slots=True)
class _Result:
    """An exported model, and how it compares with PyTorch."""

    model: bytes
    comparison: Comparison
    unit: str
    """Unit of the comparison's error."""
    timed: str = "per step"
    """What the comparison's times refer to."""
    static_size: tuple[int, int] | None = None
    """Width and height of the frames of a static graph, in px."""
    reference: str = "PyTorch"
    """What ran the network for the comparison."""


def export(
    net: Net,
    *,
    output: Output = None,
    size: Size = None,
    opset: Opset = OPSET_MAX,
    int8: Int8 = False,
    clip: Clip = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Export a neural network to ONNX, to run it without PyTorch.

    To export a video's stabilisation to an editor, see `stabilize handover -h`.
    """
    size_px = None if size is None else _parse_size(size)
    file = Path(net) if net.lower().endswith(CHECKPOINT_SUFFIXES) else None
    if file is None and net not in (*EXPORTABLE, POLICY):
        raise UsageError(f"{net!r} cannot be exported; choose one of {SHOWN}, or give a checkpoint FILE.pth")
    if int8 and clip is None and net not in ("dvs", POLICY):
        raise UsageError("--int8 needs real frames for calibration: give a typical video with --clip")
    require_torch("export")
    for package in ("onnx", "onnxruntime"):
        require_package(package, "export")
    for warning in deprecation_warnings(net):
        print_note(warning, "warning")
    from stabilize.nets.weights import stored_files
    from stabilize.training.clip_loader import footage_files

    target = output or Path(f"{file.stem if file else net}.onnx")
    if target.suffix.lower() != ".onnx":
        raise UsageError(f"{target}: the name must end in .onnx")
    with file_errors():
        check_files([file, *stored_files(), *footage_files([clip] if clip else [])], [target], overwrite)
    from stabilize.nets.export import exportable

    net, network = _load_network(net, file)
    if net not in ("dvs", POLICY):
        shown = not (quiet or as_json)
        result = _export_frames(exportable(net, network), size_px, opset, int8=int8, clip=clip, shown=shown)
    elif size or int8 or clip:
        raise UsageError(f"{net} takes no frames and is always a static float32 graph: omit --size, --int8 and --clip")
    else:
        result = _export_step(network, opset)
    with file_errors():
        write_bytes(target, result.model, overwrite=overwrite)
    if int8 and result.comparison.onnx_ms > result.comparison.torch_ms and not (quiet or as_json):
        print_note(SLOW_INT8_NOTE)
    if as_json:
        facts = {"output": target, "network": net, "int8": int8, "bytes": len(result.model), "unit": result.unit}
        say_json({**facts, "opset": opset, "size": result.static_size, **asdict(result.comparison)})
    elif quiet:
        say(target)
    else:
        say_table(str(target), _summary(result, opset, int8, clip).items())


def _load_network(net: str, file: Path | None) -> tuple[str, Any]:
    """Return the name and the network of a checkpoint or an installed one. The policy needs no loading, and is None."""
    from stabilize.nets.network_file import load_network_file
    from stabilize.nets.validation import installed_network

    if file:
        return load_network_file(file, EXPORTABLE)
    return net, None if net == POLICY else installed_network(net)


def _export_step(dvs: Dvs | NarrowDvs | None, opset: int) -> _Result:
    """Export one step of the DVS network, or else of the online solver's policy."""
    from stabilize.nets.export_dvs import dvs_to_onnx
    from stabilize.training.export_policy import policy_to_onnx

    return _Result(*policy_to_onnx(opset), reference="NumPy") if dvs is None else _Result(*dvs_to_onnx(dvs, opset))


def _summary(result: _Result, opset: int, int8: bool, clip: Path | None) -> dict[str, str]:
    found = result.comparison
    rows = {
        "size": f"{len(result.model) / 1e6:.2f} MB, {'int8' if int8 else 'float32'}, opset {opset}",
        "error": f"{found.error:.2g} {result.unit}, against {result.reference} on {clip or 'a test pattern'}",
        "time": f"{found.onnx_ms:.2f} ms {result.timed}; {result.reference} {found.torch_ms:.2f} ms",
    }
    if result.static_size:
        width, height = result.static_size
        rows["input"] = f"fixed at {width}x{height}; pad smaller frames at the right and bottom"
    return rows


def _parse_size(text: str) -> tuple[int, int]:
    """Return the height and width in a text such as 640x360."""
    from stabilize.nets.onnx_runtime import STATIC_SIDE_MAX_PX

    match = re.fullmatch(r"(\d{1,9})x(\d{1,9})", text.lower())
    if not match or not all(0 < int(side) <= STATIC_SIDE_MAX_PX for side in match.groups()):
        raise UsageError(f"--size {text}: give WIDTHxHEIGHT, such as 640x360, with sides of 1 to {STATIC_SIDE_MAX_PX}")
    return int(match[2]), int(match[1])


def _export_frames(
    network: Exportable, size: tuple[int, int] | None, opset: int, *, int8: bool, clip: Path | None, shown: bool
) -> _Result:
    """Export a flow or image network, and test it on other frames than those of its calibration."""
    from stabilize.nets.export import compare, pattern, to_int8, to_onnx
    from stabilize.training.clip_loader import read_footage

    compared_px = size or COMPARED_PX
    footage = read_footage([clip], network.frames, CLIP_FRAMES, max(COMPARED_PX), warn=complain) if clip else None
    with progress(shown, "steps") as step:
        report = step or (lambda *_: None)
        report("export", 0, 2 + int8)
        model = to_onnx(network, size, opset)
        report("export", 1, 2 + int8)
        if footage is None:
            examples = [pattern(network, compared_px)] * COMPARISONS
        else:
            examples = _examples(network, footage.held_out, COMPARISONS, compared_px)
            if int8:
                model = to_int8(model, _examples(network, footage.train, CALIBRATIONS, size or CALIBRATION_PX))
                report("export", 2, 3)
        comparison = compare(network, model, examples)
    height, width = examples[0].shape[3:]
    unit = "px" if network.output == "flow" else "levels of 255"
    return _Result(model, comparison, unit, f"at {width}x{height}", (width, height) if size else None)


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
