"""Save and load paths, with all that rendering and reports need, so that nothing is solved or synchronised again."""

import hashlib
import json
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, replace
from itertools import pairwise
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from stabilize.core import MESH_NODES_MAX, CameraPath, FrameGeometry, StablePath, Timeline
from stabilize.core.checks import require
from stabilize.core.source import Fingerprint
from stabilize.files.reading import PathLike
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import BANDS, CameraRotation
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.notes.note import Note, NoteRecord, as_notes
from stabilize.path.coverage import RAYS, TRUST_LEVELS, Coverage
from stabilize.path.measure import SolvedPath, window_cropping_ratio
from stabilize.path.mesh import MeshPath
from stabilize.path.rotation.path import RotationPath
from stabilize.path.rotation.sphere_path import SpherePath
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.evidence import Evidence, zoom_range
from stabilize.reporting.tracking import Tracking
from stabilize.runtime import spool
from stabilize.storage.archive import Archive, FileKind, Shape, read_archive, write_archive
from stabilize.storage.motion_file import read_video_header, video_header

NOTES_BYTES_MAX, NOTE_CHARACTERS_MAX, NOTE_RANGES_MAX = 1 << 15, 1000, 100  # so that they fit into the header
type Arrays = dict[str, NDArray[Any]]
type Shots = tuple[slice, ...]


def _schema_6(archive: Archive) -> None:
    """Migrate from schema 5, whose notes were strings, and which left it to the summary to doubt the shake."""
    header = archive.header
    header["notes"] = [note.record() for note in as_notes(msgspec.convert(header["notes"], list[str]))]
    evidence, timeline = msgspec.convert(header["evidence"], Evidence), read_video_header(archive)[0]
    pairs = len(timeline) - 1
    untracked = min(evidence.unmeasured / max(pairs, 1), 1 - (evidence.gyro_fraction or 0))
    tracking = Tracking(np.ones(pairs, bool), untracked, evidence.support)
    shots = _read_shots(archive, len(timeline))
    header["evidence"]["shake_unknown"] = tracking.unmeasurable(shots, shots, timeline.interval_s)


def _schema_9(archive: Archive) -> None:
    """Migrate from schema 8, in which a crop never borrowed from neighbouring frames."""
    if isinstance(facts := archive.header.get("similarity"), dict):
        facts["max_borrow"] = 0.0


PATH = FileKind(
    9,
    "a path file saved by `stabilize solve`",
    "solve the path again",
    "shot_stops",
    # Schema 3 has one array more, `weight`, which nothing needs; schema 4 has no bars (`read_video_header`).
    # Schema 6 lacks the optional fields of the evidence from `gyro_sync` on, the array `holds_s`, and the coverage.
    # Schema 7 lacks those from `vibration_before_px` on, and `gyro_sync.start_s`.
    {3: lambda _: None, 4: lambda _: None, 5: _schema_6, 6: lambda _: None, 7: lambda _: None, 8: _schema_9},
)


@dataclass(frozen=True, slots=True)
class _PathFormat:
    """How one type of path is stored in a file."""

    kind: type
    """Class of the path."""
    arrays: Callable[[Any], Arrays]
    """Arrays to store, from a path."""
    facts: Callable[[Any], dict[str, Any]]
    """Header fields to store, from a path."""
    specs: Callable[[int, FrameGeometry, Any], Mapping[str, tuple[type, Shape]]]
    """Types and shapes of the arrays, from the number of frames, the geometry and the header fields."""
    read: Callable[[Timeline, FrameGeometry, Shots, Arrays, Any], SolvedPath]
    """Rebuilds the path from the stored values."""


def save_path(
    path: SolvedPath,
    evidence: Evidence,
    target: PathLike,
    source: Fingerprint | None = None,
    *,
    overwrite: bool = True,
) -> None:
    """Save a path and its evidence atomically. Raises OutputError, also if it exists and `overwrite` is false."""
    name, fmt = next((name, fmt) for name, fmt in PATH_FORMATS.items() if isinstance(path, fmt.kind))
    header = video_header(path.timeline, path.geometry, source) | {
        "kind": name,
        "evidence": asdict(replace(evidence, notes=(), holds_s=())),
        "notes": _limit_notes(evidence.notes),
        name: fmt.facts(path),
    }
    arrays: Arrays = {
        "pts": path.timeline.pts,
        "shot_stops": np.array([shot.stop for shot in path.shots], np.int64),
        "edge_crop": path.edge_crop.astype(np.float32),  # for other programs: it follows from the rest
        "holds_s": np.array(evidence.holds_s, np.float64).reshape(-1, 2),  # may be too many for the header
        **fmt.arrays(path),
    }
    write_archive(target, PATH, header, arrays, overwrite)


def path_digest(path: StablePath) -> str | None:
    """Return a hash of all that `save_path` stores of a path; None for a type of path that cannot be saved."""
    fmt = next((fmt for fmt in PATH_FORMATS.values() if isinstance(path, fmt.kind)), None)
    if fmt is None:
        return None
    digest = hashlib.sha256(repr((path.timeline.time_base, path.geometry, path.shots)).encode())
    digest.update(json.dumps(fmt.facts(path)).encode())
    for array in (path.timeline.pts, *fmt.arrays(path).values()):
        for part in spool.chunks(len(array), array):
            digest.update(array[part].tobytes())
    return digest.hexdigest()


def load_path(file: PathLike) -> tuple[SolvedPath, Evidence, Fingerprint | None]:
    """Load a path, its evidence, and the fingerprint of its source video.

    Raises MotionError if the file is not a valid path.
    """
    with read_archive(file, PATH) as archive:
        timeline, geometry, source = read_video_header(archive)
        name = archive.header["kind"]
        require(
            isinstance(name, str) and name in PATH_FORMATS,
            f"its kind is {name!r:.20}, not one of: {', '.join(PATH_FORMATS)}",
        )
        require(geometry.is_sphere == (name == "sphere"), "its kind does not fit its projection")
        fmt, shots = PATH_FORMATS[name], _read_shots(archive, len(timeline))
        arrays = archive.arrays(fmt.specs(len(timeline), geometry, archive.header[name]))
        path = fmt.read(timeline, geometry, shots, arrays, archive.header[name])
        return path, _read_evidence(archive, path), source


def _limit_notes(notes: tuple[str, ...]) -> list[NoteRecord]:
    """Return as many notes as fit into the header, each of limited length."""
    limited: list[NoteRecord] = []
    for note in as_notes(notes):
        text, ranges_s = note.text[:NOTE_CHARACTERS_MAX], note.ranges_s[:NOTE_RANGES_MAX]
        longer = [*limited, Note(note.kind, note.severity, text, note.remedy, ranges_s).record()]
        if len(json.dumps(longer)) > NOTES_BYTES_MAX:
            break
        limited = longer
    return limited


def _read_shots(archive: Archive, frames: int) -> Shots:
    stops = archive.array("shot_stops", np.int64, (None,), frames).tolist()
    return tuple(slice(start, stop) for start, stop in pairwise([0, *stops]))


def _read_evidence(archive: Archive, path: SolvedPath) -> Evidence:
    notes = tuple(Note(**record) for record in msgspec.convert(archive.header["notes"], list[NoteRecord]))
    evidence = msgspec.convert(archive.header["evidence"], Evidence)
    if evidence.held_fraction:
        holds_s = archive.array("holds_s", np.float64, (None, 2), len(path.timeline))
        evidence = replace(evidence, holds_s=tuple(map(tuple, holds_s.tolist())))
    zoom = evidence.zoom_range or zoom_range(path)
    of_window = evidence.window_cropping_ratio or window_cropping_ratio(path)
    return replace(evidence, notes=notes, zoom_range=zoom, window_cropping_ratio=of_window)


def _similarity_arrays(path: SimilarityPath) -> Arrays:
    camera = path.camera
    arrays: Arrays = {"step": camera.step, "wobble": camera.wobble, "crop_pose": path.crop_pose}
    if path.coverage is not None:
        arrays |= {"covered_radius": path.coverage.radius, "invented_budget": path.coverage.budget}
    return arrays


def _mesh_shape(stored: Any) -> tuple[int, int]:
    mesh = msgspec.convert(stored, tuple[int, int])
    require(min(mesh) >= 2 and max(mesh) <= MESH_NODES_MAX, f"the mesh must have 2 to {MESH_NODES_MAX} nodes per side")
    return mesh


def _similarity_specs(frames: int, geometry: FrameGeometry, facts: Any) -> dict[str, tuple[type, Shape]]:
    # Earlier versions wrote no "mesh", also in schema 5: theirs is always the standard one.
    stored = msgspec.convert(facts, dict[str, Any]).get("mesh", mesh_shape(geometry.half_extent))
    mesh = _mesh_shape(stored)
    specs: dict[str, tuple[type, Shape]] = {
        "step": (np.float64, (frames - 1, 4)),
        "wobble": (np.float16, (frames, *mesh, 2)),
        "crop_pose": (np.float64, (frames, 4)),
    }
    if "max_fill" in facts:
        specs["covered_radius"] = np.float16, (frames, TRUST_LEVELS, RAYS)
        specs["invented_budget"] = np.float64, (frames,)
    return specs


def _similarity_facts(path: SimilarityPath) -> dict[str, Any]:
    correction = None if path.correction is None else _correction_facts(path.correction)
    mesh = path.camera.wobble.shape[1:3]
    facts: dict[str, Any] = {"correction": correction, "border": path.border, "margin": path.margin, "mesh": mesh}
    facts["max_borrow"] = float(path.max_borrow)
    return facts if path.coverage is None else facts | {"max_fill": path.coverage.max_fill}


def _read_similarity(
    timeline: Timeline, geometry: FrameGeometry, shots: Shots, arrays: Arrays, facts: Any
) -> SimilarityPath:
    crop_pose, stored = arrays["crop_pose"], facts["correction"]
    correction = None if stored is None else _read_correction(stored, geometry)
    camera = CameraPath(timeline, geometry, arrays["step"], arrays["wobble"], shots)
    margin = msgspec.convert(facts.get("margin", (0, 0)), tuple[int, int])  # of earlier versions: none
    coverage = None
    if "max_fill" in facts:
        max_fill = msgspec.convert(facts["max_fill"], float)
        coverage = Coverage(arrays["covered_radius"], arrays["invented_budget"], max_fill)
    return SimilarityPath(
        camera,
        crop_pose,
        correction=correction,
        border=facts["border"],
        margin=margin,
        coverage=coverage,
        max_borrow=msgspec.convert(facts["max_borrow"], float),
    )


def _correction_facts(correction: LensCorrection) -> dict[str, Any]:
    return {"lens": dict(correction.lens.facts()), "share": correction.share, "focal": correction.focal}


def _read_correction(facts: Any, geometry: FrameGeometry) -> LensCorrection:
    from stabilize.fusion.gyro.lens import lens_from_json  # most paths need nothing of `gyro`

    share, focal = (msgspec.convert(facts[name], float) for name in ("share", "focal"))
    return LensCorrection(lens_from_json(facts["lens"], geometry), share, focal)


def _rotation_arrays(path: RotationPath) -> Arrays:
    camera = path.camera
    arrays = {name: getattr(camera, name) for name in ("orientation", "line_turn", "line_shift")}
    shape = (len(path.timeline), *mesh_shape(path.geometry.half_extent), 2)
    arrays["wobble"] = np.zeros(shape, np.float16) if camera.wobble is None else camera.wobble
    return arrays | {"known": camera.known.astype(np.uint8), "virtual": path.virtual, "zoom": path.zoom}


def _rotation_facts(path: RotationPath) -> dict[str, Any]:
    camera = path.camera
    scalars = {"by_columns": camera.by_columns, "gravity": camera.gravity}
    return scalars | {"correction": _correction_facts(path.correction)}


def _rotation_specs(frames: int, geometry: FrameGeometry, facts: Any) -> dict[str, tuple[type, Shape]]:
    return {
        "orientation": (np.float64, (frames, 3)),
        "line_turn": (np.float64, (frames, BANDS, 3)),
        "line_shift": (np.float64, (frames, BANDS, 2)),
        "wobble": (np.float16, (frames, *mesh_shape(geometry.half_extent), 2)),
        "known": (np.uint8, (frames,)),
        "virtual": (np.float64, (frames, 3)),
        "zoom": (np.float64, (frames,)),
    }


def _read_rotation(
    timeline: Timeline, geometry: FrameGeometry, shots: Shots, arrays: Arrays, facts: Any
) -> RotationPath:
    correction = _read_correction(facts["correction"], geometry)
    camera = CameraRotation(
        orientation=arrays["orientation"],
        line_turn=arrays["line_turn"],
        line_shift=arrays["line_shift"],
        known=arrays["known"].astype(bool),
        by_columns=msgspec.convert(facts["by_columns"], bool),
        gravity=msgspec.convert(facts["gravity"], bool),
        half_extent=geometry.half_extent,
        lens=correction.lens,
        wobble=arrays["wobble"] if arrays["wobble"].any() else None,
    )
    return RotationPath(timeline, geometry, shots, camera, arrays["virtual"], arrays["zoom"], correction)


def _mesh_specs(frames: int, _: FrameGeometry, facts: Any) -> dict[str, tuple[type, Shape]]:
    return {"nodes": (np.float32, (frames, *_mesh_shape(facts["mesh"]), 2))}


SPHERE_ARRAYS = "orientation", "virtual"
PATH_FORMATS = {
    "similarity": _PathFormat(
        SimilarityPath, _similarity_arrays, _similarity_facts, _similarity_specs, _read_similarity
    ),
    "rotation": _PathFormat(RotationPath, _rotation_arrays, _rotation_facts, _rotation_specs, _read_rotation),
    "mesh": _PathFormat(
        MeshPath,
        lambda path: {"nodes": path.nodes},
        lambda path: {"mesh": path.nodes.shape[1:3], "border": path.border},
        _mesh_specs,
        lambda timeline, geometry, _, arrays, facts: MeshPath(timeline, geometry, arrays["nodes"], facts["border"]),
    ),
    "sphere": _PathFormat(
        SpherePath,
        lambda path: {name: getattr(path, name) for name in SPHERE_ARRAYS},
        lambda path: {"is_levelled": path.is_levelled},
        lambda frames, *_: dict.fromkeys(SPHERE_ARRAYS, (np.float64, (frames, 3))),
        lambda timeline, geometry, shots, arrays, facts: SpherePath(
            timeline, geometry, shots, arrays["orientation"], arrays["virtual"], is_levelled=bool(facts["is_levelled"])
        ),
    ),
}
