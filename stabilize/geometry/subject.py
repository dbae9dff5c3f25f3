"""Protect a foreground subject, such as a face, from being bent by the mesh correction of the background.

Inside the subject, the wobble is replaced by an affine field, which keeps straight lines straight. A rolling shutter
skews each object in proportion to its own speed in the image, so this affine correction is applied only to the degree
that the subject shakes with the background.

That degree is measured in two frequency bands. In a selfie, the fast *tremor* of the wrist moves face and background
alike, whereas the slower *swings* of the arm move them differently.
"""

import numpy as np

from stabilize.core import Float, Float16, Subject, UInt8
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.grid import node_points
from stabilize.geometry.parameters import SubjectProtectionParameters
from stabilize.geometry.similarity import Complex, complex_points, to_complex
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, smoothstep
from stabilize.geometry.wobble import overlapping_chunks
from stabilize.runtime import spool


def displacement_at(step: Float, points: Float) -> Complex:
    """Return the displacement x + iy (m,) that each similarity (m, 4) gives to the corresponding point (m, 2)."""
    scaled_rotation, shift = to_complex(step).T
    position = complex_points(points)
    return np.asarray(scaled_rotation * position + shift - position)


def protect_subject(
    wobble: Float16,
    step: Float,
    subject: Subject,
    shot: slice,
    interval_s: float,
    *,
    parameters: SubjectProtectionParameters | None = None,
) -> None:
    """Replace the wobble inside the subject by an affine field, in one shot.

    Args:
        wobble: (n, rows, cols, 2) displacements of the whole video, in units. They are changed in place.
        step: (n-1, 4) similarities of the background from each frame to the next.
        subject: The subject. Nothing changes if it is small or its outline is unknown.
        shot: The frames to process.
        interval_s: Time between frames.
        parameters: Thresholds; None selects the defaults.
    """
    parameters = parameters or SubjectProtectionParameters()
    area = subject.share[shot]
    if subject.cover is None or shot.stop - shot.start < 2 or area.max() <= parameters.area_range[0]:
        return
    strength = np.interp(area, parameters.area_range, (0, 1))[:, None, None, None]
    tremor_gain, swing_gain = shake_gains(step, subject, shot, interval_s, parameters).T[..., None, None, None]
    wobble, cover = wobble[shot], subject.cover[shot]
    sigma = in_frames(parameters.tremor_sigma_s, interval_s)
    # `padded` is the chunk with enough frames around it for the filter, and `padded[inner]` is the chunk itself.
    for chunk, inner, padded in overlapping_chunks(wobble, int(KERNEL_SIGMAS * sigma) + 2):
        padded_cover = cover[chunk.start - inner.start :][: len(padded)]
        mask = gaussian_mean(node_mask(padded_cover, parameters.edge_cells), sigma)[inner, ..., None]
        swings = gaussian_mean(padded.astype(np.float64), sigma)[inner]
        tremor = padded[inner] - swings
        affine = nearest_affine(tremor_gain[chunk] * tremor + swing_gain[chunk] * swings, mask)
        wobble[chunk] += (strength[chunk] * mask * (affine - padded[inner])).astype(np.float16)
        spool.release(cover)  # free the memory pages of this disk-backed array


def subject_weight(
    subject: Subject, frames: slice, interval_s: float, parameters: SubjectProtectionParameters | None = None
) -> Float | None:
    """Return how strongly (n, rows, cols) each mesh node is protected in some frames of a shot, from 0 to 1.

    The result is None if the subject is too small in all of these frames, or if its outline is unknown.
    """
    parameters = parameters or SubjectProtectionParameters()
    area = subject.share[frames]
    if subject.cover is None or area.max() <= parameters.area_range[0]:
        return None
    mask = node_mask(subject.cover[frames], parameters.edge_cells)
    mask = gaussian_mean(mask, in_frames(parameters.tremor_sigma_s, interval_s))
    strength = np.interp(area, parameters.area_range, (0, 1))
    return np.asarray(strength[:, None, None] * mask)


def shake_gains(
    step: Float, subject: Subject, shot: slice, interval_s: float, parameters: SubjectProtectionParameters
) -> Float:
    """Return the fractions (n, 2) of the background's tremor and swings that the subject has around each frame.

    Each is the slope of a local regression of the subject's velocity on the background's, clipped to 0 to 1.
    """
    pairs = slice(shot.start, shot.stop - 1)
    confidence, centre = subject.weight[pairs], subject.centre[pairs]
    background = displacement_at(step[pairs], centre)
    foreground = np.where(confidence > 0, displacement_at(subject.step[pairs], centre), background)
    velocity = np.column_stack([foreground, background]).view(np.float64).reshape(-1, 2, 2)
    without_tremor = gaussian_mean(velocity, in_frames(parameters.tremor_sigma_s, interval_s))
    without_swings = gaussian_mean(velocity, in_frames(parameters.swing_sigma_s, interval_s))
    # The axes are: pair, tremor or swings, subject or background, x or y.
    bands = np.stack([velocity - without_tremor, without_tremor - without_swings], axis=1)
    background_bands = bands[:, :, 1:]
    products = confidence[:, None, None] * (bands * background_bands).sum(axis=3)
    moments = gaussian_mean(products, in_frames(parameters.window_sigma_s, interval_s))
    covariance, background_variance = moments[..., 0], moments[..., 1]
    gain = covariance / (background_variance + (parameters.shake_floor_units / rate_factor(interval_s)) ** 2)
    return np.pad(gain.clip(0, 1), ((0, 1), (0, 0)), mode="edge")


def nearest_affine(fields: Float, weight: Float) -> Float:
    """Return the affine least-squares fit of each mesh (n, rows, cols, 2), with node weights (n, rows, cols, 1)."""
    frames, rows, cols, _ = fields.shape
    design = np.column_stack([node_points((rows, cols), (1, 1)), np.ones(rows * cols)])
    weighted = (weight.reshape(frames, 1, -1) + 1e-6) * design.T  # the offset keeps a frame without weights solvable
    coefficients = np.linalg.solve(weighted @ design, weighted @ fields.reshape(frames, -1, 2))
    return np.asarray(design @ coefficients).reshape(fields.shape)


def node_mask(cover: UInt8, edge_cells: int) -> Float:
    """Convert the subject's cover of each mesh cell, from 0 to 255, to a soft mask (n, rows, cols) of the nodes.

    The mask is 1 at the corners of cells that are at least half covered, and falls to 0 within `edge_cells` cells.
    """
    cells = np.pad((cover / 128).clip(0, 1), ((0, 0), (1, 1), (1, 1)))
    mask = np.maximum.reduce([cells[:, 1:, 1:], cells[:, 1:, :-1], cells[:, :-1, 1:], cells[:, :-1, :-1]])
    for _ in range(edge_cells - 1):
        padded = np.pad(mask, ((0, 0), (1, 1), (1, 1)))
        neighbours = [padded[:, 2:, 1:-1], padded[:, :-2, 1:-1], padded[:, 1:-1, 2:], padded[:, 1:-1, :-2]]
        mask = np.maximum(mask, np.maximum.reduce(neighbours) - 1 / edge_cells)
    return smoothstep(mask, 0, 1)
