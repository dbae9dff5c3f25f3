"""Save and load motions, and the header fields on the source video that all saved files share."""

import re
from contextlib import suppress
from dataclasses import asdict, fields, replace
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize import __version__
from stabilize.core import MATCH_PARTS, PAIR_FRACTIONS, Float16, FrameGeometry, Motion, PairStatus, Subject, Timeline
from stabilize.core.checks import require
from stabilize.core.geometry import NO_BARS, Bars
from stabilize.core.matches import COORDINATE_UNITS_MAX, Matches
from stabilize.core.motion import EDGE_SEGMENTS
from stabilize.core.source import Fingerprint
from stabilize.errors import MotionError, file_errors
from stabilize.files.fingerprints import size_and_hash
from stabilize.files.reading import PathLike
from stabilize.fusion.sync.sync_ranges import sync_time_filter
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.runtime import spool
from stabilize.runtime.opencv_packages import OPENCV_PACKAGES
from stabilize.storage.archive import Archive, FileKind, Shape, read_archive, write_archive

MATCHES_MAX = 1 << 24  # 240 per pair in 200 s at 340 frames/s
MOTION_ARRAYS = ("H_next_prev", "mesh", "status", "model", "coverage", "residual", "sharpness")
MATCH_ARRAYS = tuple(f.name for f in fields(Matches))  # stored as matches_pair and so on
SUBJECT_COLUMNS = {"step": (4,), "centre": (2,), "share": (), "weight": ()}  # stored as subject_step and so on
NO_MATCH_RESIDUAL = np.zeros((0, *MATCH_PARTS, 2), np.float16)
NO_EDGE_CHANGE = np.zeros((0, EDGE_SEGMENTS), np.uint8)
NO_FRACTIONS = np.zeros(0, np.float32)  # stored where one of `PAIR_FRACTIONS` is unknown
SCHEMA_1_MESH = 10, 17  # rows and columns of nodes, whichever side of the frame is the longer


def fingerprint(path: PathLike, size_bytes: int | None = None, *, ends_only: bool = False) -> Fingerprint:
    """Compute the fingerprint of a file, with the arguments of `size_and_hash`. Raises InputError."""
    with file_errors():
        return Fingerprint(*size_and_hash(path, size_bytes, ends_only=ends_only))


def check_origin(video: Path, origin: Fingerprint | None, file: Path) -> None:
    """Raise MotionError if a file was made of another video."""
    if origin is not None and origin != fingerprint(video):
        raise MotionError(
            f"{file} belongs to another video, or to an earlier version of {video}; analyse the video again"
        )


def _schema_2(archive: Archive) -> None:
    """Migrate from schema 1, which had no display rotation, no matches, and one mesh shape for all aspect ratios.

    The rotation becomes unknown, to be taken from the video. The motion of the mesh nodes stands in for the matches.
    The mesh of a portrait frame is resampled at the current nodes.
    """
    archive.header["geometry"] = {"rotation": None, **archive.header["geometry"]}
    timeline, geometry, _ = read_video_header(archive)
    mesh = archive.array("mesh", np.float16, (len(timeline) - 1, *SCHEMA_1_MESH, 2))
    for name, values in zip(MATCH_ARRAYS, _matches_of_nodes(archive, timeline, geometry, mesh), strict=True):
        archive.add(f"matches_{name}", values)
    archive.replace("mesh", _at_nodes_of_today(mesh, geometry))


def _matches_of_nodes(
    archive: Archive, timeline: Timeline, geometry: FrameGeometry, mesh: Float16
) -> tuple[NDArray[Any], ...]:
    """Synthesise the match arrays from the motion of each mesh node.

    As in an analysis, they cover only the measured pairs that are compared with a gyro log.
    """
    pairs = len(timeline) - 1
    H_next_prev = archive.array("H_next_prev", np.float64, (pairs, 3, 3))
    measured = np.isin(archive.array("status", np.uint8, (pairs,)), (PairStatus.OK, PairStatus.FAINT))
    time_s = timeline.time_s
    compared = sync_time_filter(float(time_s[-1]))
    pair = np.flatnonzero(measured & [compared(float(start_s)) for start_s in time_s[:-1]])
    nodes = node_positions(*SCHEMA_1_MESH, geometry.half_extent).reshape(-1, 2)
    with np.errstate(all="ignore"):  # the motion itself is checked later
        after = apply_homographies(H_next_prev[pair], nodes) + mesh[pair].reshape(len(pair), len(nodes), 2)
        near = (np.abs(after) <= COORDINATE_UNITS_MAX).all(axis=2)
    before = np.broadcast_to(nodes, after.shape)
    pair = np.broadcast_to(pair[:, None], near.shape)[near]
    return pair, before[near].astype(np.float32), after[near].astype(np.float32), np.ones(len(pair), np.float32)


def _at_nodes_of_today(mesh: Float16, geometry: FrameGeometry) -> Float16:
    """Resample the mesh (n, rows, cols, 2) at the nodes that the current version uses for this geometry."""
    shape = mesh_shape(geometry.half_extent)
    if shape == SCHEMA_1_MESH:
        return mesh
    nodes = node_positions(*shape, geometry.half_extent).reshape(-1, 2)
    result = spool.zeros((len(mesh), *shape, 2), np.float16)
    for part in spool.chunks(len(mesh), result):
        result[part] = sample(mesh[part], nodes, geometry.half_extent).reshape(result[part].shape)
    return result


def _schema_3(archive: Archive) -> None:
    """Migrate from schema 2, which did not record a subject."""
    for name, values in _subject_arrays(None).items():
        archive.add(name, values)


def _schema_4(archive: Archive) -> None:
    """Migrate from schema 3, which had no outline of the subject."""
    archive.add("subject_cover", _cover_array(None, mesh_shape(read_video_header(archive)[1].half_extent)))


def _schema_5(archive: Archive) -> None:
    """Migrate from schema 4, which had no match residuals and no bars (`_parse_geometry` supplies them)."""
    archive.add("match_residual", NO_MATCH_RESIDUAL)


def _add_fractions(names: tuple[str, ...], archive: Archive) -> None:
    """Migrate from a schema that did not record these `PAIR_FRACTIONS`."""
    for name in names:
        archive.add(name, NO_FRACTIONS)


def _schema_9(archive: Archive) -> None:
    """Migrate from schema 8, which did not record whether key frames were used."""
    archive.header["has_key_frames"] = None


def _schema_11(archive: Archive) -> None:
    """Migrate from schema 10, which did not measure the change along the frame's edge."""
    archive.add("edge_change", NO_EDGE_CHANGE)


MOTION = FileKind(
    11,
    "a motion file saved by `stabilize analyse`",
    "analyse the video again",
    "H_next_prev",
    {
        1: _schema_2,
        2: _schema_3,
        3: _schema_4,
        4: _schema_5,
        5: partial(_add_fractions, ("texture", "overlay")),
        6: partial(_add_fractions, ("error", "duplicate", "transition")),
        7: partial(_add_fractions, ("ambiguity", "rattle")),
        8: _schema_9,
        9: partial(_add_fractions, ("contrast",)),
        10: _schema_11,
    },
)


def save_motion(motion: Motion, path: PathLike, source: Fingerprint | None = None, *, overwrite: bool = True) -> None:
    """Save a motion atomically. Raises OutputError, also if the file exists and `overwrite` is false."""
    arrays = {name: getattr(motion, name) for name in MOTION_ARRAYS}
    arrays |= {f"matches_{name}": getattr(motion.matches, name) for name in MATCH_ARRAYS}
    arrays |= _subject_arrays(motion.subject)
    arrays["subject_cover"] = _cover_array(motion.subject, motion.mesh_shape)
    arrays["match_residual"] = NO_MATCH_RESIDUAL if motion.match_residual is None else motion.match_residual
    arrays["edge_change"] = NO_EDGE_CHANGE if motion.edge_change is None else motion.edge_change
    for name in PAIR_FRACTIONS:
        arrays[name] = NO_FRACTIONS if getattr(motion, name) is None else getattr(motion, name)
    header = video_header(motion.timeline, motion.geometry, source) | {"has_key_frames": motion.has_key_frames}
    write_archive(path, MOTION, header, {"pts": motion.timeline.pts} | arrays, overwrite)


def load_motion(path: PathLike) -> tuple[Motion, Fingerprint | None]:
    """Load a motion and the fingerprint of its source video. Raises MotionError if the file is not a valid motion."""
    with read_archive(path, MOTION) as archive:
        timeline, geometry, source = read_video_header(archive)
        mesh = mesh_shape(geometry.half_extent)
        specs = _array_specs(len(timeline), mesh)
        matches, subject = _read_matches(archive), _read_subject(archive, len(timeline), mesh)
        residual = archive.array("match_residual", np.float16, (None, *MATCH_PARTS, 2), len(timeline))
        fractions = {name: archive.array(name, np.float32, (None,), len(timeline)) for name in PAIR_FRACTIONS}
        edges = {"edge_change": archive.array("edge_change", np.uint8, (None, EDGE_SEGMENTS), len(timeline))}
        optional: dict[str, Any] = {name: values for name, values in (fractions | edges).items() if len(values)}
        has_key_frames = archive.header["has_key_frames"]
        require(isinstance(has_key_frames, bool | None), "has_key_frames must be true, false or null")
        motion = Motion(
            timeline,
            geometry,
            **archive.arrays(specs),
            matches=matches,
            subject=subject,
            match_residual=residual if len(residual) == len(timeline) - 1 else None,
            has_key_frames=has_key_frames,
            **optional,
        )
    return _without_cuts_in_transitions(motion), source


def _without_cuts_in_transitions(motion: Motion) -> Motion:
    """Versions 0.4 and 0.5 put a cut in the middle of a dissolve or a wipe. It is now a pair without a measurement."""
    if motion.transition is None or not motion.transition.any():
        return motion
    is_in_transition = (motion.transition == 1) & (motion.status == PairStatus.CUT)
    return replace(motion, status=np.where(is_in_transition, np.uint8(PairStatus.NO_CONSENSUS), motion.status))


def video_header(timeline: Timeline, geometry: FrameGeometry, source: Fingerprint | None) -> dict[str, Any]:
    """Return the header fields on the source video and the versions. The pts are stored as an array."""
    return {
        "versions": _versions(),
        "source": asdict(source) if source else None,
        "time_base": str(timeline.time_base),
        "geometry": asdict(geometry),
    }


def read_video_header(archive: Archive) -> tuple[Timeline, FrameGeometry, Fingerprint | None]:
    """Read the fields of `video_header` and the array `pts`. Raises one of `archive.DAMAGE_ERRORS`."""
    header = archive.header
    pts = archive.array("pts", np.int64, (None,))
    require(len(pts) > 0, "it has no frames")
    source = _parse_source(header["source"])
    timeline = Timeline(pts, _parse_time_base(header["time_base"]), source=source)
    return timeline, _parse_geometry(header["geometry"]), source


def _array_specs(frames: int, mesh: tuple[int, int]) -> dict[str, tuple[type, Shape]]:
    """Return type and shape of the arrays of a motion with `frames` frames and meshes of shape `mesh`."""
    pairs = frames - 1
    return {
        "H_next_prev": (np.float64, (pairs, 3, 3)),
        "mesh": (np.float16, (pairs, *mesh, 2)),
        "status": (np.uint8, (pairs,)),
        "model": (np.uint8, (pairs,)),
        "coverage": (np.float32, (pairs,)),
        "residual": (np.float32, (pairs,)),
        "sharpness": (np.float32, (None,)),
    }


def _read_matches(archive: Archive) -> Matches:
    """Read the matches. Raises one of `archive.DAMAGE_ERRORS`."""
    pair = archive.array("matches_pair", np.int64, (None,), MATCHES_MAX)
    shapes = {"prev_unit": (len(pair), 2), "next_unit": (len(pair), 2), "weight": (len(pair),)}
    return Matches(pair, **{name: archive.array(f"matches_{name}", np.float32, shapes[name]) for name in shapes})


def _subject_arrays(subject: Subject | None) -> dict[str, NDArray[Any]]:
    """Return the subject's arrays for saving; they are empty without a subject."""
    if subject is None:
        return {f"subject_{name}": np.zeros((0, *columns)) for name, columns in SUBJECT_COLUMNS.items()}
    return {f"subject_{name}": getattr(subject, name) for name in SUBJECT_COLUMNS}


def _cover_array(subject: Subject | None, mesh: tuple[int, int]) -> NDArray[Any]:
    """Return the subject's coverage for saving; it is empty if the outline is unknown."""
    if subject is None or subject.cover is None:
        return np.zeros((0, mesh[0] - 1, mesh[1] - 1), np.uint8)
    return subject.cover


def _read_subject(archive: Archive, frames: int, mesh: tuple[int, int]) -> Subject | None:
    """Read the subject. Raises one of `archive.DAMAGE_ERRORS`."""
    arrays = {
        name: archive.array(f"subject_{name}", np.float64, (None, *columns))
        for name, columns in SUBJECT_COLUMNS.items()
    }
    cover = archive.array("subject_cover", np.uint8, (None, mesh[0] - 1, mesh[1] - 1), frames)
    return Subject(**arrays, cover=cover if len(cover) else None) if len(arrays["share"]) else None


def _parse_geometry(values: Any) -> FrameGeometry:
    """Files before schema 5 have no bars: they are of whole frames."""
    values = {"bars": asdict(NO_BARS), **values}
    bars = values.pop("bars")
    return FrameGeometry(**values, bars=Bars(tuple(bars["sides"]), tuple(bars["rim"]), bars["kept"]))


def _parse_time_base(text: object) -> Fraction:
    """Parse `n` or `n/m`. Other texts, such as 1e999999999, would make Fraction run for ever."""
    require(
        isinstance(text, str) and re.fullmatch(r"\d{1,10}(/\d{1,10})?", text) is not None, "its time base is invalid"
    )
    return Fraction(str(text))


def _parse_source(value: object) -> Fingerprint | None:
    if value is None:
        return None
    require(isinstance(value, dict), "its source is not a JSON object")
    source = Fingerprint(**value)  # type: ignore[arg-type]
    require(isinstance(source.size_bytes, int) and isinstance(source.sha256, str), "its source is not a fingerprint")
    return source


def _versions() -> dict[str, str]:
    """Return the versions of stabilize and of the packages that are installed of those that a motion depends on."""
    from importlib.metadata import PackageNotFoundError, version  # imported late: it is slow to load

    versions = {"stabilize": __version__}
    for name in ("numpy", "scipy", "av", *OPENCV_PACKAGES):
        with suppress(PackageNotFoundError):
            versions[name] = version(name)
    return versions
