"""Save and load the per-frame motion of one part of a video (`motion.parts`), as a checkpoint of its analysis.

Only the code that wrote such a file reads it, so the format has no migrations.
"""

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import numpy as np

from stabilize.core import MATCH_PARTS, FrameGeometry, MotionModel, PairMotion, PairStatus
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import FrameMotion, PairMatches, SubjectObservation
from stabilize.motion.records import FOLLOWED, MATCH, NO_MATCHES, PAIR, match_rows, pair_row
from stabilize.storage.archive import FileKind, read_archive, write_archive

MOTION_PART = FileKind(6, "an analysis checkpoint", "run the command again", "frames")


def save_motion_part(frames: Iterable[FrameMotion], geometry: FrameGeometry, file: Path) -> None:
    """Save all that `motion.records.collect` takes from the frames. Raises OutputError."""
    row_type, rows, matches = _row_type(geometry), bytearray(), bytearray()
    for index, frame in enumerate(frames):
        row = np.zeros((), row_type)
        row["pts"], row["sharpness"] = frame.pts, frame.sharpness
        if frame.motion is not None:
            row["has_motion"], row["pair"], row["mesh"] = True, pair_row(frame), frame.motion.mesh
            row["cover"] = 0 if frame.followed.cover is None else frame.followed.cover
            row["match_residual"] = NO_MATCHES if frame.match_residual is None else frame.match_residual
        rows += row.tobytes()
        matches += b"" if frame.matches is None else match_rows(index, frame).tobytes()
    arrays = {
        "frames": np.frombuffer(rows, np.uint8).reshape(-1, row_type.itemsize),
        "matches": np.frombuffer(matches, np.uint8).reshape(-1, MATCH.itemsize),
    }
    write_archive(file, MOTION_PART, {}, arrays)


def load_motion_part(file: Path, geometry: FrameGeometry) -> Iterator[FrameMotion]:
    """Yield the frames that were saved. Raises MotionError if the file is damaged."""
    with read_archive(file, MOTION_PART) as archive:
        rows, matches = (
            np.frombuffer(archive.array(name, np.uint8, (None, dtype.itemsize)).tobytes(), dtype)
            for name, dtype in (("frames", _row_type(geometry)), ("matches", MATCH))
        )
    ends = np.searchsorted(matches["pair"], np.arange(len(rows) + 1))
    for row, start, stop in zip(rows, ends, ends[1:], strict=False):
        yield _frame(row, matches[start:stop])


def _frame(row: Any, matches: Any) -> FrameMotion:
    pts, sharpness, pair = int(row["pts"]), row["sharpness"], row["pair"]
    if not row["has_motion"]:
        return FrameMotion(pts, sharpness, None)
    kind = PairStatus(pair["status"]), MotionModel(pair["model"])
    return FrameMotion(
        pts,
        sharpness,
        PairMotion(*kind, pair["H_next_prev"], row["mesh"], pair["coverage"], pair["residual"], pair["error"]),
        PairMatches(matches["prev_unit"], matches["next_unit"], matches["weight"]) if len(matches) else None,
        SubjectObservation(**{name: pair["followed"][name] for name in FOLLOWED.names or ()}, cover=row["cover"]),
        row["match_residual"],
        pair["texture"],
        pair["overlay"],
        bool(pair["duplicate"]),
        ambiguity=pair["ambiguity"],
        rattle=pair["rattle"],
        contrast=pair["contrast"],
        edge_change=pair["edge_change"],
    )


def _row_type(geometry: FrameGeometry) -> np.dtype[np.void]:
    rows, cols = mesh_shape(geometry.half_extent)
    return np.dtype(
        [
            ("pts", np.int64),
            ("sharpness", np.float32),
            ("has_motion", np.bool_),
            ("pair", PAIR),
            ("mesh", np.float16, (rows, cols, 2)),
            ("cover", np.uint8, (rows - 1, cols - 1)),
            ("match_residual", np.float16, (*MATCH_PARTS, 2)),
        ]
    )
