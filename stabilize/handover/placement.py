"""Approximate each frame's warp by a transform (a similarity) and by a corner pin (a homography).

Most editors can move a frame only as a whole. The nearest such motion can reach beyond the frame where the warp does
not, so it is then moved back inside: an editor would show an empty edge there.
Coordinates are in display orientation: x points right, y points down, and angles are clockwise.
"""

from dataclasses import dataclass
from typing import Literal

import numpy as np
from scipy.ndimage import convolve1d, maximum_filter1d

from stabilize.core import Float, StablePath
from stabilize.geometry.similarity import Complex, complex_points, inverse, nearest_similarity, real_points
from stabilize.handover.maps import Size, identity_map, input_size, output_size, warp_map
from stabilize.motion.fitting.models import homography
from stabilize.runtime.progress import StageProgress

type Fit = Literal["transform", "corner pin"]
CORNER_NAMES = ("upper_left", "upper_right", "lower_left", "lower_right")
CORNERS = np.array([[0.0, 0], [1, 0], [0, 1], [1, 1]])
ROUNDING_PX = 1e-3  # A warp field is float32, so a corner that is on the frame's edge may seem this far beyond it.
FADE_S = 0.5  # before and after a frame whose corner is moved, so that the move adds no vibration
ZOOM_MAX = 4.0  # A path that needs more to hide its border has left the frame, and no zoom can help.


@dataclass(frozen=True, slots=True)
class Placement:
    """The transform and the corner pin that approximate the warp of each of n frames."""

    input_size: Size
    output_size: Size
    pixel_aspect: float
    """Width of a pixel in pixel heights."""
    transform: Complex
    """(n, 2) similarities from the input frame to the output frame, about their centres, in pixel heights."""
    H_output_input: Float
    """(n, 3, 3) the corner pin, between positions that are fractions of the width and height."""
    error_px: dict[Fit, float]
    """RMS distance of each approximation from the warp, in input pixels."""
    added_zoom: dict[Fit, float]
    """The largest factor by which each approximation was enlarged to hide empty edges."""

    @property
    def corners_px(self) -> Float:
        """The positions (n, 4, 2) of the input's CORNERS, from the output's upper left corner."""
        return project(self.H_output_input, CORNERS) * self.output_size

    @property
    def crop_px(self) -> Float:
        """The positions (n, 4, 2) of the output's CORNERS in the input frame."""
        return project(np.linalg.inv(self.H_output_input).astype(np.float64), CORNERS) * self.input_size

    @property
    def shift_px(self) -> Float:
        """The translation (n, 2) of the frame's centre, in pixels."""
        return np.column_stack([self.transform[:, 1].real / self.pixel_aspect, self.transform[:, 1].imag])

    @property
    def rotation_deg(self) -> Float:
        """The clockwise rotation (n,) about the centre, without jumps of 360 degrees."""
        return np.asarray(np.degrees(np.unwrap(np.angle(self.transform[:, 0]))))

    @property
    def scale(self) -> Float:
        """The scale factor (n,) about the centre."""
        return np.abs(self.transform[:, 0])


def fit_placement(path: StablePath, progress: StageProgress | None = None) -> Placement:
    """Fit a transform and a corner pin to the warp of each frame of a path, by least squares.

    Neither leaves an output pixel empty, unless the path asks for black borders or for an expanded canvas.
    """
    geometry, frames = path.geometry, len(path.timeline)
    size_in, size_out = input_size(path), output_size(path)
    aspect = 1 / geometry.pixel_aspect if geometry.lies_on_its_side else geometry.pixel_aspect
    square_in, square_out = np.array([size_in, size_out]) * (aspect, 1)  # a similarity needs centred, square pixels
    nodes = identity_map(*warp_map(path, 0).shape[:2]).reshape(-1, 2)
    S_input_output, H_input_output = np.zeros((frames, 2), np.complex128), np.zeros((frames, 3, 3))
    for frame in range(frames):
        warped = warp_map(path, frame).reshape(-1, 2)
        S_input_output[frame] = nearest_similarity((warped[None] - 0.5) * square_in, (nodes - 0.5) * square_out)[0][0]
        H_input_output[frame] = homography(nodes, warped, np.ones(len(nodes)))
        if progress:
            progress("fit", frame + 1, frames)

    def by_transform(similarities: Complex, points: Float) -> Float:
        centred = complex_points((points - 0.5) * square_out)
        return np.asarray(real_points(similarities[:, :1] * centred + similarities[:, 1:]) / square_in + 0.5)

    transform_zoom, pin_zoom = np.ones((2, frames))
    if path.border != "black" and max(path.margin) <= 0:
        corners = outermost_pixels(size_out)
        transform_zoom = _zoom_to_fit(path, by_transform(S_input_output, np.vstack([corners, (0.5, 0.5)])))
        S_input_output[:, 0] /= transform_zoom
        if path.border != "crop":  # The whole of a filled border must go, which is too much for the corners alone.
            pin_zoom = _zoom_to_fit(path, project(H_input_output, np.vstack([corners, (0.5, 0.5)])))
        window = project(H_input_output, 0.5 + (corners - 0.5) / pin_zoom[:, None, None])
        H_input_output = _homographies(corners, _move_into_frame(path, window))

    squared_errors = np.zeros(2)
    for frame in range(frames):
        one = slice(frame, frame + 1)
        fitted = np.concatenate([by_transform(S_input_output[one], nodes), project(H_input_output[one], nodes)])
        squared_errors += np.sum(((fitted - warp_map(path, frame).reshape(-1, 2)) * size_in) ** 2, axis=(1, 2))
    transform_error_px, pin_error_px = np.sqrt(squared_errors / (frames * len(nodes))).tolist()
    return Placement(
        size_in,
        size_out,
        aspect,
        inverse(S_input_output),
        np.linalg.pinv(H_input_output).astype(np.float64),
        error_px={"transform": transform_error_px, "corner pin": pin_error_px},
        added_zoom={"transform": float(transform_zoom.max()), "corner pin": float(pin_zoom.max())},
    )


def outermost_pixels(size: Size) -> Float:
    """Return the centres (4, 2) of the pixels in the CORNERS of an image, as fractions of its width and height."""
    return np.asarray(CORNERS + (0.5 - CORNERS) / np.maximum(size, 2))


def project(homographies: Float, points: Float) -> Float:
    """Map points (k, 2) or (n, k, 2) by n homographies (n, 3, 3), to (n, k, 2)."""
    mapped = points @ homographies[:, :, :2].swapaxes(1, 2) + homographies[:, None, :, 2]
    return np.asarray(mapped[..., :2] / mapped[..., 2:])


def _homographies(corners: Float, targets: Float) -> Float:
    """Return the homographies (n, 3, 3) that map four points (4, 2) exactly to four others (n, 4, 2)."""
    homogeneous = np.column_stack([corners, np.ones(4)])
    equations = np.zeros((len(targets), 4, 2, 8))
    equations[:, :, 0, :3] = equations[:, :, 1, 3:6] = homogeneous
    equations[..., 6:] = -targets[..., None] * corners[:, None]
    entries = (np.linalg.pinv(equations.reshape(-1, 8, 8)) @ targets.reshape(-1, 8, 1))[..., 0]
    return np.column_stack([entries, np.ones(len(targets))]).reshape(-1, 3, 3)


def _frame_limits(path: StablePath) -> tuple[Float, Float]:
    """Return the upper left and the lower right pixel centre (2,) inside the input's black bars, as fractions."""
    left, top, right, bottom = np.roll(path.geometry.bars.sides, (path.geometry.rotation or 0) // 90)
    inset_px, size = 0.5 - ROUNDING_PX, input_size(path)
    return (np.array([left, top]) + inset_px) / size, 1 - (np.array([right, bottom]) + inset_px) / size


def _zoom_to_fit(path: StablePath, window: Float) -> Float:
    """Return the zoom (n,) that brings windows (n, 5, 2), four corners and the centre, inside the frame.

    It is constant in each shot, so it adds no motion.
    """
    lowest, highest = _frame_limits(path)
    centre = window[:, 4:]
    reach = window[:, :4] - centre
    room = np.where(reach > 0, highest - centre, centre - lowest).clip(min=1e-9)
    zoom = (np.abs(reach) / room).max(axis=(1, 2)).clip(1, ZOOM_MAX)
    for shot in path.shots:
        zoom[shot] = zoom[shot].max()
    return np.asarray(zoom)


def _move_into_frame(path: StablePath, window: Float) -> Float:
    """Move each corner of the windows (n, 4, 2) inside the frame. The others stay, so the fit changes least."""
    lowest, highest = _frame_limits(path)
    radius = max(round(FADE_S / 2 / path.timeline.interval_s), 1)
    weights = np.hanning(2 * radius + 3)[1:-1]

    def envelope(excess: Float) -> Float:
        """Return a smooth curve that is nowhere below the excess, as the mean of maxima that all include it."""
        maxima = maximum_filter1d(excess.clip(min=0), len(weights), axis=0, mode="nearest")
        return np.asarray(convolve1d(maxima, weights / weights.sum(), axis=0, mode="nearest"))

    moved = window.copy()
    for shot in path.shots:
        moved[shot] += envelope(lowest - window[shot]) - envelope(window[shot] - highest)
    return moved
