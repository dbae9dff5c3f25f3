"""CameraPath -> CameraPath with a finer wobble: the corrections are computed in overlapping windows and composed.

The solver then treats the result like any other wobble, so the crop guarantee and the single resampling hold.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import islice

import numpy as np

from stabilize.core import CameraPath, Float, Float16, Float32, UInt8
from stabilize.fusion.depth.refinement.dense import dense_correction
from stabilize.fusion.depth.refinement.flow import PX, Complex64, FlowMeter, NodeFlow, with_neighbours
from stabilize.fusion.depth.refinement.parallax import Bob, bob_of, parallax_correction, slow_bending
from stabilize.fusion.depth.refinement.tracks import FRAMES_MIN, NodeTracks, node_tracks
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.smoothing import gaussian_mean, in_frames
from stabilize.geometry.subject import nearest_affine, subject_weight
from stabilize.geometry.wobble import limit_strain
from stabilize.runtime import heap, spool
from stabilize.runtime.parallel import map_in_order, prefetch
from stabilize.runtime.progress import FrameProgress

WINDOW_FRAMES, OVERLAP_FRAMES = 192, 32  # the overlap is computed on both sides of a window, and cross-faded
SHAKE_S = 0.5  # standard deviation of the window in which the camera's shake is measured
SHAKE_RANGE = 0.15 * PX, 0.4 * PX  # RMS acceleration: below, the camera stands, and whatever moves does so by itself
OWN_MOTION_RANGE = 0.3 * PX, 0.8 * PX  # acceleration of a node, from tracking noise to a motion of its own
CALM_RANGE = 0.6, 0.8  # fraction of a subject without such a motion, from a person to a part of the scene
UNTRACKED_SUBJECT = 0.1  # weight of the assumption that a subject moves, which decides where it has no tracks
CORRECTION_MAX = 16 * PX


def refine(
    meter: FlowMeter,
    images: Iterable[UInt8],
    trajectory: Trajectory | Callable[[], Trajectory] | None,
    *,
    dense: bool = True,
    progress: FrameProgress | None = None,
) -> CameraPath:
    """Return the camera path of the `meter` with a wobble on its fine grid.

    Args:
        meter: Measures the flow that the camera path leaves.
        images: One image of the active area per frame, at the size of the analysis.
        trajectory: For the depth-aware correction; None leaves it out. A function is called while the flow is measured.
        dense: Whether the dense correction is applied.
        progress: Called with the number of frames done.
    """
    # A window of flows is measured ahead, while this thread computes the trajectory and the corrections.
    with prefetch(_flows(meter, iter(images)), WINDOW_FRAMES + 2 * OVERLAP_FRAMES) as flows:
        known = trajectory() if callable(trajectory) else trajectory
        return _corrected(meter, _counted(flows, progress), known, dense)


def _corrected(
    meter: FlowMeter, measured: Iterator[NodeFlow], trajectory: Trajectory | None, dense: bool
) -> CameraPath:
    camera = meter.camera
    wobble: Float16 = spool.zeros((len(camera.timeline), *meter.shape, 2), np.float16)
    intervals = capture_intervals(camera)
    for shot in camera.shots:
        has_bob = trajectory is not None and shot.stop - shot.start >= FRAMES_MIN
        bob = bob_of(trajectory, shot, camera.timeline.interval_s) if trajectory and has_bob else None
        corrector, tail = _Corrector(camera, intervals, shot, bob, dense), None
        for window, flows in _windows(islice(measured, shot.stop - shot.start), shot):
            correction = corrector.correction(window, flows)
            if tail is not None:
                fade = np.linspace(-0.5, 1.5, len(tail), dtype=np.float32).clip(0, 1)[:, None, None]
                correction[: len(tail)] = tail + fade * (correction[: len(tail)] - tail)
            tail = correction[-2 * OVERLAP_FRAMES :].copy()
            wobble[window] = _composed(camera, window, _without_folds(correction, camera.geometry.half_extent))
            spool.release(wobble)
            spool.release(camera.wobble)
            heap.trim()
    return replace(camera, wobble=wobble)


def _flows(meter: FlowMeter, images: Iterator[UInt8]) -> Iterator[NodeFlow]:
    for shot in meter.camera.shots:
        triples = enumerate(with_neighbours(islice(images, shot.stop - shot.start)), shot.start)
        yield from map_in_order(lambda one: meter.measure(*one), triples, meter.threads)


def _counted(flows: Iterator[NodeFlow], progress: FrameProgress | None) -> Iterator[NodeFlow]:
    for done, flow in enumerate(flows, start=1):
        if progress:
            progress(done)
        yield flow


def _windows(flows: Iterator[NodeFlow], shot: slice) -> Iterator[tuple[slice, list[NodeFlow]]]:
    """Yield frame ranges that overlap by twice OVERLAP_FRAMES, each with its flows."""
    start, held = shot.start, list(islice(flows, WINDOW_FRAMES + 2 * OVERLAP_FRAMES))
    yield slice(start, start + len(held)), held
    while more := list(islice(flows, WINDOW_FRAMES)):
        start, held = start + WINDOW_FRAMES, held[WINDOW_FRAMES:] + more
        yield slice(start, start + len(held)), held


@dataclass(frozen=True, slots=True)
class _Corrector:
    """Computes the corrections of the windows of one shot."""

    camera: CameraPath
    intervals: Float
    shot: slice
    bob: Bob | None
    dense: bool

    def correction(self, window: slice, flows: list[NodeFlow]) -> Complex64:
        camera, pairs = self.camera, slice(window.start, window.stop - 1)
        total = np.zeros((len(flows), *flows[0].weight.shape), np.complex64)
        if len(flows) < FRAMES_MIN:
            return total
        extent, interval_s = camera.geometry.half_extent, camera.timeline.interval_s
        tracks = node_tracks(flows, camera.step[pairs], self.intervals[pairs], extent)
        bob = self.bob and self.bob.part(slice(window.start - self.shot.start, window.stop - self.shot.start))
        if bob is not None and bob.amount.any():
            bending = slow_bending(camera.wobble[window].astype(np.float64), extent, interval_s)
            total -= bob.amount.astype(np.float32)[:, None, None] * _on_grid(bending, total.shape[1:])
            total += parallax_correction(tracks.corrected(total), bob, interval_s)
        tracks = tracks.corrected(total)
        subject = self._subject(window, tracks)
        if subject is not None:
            tracks = replace(tracks, weight=tracks.weight * (1 - subject))
        if self.dense:
            total += dense_correction(tracks, interval_s)
        if subject is not None:  # a face may be skewed with its frame, but not bent
            fields = total[..., None].view(np.float32).astype(np.float64)
            total += subject * (nearest_affine(fields, subject[..., None].astype(np.float64)) @ (1, 1j) - total)
        total *= _shake_gain(camera.step[pairs], interval_s)[:, None, None]
        return total

    def _subject(self, window: slice, tracks: NodeTracks) -> Float32 | None:
        """How far (n, rows, cols) each node belongs to a subject that moves by itself, from 0 to 1.

        The analysis also takes the far end of a corridor for a subject; the parallax explains its acceleration.
        """
        subject, interval_s = self.camera.subject, self.camera.timeline.interval_s
        cover = None if subject is None else subject_weight(subject, window, interval_s)
        if cover is None:
            return None
        inside = _on_grid(np.stack([cover, cover], axis=-1), tracks.nodes.shape).real
        weight = inside * tracks.weight
        calm = weight * np.interp(np.abs(tracks.acceleration), OWN_MOTION_RANGE, (1, 0))
        sums = np.column_stack(
            [calm.sum(axis=(1, 2)), weight.sum(axis=(1, 2)) + UNTRACKED_SUBJECT * inside.sum(axis=(1, 2))]
        )
        calm_sum, total = gaussian_mean(sums, in_frames(SHAKE_S, interval_s)).T
        own = np.interp(calm_sum / np.maximum(total, 1), CALM_RANGE, (1, 0))
        return np.asarray(inside * own[:, None, None], np.float32)


def _shake_gain(step: Float, interval_s: float) -> Float32:
    """(n,) 0 where the camera is still, and 1 where it shakes, from its steps (n-1, 4)."""
    change = np.abs(np.diff(to_complex(step), axis=0)) ** 2
    rms = np.sqrt(gaussian_mean(np.pad(change.sum(axis=1), 1, mode="edge"), in_frames(SHAKE_S, interval_s)))
    return np.interp(rms, SHAKE_RANGE, (0, 1)).astype(np.float32)


def _on_grid(values: Float, shape: tuple[int, ...]) -> Complex64:
    """Interpolate values (n, rows, cols, 2) of a mesh on a finer grid."""
    nodes = node_positions(shape[0], shape[1], (1, 1)).reshape(1, -1, 2)
    fine = sample(values, np.broadcast_to(nodes, (len(values), *nodes.shape[1:])), (1, 1))
    return fine.astype(np.float32).view(np.complex64).reshape(-1, *shape)


def _without_folds(correction: Complex64, extent: tuple[float, float]) -> Complex64:
    """Limit the length of a correction, and spread its steep edges over more cells."""
    field = correction / np.maximum(np.abs(correction) / CORRECTION_MAX, 1)
    return limit_strain(np.asarray(field, np.complex64), extent)


def _composed(camera: CameraPath, window: slice, correction: Complex64) -> Float16:
    """Return the wobble (n, rows, cols, 2) that applies a correction on top of the camera's own."""
    extent, fields = camera.geometry.half_extent, correction[..., None].view(np.float32)
    nodes = node_positions(*correction.shape[1:], extent).reshape(1, -1, 2)
    wobble = np.empty(fields.shape, np.float16)
    for index, (field, coarse) in enumerate(zip(fields, camera.wobble[window], strict=True)):
        # The correction is known where a point is, and the wobble is needed where it is shown.
        shift = sample(field[None], nodes + field.reshape(nodes.shape), extent)
        wobble[index] = (shift + sample(coarse[None], nodes + shift, extent)).reshape(field.shape)
    return wobble
