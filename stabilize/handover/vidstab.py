"""Convert paths and motions to vid.stab's data, and its measurements to a `Motion`. `trf.py` has the file format.

The final transforms are the default export, because local motions have only whole pixels and cannot hold a smoothed
path.
"""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, FrameGeometry, Int, Motion, MotionModel, PairMotion, PairStatus, is_plausible_motion
from stabilize.errors import MotionError, UsageError
from stabilize.geometry.grid import node_positions
from stabilize.geometry.similarity import Complex, complex_points, inverse
from stabilize.geometry.visual_motion import moved_points
from stabilize.handover import trf
from stabilize.handover.footage import Footage
from stabilize.handover.maps import Size, rotated_size
from stabilize.motion.fitting import models
from stabilize.motion.fitting.homography import WeightedMatches, best_similarity, fit_homography
from stabilize.motion.fitting.mesh import flat_mesh, mesh_shape
from stabilize.motion.observation import FrameMotion, unmeasured
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.records import Records
from stabilize.notes.messages import Message, Option
from stabilize.runtime.progress import StageProgress
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE

FIELD_GRID = (9, 16)  # rows and columns of the exported measurement fields
FIELD_GRID_FRACTION = 0.85  # fraction of the frame's width and height that the grid spans
DITHER_STEPS = (0.754877666, 0.569840291)  # increments of Roberts' low-discrepancy sequence R2
FIELDS_MIN = 6  # fewest inliers from which a motion is estimated
ROUNDING_PX = 12**-0.5  # standard deviation of the error of rounding to whole pixels
# The RANSAC threshold is the larger of these. The first allows for rounding, the second for background parallax.
OUTLIER_PX, OUTLIER_UNITS = 2.0, 0.01
NO_FIELDS = np.zeros((0, 4), np.int64)


def corrections(footage: Footage) -> str:
    """Return the path as the text of a transform file. Raises UsageError if the path changes the frame size."""
    placement = footage.fit_placement("transform")
    if placement.output_size != placement.input_size:
        raise UsageError(
            Message(
                "vid.stab cannot change the frame size: remove ",
                Option("--aspect"),
                " and ",
                Option("--frame", "expand"),
            )
        )
    transforms = np.column_stack([placement.transform[:, 0], placement.shift_px @ (1, 1j)]).astype(np.complex128)
    skipped_identities = np.tile((1, 0j), (footage.skipped_frames(footage.solve("transform").timeline), 1))
    return trf.corrections_text(np.concatenate([skipped_identities, inverse(transforms)]), placement.input_size)


def local_motions(footage: Footage) -> Iterator[Int]:
    """Yield the local motions of each frame of the file, as an array (k, 4) of dx, dy, x and y.

    The format stores whole pixels, so the vectors are dithered to keep the subpixel accuracy of their mean.
    """
    motion = footage.analyse()
    geometry = motion.geometry
    T_display_unit = _T_display_unit(geometry)
    prev = FIELD_GRID_FRACTION * node_positions(*FIELD_GRID, geometry.half_extent).reshape(-1, 2)
    prev_px, dither = models.transfer(T_display_unit, prev), np.outer(np.arange(len(prev)), DITHER_STEPS) % 1
    yield from [NO_FIELDS] * (1 + footage.skipped_frames(motion.timeline))
    for pair, measured in enumerate(motion.measured):
        next_px = models.transfer(T_display_unit, moved_points(motion, slice(pair, pair + 1), prev[None])[0])
        fields = np.column_stack([np.floor(prev_px - next_px + dither), np.rint(next_px)]).astype(np.int64)
        yield fields[measured & _inside_frame(fields, geometry)]


def load_trf(file: Path, info: MediaInfo, progress: StageProgress | None = None) -> Motion:
    """Import the motion that vid.stab has measured.

    Args:
        file: A .trf file that covers the whole video at its full size.
        info: The video. It is decoded to obtain the timestamps.
        progress: Called with the stage, the number of finished frames and their total.

    Returns:
        The motion within the selected time range, `info.span`.

    Raises:
        InputError: A file cannot be read.
        MotionError: The .trf file is damaged or does not fit the video, the video is stereo, or the range is empty.
    """
    if info.video.stereo is not None:
        raise MotionError(f"{file}: vid.stab treats both views of a stereo video as one; use `stabilize analyse`")
    contents, geometry = trf.read_trf(file), replace(info.video.geometry.whole, projection=None)
    times = _frame_times(info, progress)
    frames = max(contents, default=0) if isinstance(contents, dict) else len(contents)
    if frames != len(times):
        raise MotionError(
            f"{file}: has {frames} frames, but {info.path.name} has {len(times)}; {trf.RERUN_ADVICE} on it"
        )
    if isinstance(contents, dict) and not all(_inside_frame(fields, geometry).all() for fields in contents.values()):
        raise MotionError(
            f"{file}: was measured at a different frame size from {info.path.name}; {trf.RERUN_ADVICE} on it"
        )

    def pair_motion(index: int) -> PairMotion:
        if isinstance(contents, dict):
            return _fit_local_motions(contents.get(index + 1, NO_FIELDS), geometry)
        return _similarity_motion(trf.similarities(contents[index : index + 1], _display_size(geometry))[0], geometry)

    records = Records(geometry, info.video.time_base)
    for index, pts in enumerate(times):
        if info.span.contains(pts):
            records.add(FrameMotion(pts, 0.0, pair_motion(index) if len(records) else None))
    if not len(records):
        raise MotionError(Message(f"{info.path}: has no frames between ", Option("--start"), " and ", Option("--end")))
    return records.motion()


def _frame_times(info: MediaInfo, progress: StageProgress | None) -> list[int]:
    """Return the timestamp (PTS) of every frame in the file."""
    times = []
    with read_frames(replace(info, span=WHOLE)) as frames:
        for frame in frames:
            times.append(frame.pts)
            if progress:
                progress("read", len(times), info.video.frames)
    return times


def _fit_local_motions(fields: Int, geometry: FrameGeometry) -> PairMotion:
    """Fit a homography to one frame's local motions (k, 4), after rejecting outliers with RANSAC."""
    if len(fields) < FIELDS_MIN:
        return _unmeasured_pair(geometry)
    T_unit_display = np.asarray(np.linalg.inv(_T_display_unit(geometry)), np.float64)
    next_px = fields[:, 2:].astype(np.float64)
    prev, next_ = models.transfer(T_unit_display, next_px + fields[:, :2]), models.transfer(T_unit_display, next_px)
    threshold, noise = max(OUTLIER_PX / geometry.half_long_px, OUTLIER_UNITS), ROUNDING_PX / geometry.half_long_px
    inliers = cv2.estimateAffinePartial2D(prev, next_, ransacReprojThreshold=threshold)[1].ravel() > 0
    if inliers.sum() < FIELDS_MIN:
        return _unmeasured_pair(geometry)
    prev, next_ = prev[inliers], next_[inliers]
    # vid.stab rounds to whole pixels, so the fit uses the RANSAC threshold as its pixel size.
    matches = WeightedMatches(
        complex_points(prev), complex_points(next_), np.full(len(prev), noise**2), np.ones(len(prev)), threshold
    )
    fit = fit_homography(matches, best_similarity(matches, matches.weight, PARAMETERS), PARAMETERS)
    return _measured_pair(geometry, MotionModel.HOMOGRAPHY, fit.H_next_prev, float(inliers.mean()), fit.spread)


def _similarity_motion(step: Complex, geometry: FrameGeometry) -> PairMotion:
    """Convert a frame-to-frame similarity, in display pixels about the centre, to the motion of a pair."""
    (z, w), T_centred_unit = step, _T_display_unit(geometry)
    T_centred_unit[:2, 2] = 0
    H_px = np.array([[z.real, -z.imag, w.real], [z.imag, z.real, w.imag], [0, 0, 1]])
    H_next_prev = np.linalg.inv(T_centred_unit) @ H_px @ T_centred_unit
    return _measured_pair(geometry, MotionModel.SIMILARITY, H_next_prev, coverage=1.0, residual=0.0)


def _measured_pair(
    geometry: FrameGeometry, model: MotionModel, H: Float, coverage: float, residual: float
) -> PairMotion:
    """Return a pair with the homography `H` and no mesh motion, or an unmeasured one if `H` is implausible."""
    if not is_plausible_motion(H[None])[0]:
        return _unmeasured_pair(geometry)
    return PairMotion(PairStatus.OK, model, H, flat_mesh(mesh_shape(geometry.half_extent)), coverage, residual)


def _unmeasured_pair(geometry: FrameGeometry) -> PairMotion:
    return unmeasured(PairStatus.NO_CONSENSUS, mesh_shape(geometry.half_extent))


def _inside_frame(fields: Int, geometry: FrameGeometry) -> NDArray[np.bool_]:
    return np.asarray(((fields[:, 2:] >= 0) & (fields[:, 2:] < _display_size(geometry))).all(axis=1))


def _display_size(geometry: FrameGeometry) -> Size:
    return rotated_size((geometry.width, geometry.height), geometry.rotation)


def _T_display_unit(geometry: FrameGeometry) -> Float:
    """Return the matrix (3, 3) from the unit frame to pixels in display orientation."""
    T, rotation = geometry.T_px_unit, 1j ** ((geometry.rotation or 0) // 90)
    T[:2, :2] = np.array([[rotation.real, -rotation.imag], [rotation.imag, rotation.real]]) @ T[:2, :2]
    T[:2, 2] = (np.array(_display_size(geometry)) - 1) / 2
    return T
