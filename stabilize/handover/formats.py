"""Which file is written for which name."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from gyro.readers import SIDE_FILES
from localfiles import check_distinct, check_target, write_bytes
from stabilize.errors import UsageError, file_errors
from stabilize.handover import mlt, otio, stmap, tables, tracking, trf, tum, vidstab
from stabilize.handover.footage import Footage
from stabilize.handover.gyroflow import gyroflow_files
from stabilize.notes import handover as handover_notes
from stabilize.video.encode.sequence_writer import stale_image_warnings
from stabilize.video.image_sequence import PLACEHOLDER, sequence_outputs


@dataclass(frozen=True, slots=True)
class Format:
    """A file of text that says where each frame goes as a whole."""

    text: Callable[[Footage], str]
    fit: Literal["transform", "corner pin"]
    """The best that it has."""
    use: str
    """For the user."""


FORMATS = {
    ".csv": Format(tables.csv_table, "corner pin", "camera path and per-frame corrections"),
    ".json": Format(tables.json_table, "corner pin", "camera path and per-frame corrections"),
    ".nk": Format(tracking.nuke_nodes, "corner pin", "Nuke: select the Read node, then File > Insert Comp Nodes"),
    ".jsx": Format(tracking.after_effects_script, "corner pin", "After Effects: File > Scripts > Run Script File"),
    ".py": Format(tracking.blender_script, "transform", "run it in Blender's text editor"),
    ".mlt": Format(
        mlt.mlt_document, "transform", "add it as a clip to a Shotcut (File > Open MLT XML As Clip) or Kdenlive project"
    ),
    ".otio": Format(otio.otio_timeline, "transform", "import it as an OpenTimelineIO timeline"),
    ".trf": Format(vidstab.corrections, "transform", f"FFmpeg: vidstabtransform=input=FILE:{trf.FILTER_OPTIONS}"),
}
LOCAL_MOTIONS = {"text": trf.motions_text, "binary": trf.motions_binary}
GYROFLOW = (".gcsv", ".gyroflow")
SUFFIXES = (*FORMATS, *stmap.ENCODERS, *GYROFLOW, ".tum")


@dataclass(frozen=True, slots=True)
class Wanted:
    """What is to be written."""

    targets: Sequence[Path]
    inputs: Sequence[Path] = ()
    """Files that are never replaced."""
    overwrite: bool = False
    inverse: bool = False
    """Whether STmaps put the shake back."""
    trf: str | None = None
    """A name in LOCAL_MOTIONS: a .trf has the motion, and not the path."""


@dataclass(frozen=True, slots=True)
class Written:
    """One of the targets."""

    target: str
    files: int
    use: str
    """For the user."""
    fit: str | None = None
    """What stands for the warp; None where nothing has to."""
    error_px: float | None = None
    """RMS distance between the two."""


def check_wanted(wanted: Wanted, video: Path) -> None:
    """Refuse before any work is done what cannot be written. Raises UsageError, OutputError."""
    suffixes = {target.suffix.lower() for target in wanted.targets}
    names = [name for target in wanted.targets for name in _first_names(target)]
    if wanted.inverse and not suffixes <= stmap.ENCODERS.keys():
        raise UsageError("--inverse is only for STmaps (.exr, .png): export the other formats in a separate command")
    if wanted.trf is not None and ".trf" not in suffixes:
        raise UsageError("--trf has no effect without a .trf output: add -o FILE.trf")
    if ".otio" in suffixes:
        otio.check_library()
        otio.check_video_name(video)
    if ".mlt" in suffixes:
        mlt.check_video_name(video)
    with file_errors():
        check_distinct(wanted.inputs, names)
    logs = {f"{video.stem}{ending}".lower() for ending in SIDE_FILES}
    for name in names:
        if name.name.lower() in logs and name.parent.resolve() == video.parent.resolve():
            other = f"{video.stem}_export{name.suffix}"
            raise UsageError(f"{name}: would be mistaken for the video's gyroscope log; use a name like {other}")
    # Which later STmaps are written, and so must not exist, is known only with the frames.
    later = {name for target in wanted.targets if _is_stmap(target) for name in _first_names(target)[1:]}
    _check((name for name in names if name not in later), wanted)


def _is_stmap(target: Path) -> bool:
    return target.suffix.lower() in stmap.ENCODERS


def whole_frame_targets(targets: Sequence[Path]) -> list[Path]:
    """The targets for programs that move whole frames, black bars included."""
    return [target for target in targets if target.suffix.lower() in (".trf", *GYROFLOW)]


def hand_over(footage: Footage, wanted: Wanted) -> list[Written]:
    """Write what `check_wanted` has passed. Raises like it, and like the stages."""
    whole_frames = whole_frame_targets(wanted.targets)
    if whole_frames and footage.geometry.bars:
        raise UsageError(
            f"{whole_frames[0]}: the video has black bars, which vid.stab and Gyroflow would move with the image; "
            "crop them first, or analyse with --active-area off"
        )
    has_frame_numbers = any(target.suffix.lower() != ".tum" for target in wanted.targets)
    if footage.info.video.variable_rate and has_frame_numbers:
        footage.notes += (handover_notes.variable_frame_rate(),)
    return [_write_target(footage, target, wanted) for target in wanted.targets]


def _first_names(target: Path) -> list[Path]:
    """The files that a target may create or replace, as far as they are known before the video is read."""
    suffix = target.suffix.lower()
    if suffix not in SUFFIXES:
        raise UsageError(f"{target}: unknown file extension; use one of {', '.join(SUFFIXES)}")
    if suffix not in stmap.ENCODERS:
        return [target.with_suffix(".gyroflow.gcsv"), target] if suffix == ".gyroflow" else [target]
    if len(PLACEHOLDER.findall(target.name)) != 1:
        raise UsageError(f"{target}: STmaps are an image sequence; use a name like stmap.%04d{suffix}")
    return sequence_outputs(target)


def _write_target(footage: Footage, target: Path, wanted: Wanted) -> Written:
    suffix, names = target.suffix.lower(), _first_names(target)
    if suffix in stmap.ENCODERS:
        return _write_stmaps(footage, target, wanted)
    if suffix in GYROFLOW:
        for name, text in zip(names, gyroflow_files(footage, names[0]), strict=False):
            _write(name, text.encode(), wanted)
        use = f"open it in Gyroflow; it needs {names[0].name}" if names[1:] else "load it in Gyroflow as motion data"
        return Written(str(target), len(names), use)
    if suffix == ".tum":
        _write(target, tum.tum_poses(footage).encode(), wanted)
        return Written(str(target), 1, "the original camera's trajectory in TUM format; its scale is arbitrary")
    if suffix == ".trf" and wanted.trf is not None:
        _write(target, LOCAL_MOTIONS[wanted.trf](vidstab.local_motions(footage)), wanted)
        return Written(str(target), 1, "FFmpeg: vidstabtransform=input=FILE, which does its own smoothing")
    form, placement = FORMATS[suffix], footage.placement
    _write(target, form.text(footage).encode(), wanted)
    error_px = placement.transform_error_px if form.fit == "transform" else placement.pin_error_px
    use = f"{form.use} of {float(mlt.project_rate(footage.rate)):.5g} fps" if suffix == ".mlt" else form.use
    return Written(str(target), 1, use, form.fit, error_px)


def _write_stmaps(footage: Footage, pattern: Path, wanted: Wanted) -> Written:
    names = stmap.stmap_names(footage, pattern)
    _check(names, wanted)
    for index, data in enumerate(stmap.stmaps(footage, pattern.suffix.lower(), wanted.inverse)):
        _write(names[index], data, wanted)
        if footage.progress:
            footage.progress("stmap", index + 1, len(names))
    footage.notes += stale_image_warnings(pattern, set(names))
    return Written(str(pattern), len(names), f"{len(names)} STmaps; read them as raw data, without colour conversion")


def _check(names: Iterable[Path], wanted: Wanted) -> None:
    with file_errors():
        for name in names:
            check_target(name, wanted.inputs, wanted.overwrite)


def _write(name: Path, data: bytes, wanted: Wanted) -> None:
    with file_errors():
        write_bytes(name, data, wanted.inputs, wanted.overwrite)
