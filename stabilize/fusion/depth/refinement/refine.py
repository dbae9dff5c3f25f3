"""Refine the wobble of a `CameraPath` on a finer grid, with a depth-aware and a dense correction.

A *correction* is a displacement x + iy of each node of that grid, in units, which is removed from the rectified frame.
The corrections are computed in overlapping windows of frames, and merged into the wobble. The path solver treats the
result like any other wobble, so the crop still stays inside the frame, and each frame is still resampled only once.
"""

import logging
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import islice

import numpy as np

from stabilize.core import CameraPath, Float, Float16, Float32, UInt8
from stabilize.fusion.depth.parameters import (
    CorrectionParameters,
    DepthParameters,
)
from stabilize.fusion.depth.refinement.dense import dense_correction
from stabilize.fusion.depth.refinement.flow import Complex64, FlowMeter, NodeFlow, with_neighbours
from stabilize.fusion.depth.refinement.parallax import Bob, extract_bob, parallax_correction, slow_bending
from stabilize.fusion.depth.refinement.tracks import FRAMES_MIN, NodeTracks, node_tracks
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.grid import node_points, sample
from stabilize.geometry.parameters import PX
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.smoothing import gaussian_mean, in_frames
from stabilize.geometry.subject import nearest_affine, subject_weight
from stabilize.geometry.wobble import limit_strain
from stabilize.runtime import heap, spool
from stabilize.runtime.parallel import map_in_order, prefetch
from stabilize.runtime.progress import FrameProgress

logger = logging.getLogger(__name__)

WINDOW_FRAMES = 192  # distance between the starts of neighbouring windows; it bounds the memory that is needed
OVERLAP_FRAMES = 32  # additional frames on each side of a window, for the cross-fade


def refine(
    meter: FlowMeter,
    images: Iterable[UInt8],
    trajectory: Trajectory | Callable[[], Trajectory] | None,
    *,
    dense: bool = True,
    rattle: Float32 | None = None,
    progress: FrameProgress | None = None,
    parameters: DepthParameters | None = None,
) -> CameraPath:
    """Return the camera path of the `meter`, with a wobble on the fine grid that includes the corrections.

    Args:
        meter: Holds the camera path, and measures the optical flow that this path does not explain.
        images: One image per frame, without black bars, at the resolution of the motion analysis.
        trajectory: The camera's 3-D trajectory, or a function that computes it while the flow is measured. None leaves
            the depth-aware correction out.
        dense: Whether the dense correction is applied.
        rattle: `Motion.rattle`. The dense correction is left out behind such things, because it would follow them.
        progress: Called with the number of frames done.
        parameters: Thresholds; None selects the defaults. The flow is measured with `meter.parameters` instead.
    """
    parameters = parameters or DepthParameters()
    # A window of flows is measured ahead, while this thread computes the trajectory and the corrections.
    with prefetch(_measure_flows(meter, iter(images)), WINDOW_FRAMES + 2 * OVERLAP_FRAMES) as flows:
        if callable(trajectory):
            trajectory = trajectory()
        camera = meter.camera
        measured = _report_progress(flows, progress)
        wobble: Float16 = spool.zeros((len(camera.timeline), *meter.shape, 2), np.float16)
        intervals = capture_intervals(camera)
        for shot in camera.shots:
            count = shot.stop - shot.start
            bob = None
            if trajectory is not None and count >= FRAMES_MIN:
                bob = extract_bob(trajectory, shot, camera.timeline.interval_s, parameters.bob)
            corrector = _Corrector(camera, intervals, shot, bob, dense, parameters, rattle)
            _refine_shot(corrector, islice(measured, count), wobble)
    return replace(camera, wobble=wobble)


def _refine_shot(corrector: _Corrector, flows: Iterator[NodeFlow], wobble: Float16) -> None:
    """Correct one shot window by window, and write its frames of the refined `wobble`."""
    camera, shot = corrector.camera, corrector.shot
    tail: Complex64 | None = None  # the previous window's correction in the frames that it shares with this one
    largest = 0.0
    for window, window_flows in _windows(flows, shot):
        correction = corrector.correction(window, window_flows)
        if tail is not None:
            # Cross-fade in the middle half of the overlap, because the ends of a window are the least accurate.
            fade = np.linspace(-0.5, 1.5, len(tail), dtype=np.float32).clip(0, 1)[:, None, None]
            correction[: len(tail)] = tail + fade * (correction[: len(tail)] - tail)
        tail = correction[-2 * OVERLAP_FRAMES :].copy()
        correction = _limit_correction(correction, camera.geometry.half_extent, corrector.parameters)
        wobble[window] = _compose_wobble(camera, window, correction)
        if logger.isEnabledFor(logging.INFO):
            largest = max(largest, float(np.abs(correction).max()))
        # Return the memory of this window to the system; both wobbles are disk-backed.
        spool.release(wobble)
        spool.release(camera.wobble)
        heap.trim()
    logger.info(
        "frames %d-%d: refined the wobble by up to %.1f px at 640 px, %s the dense correction",
        shot.start,
        shot.stop - 1,
        largest / PX,
        "with" if corrector.dense else "without",
    )


def _measure_flows(meter: FlowMeter, images: Iterator[UInt8]) -> Iterator[NodeFlow]:
    """Yield the residual flow of every frame in order, measured on several threads and never across a cut."""
    for shot in meter.camera.shots:
        triples = enumerate(with_neighbours(islice(images, shot.stop - shot.start)), shot.start)
        yield from map_in_order(lambda numbered: meter.measure(*numbered), triples, meter.threads)


def _report_progress(flows: Iterator[NodeFlow], progress: FrameProgress | None) -> Iterator[NodeFlow]:
    """Pass the flows on, and call `progress` with their number so far."""
    for done, flow in enumerate(flows, start=1):
        if progress:
            progress(done)
        yield flow


def _windows(flows: Iterator[NodeFlow], shot: slice) -> Iterator[tuple[slice, list[NodeFlow]]]:
    """Yield frame ranges that overlap by twice OVERLAP_FRAMES, each with its flows."""
    start, buffered = shot.start, list(islice(flows, WINDOW_FRAMES + 2 * OVERLAP_FRAMES))
    yield slice(start, start + len(buffered)), buffered
    while more := list(islice(flows, WINDOW_FRAMES)):
        start, buffered = start + WINDOW_FRAMES, buffered[WINDOW_FRAMES:] + more
        yield slice(start, start + len(buffered)), buffered


@dataclass(frozen=True, slots=True)
class _Corrector:
    """Computes the corrections of the windows of one shot."""

    camera: CameraPath
    intervals: Float
    """Relative capture intervals of all pairs of the video."""
    shot: slice
    bob: Bob | None
    """The fast part of the camera's translation in this shot; None if there is no depth-aware correction."""
    dense: bool
    """Whether the dense correction is applied."""
    parameters: DepthParameters
    rattle: Float32 | None
    """`Motion.rattle` of all pairs of the video."""

    def correction(self, window: slice, flows: list[NodeFlow]) -> Complex64:
        """Return the sum (n, rows, cols) of all corrections for the frames of a window, from their residual flows."""
        camera, parameters = self.camera, self.parameters
        total = np.zeros((len(flows), *flows[0].weight.shape), np.complex64)
        if len(flows) < FRAMES_MIN:
            return total
        pairs = slice(window.start, window.stop - 1)
        extent, interval_s = camera.geometry.half_extent, camera.timeline.interval_s
        tracks = node_tracks(flows, camera.step[pairs], self.intervals[pairs], extent, parameters.flow)

        bob = self.bob and self.bob.part(slice(window.start - self.shot.start, window.stop - self.shot.start))
        if bob is not None and bob.amount.any():
            # Undo the slow bending with which the coarse mesh approximates parallax, then correct by depth.
            bending = slow_bending(camera.wobble[window].astype(np.float64), extent, interval_s, parameters.bob)
            total -= bob.amount.astype(np.float32)[:, None, None] * _upsample_mesh(bending, total.shape[1:])
            total += parallax_correction(tracks.corrected(total), bob, interval_s, parameters.parallax)
        tracks = tracks.corrected(total)

        subject = self._moving_subject_mask(window, tracks)
        if subject is not None:
            tracks = replace(tracks, weight=tracks.weight * (1 - subject))
        if self.dense:
            total += dense_correction(tracks, interval_s, parameters.dense) * self._clear_view(pairs)[:, None, None]
        if subject is not None:  # a face may be skewed with its frame, but not bent
            fields = total[..., None].view(np.float32).astype(np.float64)
            affine = nearest_affine(fields, subject[..., None].astype(np.float64)) @ (1, 1j)
            total += subject * (affine - total)

        gain = _shake_gain(camera.step[pairs], interval_s, parameters.correction)
        if logger.isEnabledFor(logging.DEBUG):
            logger.debug(
                "frames %d-%d: mean gain of %.2f (0 for a still camera); a moving subject covers %.0f %%",
                window.start,
                window.stop - 1,
                gain.mean(),
                0 if subject is None else 100 * subject.mean(),
            )
        total *= gain[:, None, None]
        return total

    def _clear_view(self, pairs: slice) -> Float32:
        """Return a gain (n,) for the frames of some pairs, which fades to 0 behind a rattling mount or net."""
        if self.rattle is None:
            return np.ones(pairs.stop - pairs.start + 1, np.float32)
        parameters = self.parameters.correction
        is_clear = np.interp(np.pad(self.rattle[pairs], (1, 0), "edge"), parameters.rattle_areas, (1, 0))
        sigma_frames = in_frames(parameters.window_sigma_s, self.camera.timeline.interval_s)
        return gaussian_mean(is_clear, sigma_frames).astype(np.float32)

    def _moving_subject_mask(self, window: slice, tracks: NodeTracks) -> Float32 | None:
        """Return a soft mask (n, rows, cols) of a subject that moves independently; None without a subject.

        The analysis can mistake static scenery at another depth, such as the end of a corridor, for a subject. Its
        tracks have little acceleration after the depth-aware correction, and the mask then fades to 0.
        """
        subject, interval_s = self.camera.subject, self.camera.timeline.interval_s
        coarse_mask = None if subject is None else subject_weight(subject, window, interval_s, self.parameters.subject)
        if coarse_mask is None:
            return None
        parameters = self.parameters.correction
        # `_upsample_mesh` needs two components, so the mask is passed as both and one result is kept.
        mask = _upsample_mesh(np.stack([coarse_mask, coarse_mask], axis=-1), tracks.nodes.shape).real
        weight = mask * tracks.weight
        static_weight = weight * np.interp(np.abs(tracks.acceleration), parameters.own_motion_range, (1, 0))
        prior_weight = parameters.moving_prior_weight * mask.sum(axis=(1, 2))
        sums = np.column_stack([static_weight.sum(axis=(1, 2)), weight.sum(axis=(1, 2)) + prior_weight])
        static_sum, total = gaussian_mean(sums, in_frames(parameters.window_sigma_s, interval_s)).T
        moving = np.interp(static_sum / np.maximum(total, 1), parameters.static_fraction_range, (1, 0))
        return np.asarray(mask * moving[:, None, None], np.float32)


def _shake_gain(step: Float, interval_s: float, parameters: CorrectionParameters) -> Float32:
    """Return the correction's gain (n,) from the camera's steps (n-1, 4): 0 where it is still, 1 where it shakes."""
    squared_acceleration = (np.abs(np.diff(to_complex(step), axis=0)) ** 2).sum(axis=1)
    sigma = in_frames(parameters.window_sigma_s, interval_s)
    rms = np.sqrt(gaussian_mean(np.pad(squared_acceleration, 1, mode="edge"), sigma))
    return np.interp(rms, parameters.shake_range, (0, 1)).astype(np.float32)


def _upsample_mesh(values: Float, shape: tuple[int, ...]) -> Complex64:
    """Interpolate meshes (n, rows, cols, 2) on a finer grid of `shape`, and return them as x + iy."""
    nodes = node_points(shape, (1, 1))
    fine = sample(values, nodes, (1, 1))
    return fine.astype(np.float32).view(np.complex64).reshape(-1, *shape)


def _limit_correction(correction: Complex64, extent: tuple[float, float], parameters: DepthParameters) -> Complex64:
    """Limit the length of a correction, and spread its steep edges over more cells so that none folds."""
    field = correction / np.maximum(np.abs(correction) / parameters.correction.length_max, 1)
    return limit_strain(np.asarray(field, np.complex64), extent, parameters.strain)


def _compose_wobble(camera: CameraPath, window: slice, correction: Complex64) -> Float16:
    """Return the wobble (n, rows, cols, 2) that combines the camera's coarse wobble with a correction."""
    extent, fields = camera.geometry.half_extent, correction[..., None].view(np.float32)
    nodes = node_points(correction.shape[1:], extent)
    wobble = np.empty(fields.shape, np.float16)
    for index, (field, coarse) in enumerate(zip(fields, camera.wobble[window], strict=True)):
        # The correction is given at a point's position before it is moved, but a backward map needs it at the position
        # afterwards. One fixed-point iteration converts between the two.
        shift = sample(field[None], nodes + field.reshape(nodes.shape), extent)
        wobble[index] = (shift + sample(coarse[None], nodes + shift, extent)).reshape(field.shape)
    return wobble
