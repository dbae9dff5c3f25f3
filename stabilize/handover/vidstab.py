"""From our paths and motions to what vid.stab's files hold, and from those to a motion."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, FrameGeometry, Int, Motion, MotionModel, PairMotion, PairStatus, possible
from stabilize.errors import MotionError, UsageError
from stabilize.fields.grid import node_positions, sample
from stabilize.fields.similarity import Complex, inverse
from stabilize.handover import trf
from stabilize.handover.footage import Footage
from stabilize.handover.maps import Size, turned_size
from stabilize.motion.fitting import models
from stabilize.motion.fitting.homography import Hypotheses, WeightedMatches, fit_homography
from stabilize.motion.fitting.mesh import flat_mesh, mesh_shape
from stabilize.motion.fitting.models import as_complex
from stabilize.motion.observation import FrameMotion, unmeasured
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.records import Records
from stabilize.runtime.progress import StageProgress
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE

FIELDS, FIELDS_SHARE = (9, 16), 0.85  # rows and columns that are written, over so much of the picture
DITHER_STEPS = (0.754877666, 0.569840291)  # of Roberts' sequence R2, which is even over any number of points
FIELDS_MIN = 6  # that agree, for a motion
ROUNDING_PX = 12**-0.5  # standard deviation
OUTLIER_PX, OUTLIER_UNITS = 2.0, 0.01  # the larger counts: beyond rounding, and beyond the parallax of a background
NO_FIELDS = np.zeros((0, 4), np.int64)


def corrections(footage: Footage) -> str:
    """The path as transforms. Raises UsageError for an output that vid.stab cannot make."""
    placement = footage.placement
    if placement.steady_size != placement.filmed_size:
        raise UsageError("vid.stab cannot change the frame size: remove --aspect and --frame expand")
    moved = np.column_stack([placement.transform[:, 0], placement.shift_px @ (1, 1j)])
    untouched = np.tile((1, 0j), (footage.skipped_frames(footage.path.timeline), 1))
    return trf.corrections_text(np.concatenate([untouched, inverse(moved)]), placement.filmed_size)


def local_motions(footage: Footage) -> Iterator[Int]:
    """The motion of each frame of the file, as fields (k, 4). They are rounded so that their mean is exact."""
    motion, geometry = footage.motion, footage.motion.geometry
    T_shown_unit = _T_shown_unit(geometry)
    prev = FIELDS_SHARE * node_positions(*FIELDS, geometry.half_extent).reshape(-1, 2)
    prev_px, dither = models.transfer(T_shown_unit, prev), np.outer(np.arange(len(prev)), DITHER_STEPS) % 1
    yield from [NO_FIELDS] * (1 + footage.skipped_frames(motion.timeline))
    for H_next_prev, mesh, measured in zip(motion.H_next_prev, motion.mesh, motion.measured, strict=True):
        next_ = models.transfer(H_next_prev, prev) + sample(mesh[None], prev[None], geometry.half_extent)[0]
        next_px = models.transfer(T_shown_unit, next_)
        fields = np.column_stack([np.floor(prev_px - next_px + dither), np.rint(next_px)]).astype(np.int64)
        yield fields[measured & _inside(fields, geometry)]


def load_trf(file: Path, info: MediaInfo, progress: StageProgress | None = None) -> Motion:
    """The motion that vid.stab has measured in a whole video, of the part of it that is used.

    The video is read for the times of its frames. Raises InputError, and MotionError for a file that is damaged or
    plainly of another video.
    """
    if info.video.stereo is not None:
        raise MotionError(f"{file}: vid.stab treats both views of a stereo video as one; use `stabilize analyse`")
    found, geometry = trf.read_trf(file), info.video.geometry.whole
    times = _frame_times(info, progress)
    frames = max(found, default=0) if isinstance(found, dict) else len(found)
    if frames != len(times):
        raise MotionError(f"{file}: has {frames} frames, but {info.path.name} has {len(times)}; {trf.AGAIN} on it")
    if isinstance(found, dict) and not all(_inside(fields, geometry).all() for fields in found.values()):
        raise MotionError(f"{file}: was measured at a different frame size from {info.path.name}; {trf.AGAIN} on it")

    def pair(index: int) -> PairMotion:
        if isinstance(found, dict):
            return _of_fields(found.get(index + 1, NO_FIELDS), geometry)
        return _of_step(trf.similarities(found[index : index + 1], _shown_size(geometry))[0], geometry)

    records = Records(geometry, info.video.time_base)
    for index, pts in enumerate(times):
        if info.span.contains(pts):
            records.add(FrameMotion(pts, 0.0, pair(index) if len(records) else None))
    if not len(records):
        raise MotionError(f"{info.path}: has no frames between --start and --end")
    return records.motion()


def _frame_times(info: MediaInfo, progress: StageProgress | None) -> list[int]:
    times = []
    with read_frames(replace(info, span=WHOLE)) as frames:
        for frame in frames:
            times.append(frame.pts)
            if progress:
                progress("read", len(times), info.video.frames)
    return times


def _of_fields(fields: Int, geometry: FrameGeometry) -> PairMotion:
    if len(fields) < FIELDS_MIN:
        return _unmeasured(geometry)
    T_unit_shown = np.asarray(np.linalg.inv(_T_shown_unit(geometry)), np.float64)
    places = fields[:, 2:].astype(np.float64)
    prev, next_ = models.transfer(T_unit_shown, places + fields[:, :2]), models.transfer(T_unit_shown, places)
    scale, noise = max(OUTLIER_PX / geometry.half_long_px, OUTLIER_UNITS), ROUNDING_PX / geometry.half_long_px
    agree = cv2.estimateAffinePartial2D(prev, next_, ransacReprojThreshold=scale)[1].ravel() > 0
    if agree.sum() < FIELDS_MIN:
        return _unmeasured(geometry)
    prev, next_ = prev[agree], next_[agree]
    # vid.stab rounds to whole pixels, so the fit's pixel is the tolerance of the consensus.
    matches = WeightedMatches(
        as_complex(prev), as_complex(next_), np.full(len(prev), noise**2), np.ones(len(prev)), scale
    )
    fit = fit_homography(matches, Hypotheses(matches, matches.weight, PARAMETERS).best(matches.weight), PARAMETERS)
    return _measured(geometry, MotionModel.HOMOGRAPHY, fit.H_next_prev, float(agree.mean()), fit.spread)


def _of_step(step: Complex, geometry: FrameGeometry) -> PairMotion:
    (z, w), T_centred_unit = step, _T_shown_unit(geometry)
    T_centred_unit[:2, 2] = 0
    H_px = np.array([[z.real, -z.imag, w.real], [z.imag, z.real, w.imag], [0, 0, 1]])
    return _measured(geometry, MotionModel.SIMILARITY, np.linalg.inv(T_centred_unit) @ H_px @ T_centred_unit, 1.0, 0.0)


def _measured(geometry: FrameGeometry, model: MotionModel, H: Float, coverage: float, residual: float) -> PairMotion:
    if not possible(H[None])[0]:
        return _unmeasured(geometry)
    return PairMotion(PairStatus.OK, model, H, flat_mesh(mesh_shape(geometry.half_extent)), coverage, residual)


def _unmeasured(geometry: FrameGeometry) -> PairMotion:
    return unmeasured(PairStatus.NO_CONSENSUS, mesh_shape(geometry.half_extent))


def _inside(fields: Int, geometry: FrameGeometry) -> NDArray[np.bool_]:
    return np.asarray(((fields[:, 2:] >= 0) & (fields[:, 2:] < _shown_size(geometry))).all(axis=1))


def _shown_size(geometry: FrameGeometry) -> Size:
    return turned_size((geometry.width, geometry.height), geometry.rotation)


def _T_shown_unit(geometry: FrameGeometry) -> Float:
    """(3, 3) from the unit frame to the pixels of the picture as a player shows it."""
    T, turn = geometry.T_px_unit, 1j ** ((geometry.rotation or 0) // 90)
    T[:2, :2] = np.array([[turn.real, -turn.imag], [turn.imag, turn.real]]) @ T[:2, :2]
    T[:2, 2] = (np.array(_shown_size(geometry)) - 1) / 2
    return T
