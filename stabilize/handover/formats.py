"""Select an exporter by file extension, check the targets, and write the files."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from stabilize.core.stable_path import borrows
from stabilize.errors import UsageError, file_errors
from stabilize.files import check_distinct, check_target, write_bytes
from stabilize.files.image_names import PLACEHOLDER
from stabilize.files.images import mark_incomplete
from stabilize.gyro.locations import SIDE_FILES
from stabilize.handover import mlt, otio, stmap, tables, tracking, trf, tum, vidstab
from stabilize.handover.footage import Footage
from stabilize.handover.gyroflow import gyroflow_files
from stabilize.handover.placement import Fit
from stabilize.notes import handover as handover_notes
from stabilize.notes.messages import Message, Option
from stabilize.pipeline.rules import require_analysis
from stabilize.video.encode.sequence_writer import stale_image_warnings
from stabilize.video.image_sequence import sequence_outputs


@dataclass(frozen=True, slots=True)
class Format:
    """A text format that stores one transform or corner pin per frame."""

    text: Callable[[Footage], str]
    """Returns the contents of the file."""
    fit: Fit
    """The most accurate approximation of the warp that the format supports."""
    use: str
    """Tells the user how to open or apply the file."""


TABLE_USE = "camera path and per-frame corrections"
FORMATS = {
    ".csv": Format(tables.csv_table, "corner pin", TABLE_USE),
    ".nk": Format(tracking.nuke_nodes, "corner pin", "Nuke: select the Read node, then File > Insert Comp Nodes"),
    ".jsx": Format(tracking.after_effects_script, "corner pin", "After Effects: File > Scripts > Run Script File"),
    ".py": Format(tracking.blender_script, "transform", "run it in Blender's text editor"),
    ".mlt": Format(
        mlt.mlt_document,
        "corner pin",
        "add it as a clip to a Shotcut (File > Open MLT XML As Clip) or Kdenlive project",
    ),
    ".otio": Format(otio.otio_timeline, "transform", "import it as an OpenTimelineIO timeline"),
    ".trf": Format(vidstab.corrections, "transform", f"FFmpeg: vidstabtransform=input=FILE:{trf.FILTER_OPTIONS}"),
}
LOCAL_MOTIONS = {"text": trf.motions_text, "binary": trf.motions_binary}
NOTED_ZOOM = 1.01  # A smaller zoom that hides empty edges is not worth solving again.
GYROFLOW = (".gcsv", ".gyroflow")
SUFFIXES = (*FORMATS, ".json", *stmap.ENCODERS, *GYROFLOW, ".tum")


@dataclass(frozen=True, slots=True)
class ExportRequest:
    """The files to export, and the options for writing them."""

    targets: Sequence[Path]
    inputs: Sequence[Path] = ()
    """Files that are never replaced."""
    overwrite: bool = False
    inverse: bool = False
    """Whether STmaps restore the original motion instead of removing it."""
    trf: str | None = None
    """A key of LOCAL_MOTIONS, to write the measured motion to a .trf file; None writes the corrections."""


@dataclass(frozen=True, slots=True)
class ExportResult:
    """The outcome for one target. The field names are keys in the output of `handover --json`."""

    target: str
    files: int
    """The number of files written for the target."""
    use: str
    """Tells the user how to open or apply the file."""
    fit: str | None = None
    """How the warp was approximated, as in `Format.fit`; None if the file contains no approximation."""
    error_px: float | None = None
    """RMS distance between the approximation and the exact warp, in input pixels."""


def check_export(request: ExportRequest, video: Path) -> None:
    """Check an export of `video` before any analysis, so that a mistake costs no time and writes no file.

    Raises:
        UsageError: An extension is unknown, options or names conflict, or a required package is missing.
        OutputError: A target cannot be written, or exists and `request.overwrite` is false.
    """
    suffixes = {target.suffix.lower() for target in request.targets}
    names = [name for target in request.targets for name in _known_files(target)]
    if request.inverse and not suffixes <= stmap.ENCODERS.keys():
        raise UsageError(
            Message(
                Option("--inverse"), " is only for STmaps (.exr, .png): export the other formats in a separate command"
            )
        )
    if request.trf is not None and ".trf" not in suffixes:
        raise UsageError(Message(Option("--trf"), " has no effect without a .trf output: add -o FILE.trf"))
    if ".otio" in suffixes:
        otio.check_library()
        otio.check_video_name(video)
    if ".mlt" in suffixes:
        mlt.check_video_name(video)
    with file_errors():
        check_distinct(request.inputs, names)
    log_names = {f"{video.stem}{ending}".lower() for ending in SIDE_FILES}
    for name in names:
        if name.name.lower() in log_names and name.parent.resolve() == video.parent.resolve():
            suggestion = f"{video.stem}_export{name.suffix}"
            raise UsageError(f"{name}: would be mistaken for the video's gyroscope log; use a name like {suggestion}")
    for target in request.targets:
        # STmaps after the first are checked when the number of frames is known.
        files = _known_files(target)
        _check_writable(files[:1] if target.suffix.lower() in stmap.ENCODERS else files, request)


def whole_frame_targets(targets: Sequence[Path]) -> list[Path]:
    """Return the targets for programs that move whole frames, black bars included."""
    return [target for target in targets if target.suffix.lower() in (".trf", *GYROFLOW)]


def export_files(footage: Footage, request: ExportRequest) -> list[ExportResult]:
    """Write the requested files, running the analysis and the solver if they are needed.

    Args:
        footage: The video. Warnings are added to its `notes`.
        request: A request that has passed `check_export`.

    Returns:
        One result per target, in the order of the request.

    Raises:
        UsageError: A format cannot represent this video or path.
        OutputError: A file cannot be written.
        StabilizeError: The analysis or the solver fails.
    """
    for target in request.targets:
        if target.suffix.lower() == ".tum" or (target.suffix.lower() == ".trf" and request.trf is not None):
            require_analysis(footage.config, f"there is no measured motion for {target.name}")
    # Inverse STmaps only read the stabilised video, whichever frames its pixels came from.
    if footage.saved_path is not None and borrows(footage.saved_path) and not request.inverse:
        raise UsageError(
            Message(
                "the saved path borrows strips from neighbouring frames, which an editor cannot do: solve it again "
                "with ",
                Option("--max-borrow", 0),
                ", or give ",
                Option("--motion"),
                " instead of ",
                Option("--path"),
            )
        )
    whole_frames = whole_frame_targets(request.targets)
    if whole_frames and footage.geometry.bars:
        raise UsageError(
            Message(
                f"{whole_frames[0]}: the video has black bars, which vid.stab and Gyroflow would move with the image; "
                "crop them first, or analyse with ",
                Option("--active-area", "off"),
            )
        )
    has_frame_numbers = any(target.suffix.lower() != ".tum" for target in request.targets)
    if footage.info.video.variable_rate and has_frame_numbers:
        footage.notes += (handover_notes.variable_frame_rate(),)
    return [_write_target(footage, target, request) for target in request.targets]


def _known_files(target: Path) -> list[Path]:
    """Return the files that a target may create or replace, as far as they are known before the video is read."""
    suffix = target.suffix.lower()
    if suffix not in SUFFIXES:
        raise UsageError(f"{target}: unknown file extension; use one of {', '.join(SUFFIXES)}")
    if suffix not in stmap.ENCODERS:
        return [target.with_suffix(".gyroflow.gcsv"), target] if suffix == ".gyroflow" else [target]
    if len(PLACEHOLDER.findall(target.name)) != 1:
        raise UsageError(f"{target}: STmaps are an image sequence; use a name like stmap.%04d{suffix}")
    return sequence_outputs(target)


def _write_target(footage: Footage, target: Path, request: ExportRequest) -> ExportResult:
    suffix, names = target.suffix.lower(), _known_files(target)
    if suffix in stmap.ENCODERS:
        return _write_stmaps(footage, target, request)
    if suffix in GYROFLOW:
        for name, text in zip(names, gyroflow_files(footage, names[0]), strict=False):
            _write(name, text.encode(), request)
        use = f"open it in Gyroflow; it needs {names[0].name}" if names[1:] else "load it in Gyroflow as motion data"
        return ExportResult(str(target), len(names), use)
    if suffix == ".tum":
        _write(target, tum.tum_poses(footage).encode(), request)
        return ExportResult(str(target), 1, "the original camera's trajectory in TUM format; its scale is arbitrary")
    if suffix == ".trf" and request.trf is not None:
        _write(target, LOCAL_MOTIONS[request.trf](vidstab.local_motions(footage)), request)
        return ExportResult(str(target), 1, "FFmpeg: vidstabtransform=input=FILE, which does its own smoothing")
    json_format = Format(partial(tables.json_table, folder=target.parent), "corner pin", TABLE_USE)
    text_format = json_format if suffix == ".json" else FORMATS[suffix]
    fit, use = text_format.fit, text_format.use
    placement = footage.fit_placement(fit)
    _write(target, text_format.text(footage).encode(), request)
    if placement.added_zoom[fit] >= NOTED_ZOOM:
        is_filled = footage.solve(fit).border != "crop"
        footage.notes += (handover_notes.zoomed_to_fit(target.name, placement.added_zoom[fit], is_filled=is_filled),)
    if suffix == ".mlt":
        use += f" of {float(mlt.project_rate(footage.rate)):.5g} fps"
        use += "; without the frei0r plug-ins, melt renders it unstabilised" if mlt.needs_corner_pin(placement) else ""
    return ExportResult(str(target), 1, use, fit, placement.error_px[fit])


def _write_stmaps(footage: Footage, pattern: Path, request: ExportRequest) -> ExportResult:
    names = stmap.stmap_names(footage, pattern)
    _check_writable(names, request)
    written: set[Path] = set()
    with file_errors(), mark_incomplete(pattern, written):
        for index, data in enumerate(stmap.stmaps(footage, pattern.suffix.lower(), request.inverse)):
            _write(names[index], data, request)
            written.add(names[index])
            if footage.progress:
                footage.progress("stmap", index + 1, len(names))
    footage.notes += stale_image_warnings(pattern, written, request.inputs)
    return ExportResult(
        str(pattern), len(names), f"{len(names)} STmaps; read them as raw data, without colour conversion"
    )


def _check_writable(names: Iterable[Path], request: ExportRequest) -> None:
    with file_errors():
        for name in names:
            check_target(name, request.inputs, request.overwrite)


def _write(name: Path, data: bytes, request: ExportRequest) -> None:
    with file_errors():
        write_bytes(name, data, request.inputs, request.overwrite)
