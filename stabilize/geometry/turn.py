"""Move the image as the lens would if the camera turned, instead of shifting it.

A turn is named by its *shift*: the mean motion of the frame, to first order. Steps and crop poses therefore keep their
four numbers, and a turn differs from the similarity with the same numbers only by its change of perspective.
Points are complex numbers x + iy in the unit frame. docs/internals/method.md derives the equations.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16
from stabilize.core.view_lens import ViewLens
from stabilize.geometry.grid import node_points
from stabilize.geometry.similarity import Complex, complex_points, real_points, to_complex, to_real
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_sum
from stabilize.geometry.wobble import compose_wobble
from stabilize.runtime import spool

ANGLE_MAX_RAD = 0.5  # Beyond it, the edge of a wide pinhole would cross the horizon, so the rest of a shift slides.
DEPTH_MIN = 0.2  # of a turned ray, as a fraction of the focal length; it keeps every point finite
GAIN_MIN = 0.5  # Near its rim, the model of a fisheye hardly moves.
CHUNK_FRAMES = 64  # so few that the intermediate arrays stay in the processor's cache


def flow_of_turn(points: Complex, curvature: Float | float, distortion: Float | float) -> Complex:
    """Return the velocities (2, ..., k) of points (k,) in turns that move the centre at unit speed along x and y."""
    squared_radius = points.real**2 + points.imag**2
    depth = 1 - distortion * squared_radius
    radial = points * (curvature - 2 * distortion * depth) / (1 + distortion * squared_radius)
    return np.array([depth + points.real * radial, 1j * depth + points.imag * radial])


def view_lens(values: Float, nodes: Float) -> ViewLens:
    """Return the lenses with these curvatures and distortions (n, 2), whose shift is that of the mesh nodes (k, 2)."""
    curvature, distortion = values.T
    gain = np.empty((len(curvature), 2))
    for frames in spool.chunks(len(gain)):
        along_x, along_y = flow_of_turn(complex_points(nodes), curvature[frames, None], distortion[frames, None])
        gain[frames] = np.column_stack([along_x.real.mean(axis=1), along_y.imag.mean(axis=1)])
    return ViewLens(curvature, distortion, gain, np.zeros(len(gain), complex))


def local_gain(points: Float, lens: ViewLens) -> Float:
    """Return how far (..., m, 2) small turns along x and y move points (..., m, 2) along that axis, per unit shift."""
    along_x, along_y = flow_of_turn(complex_points(points), lens.curvature, lens.distortion)
    return np.asarray(np.stack([along_x.real, along_y.imag], axis=-1) / lens.gain)


def subject_turns(subject_step: Float, centre: Float, camera_step: Float, lens: ViewLens) -> Float:
    """Rename a subject's steps (m, 4) by the shift of the turn that would follow its centre (m, 2)."""
    rigid = (to_complex(camera_step)[:, 0] - 1) * complex_points(centre)
    factor, shift = to_complex(subject_step).T
    by_turn = real_points((factor - 1) * complex_points(centre) + shift - rigid)
    gain = local_gain(centre.clip(-1, 1), lens).clip(min=GAIN_MIN)
    return np.hstack([subject_step[:, :2], subject_step[:, 2:] + by_turn * (1 / gain - 1)])


def turn_points(points: Complex, shift: Complex, lens: ViewLens) -> Complex:
    """Return where points (k,) or (m, k) are (m, k) after each of m turns (m,). The rotation is exact."""
    arc = _arc(shift, lens)
    root = np.sqrt(lens.curvature)
    turned_part = ANGLE_MAX_RAD / np.maximum(root * np.abs(arc), ANGLE_MAX_RAD)
    arc = turned_part * arc
    angle = root * np.abs(arc)
    # Rodrigues' formula, written so that it also holds where the curvature is 0.
    sine = (arc * np.sinc(angle / np.pi))[:, None]
    versine = (-lens.curvature / 2 * np.sinc(angle / (2 * np.pi)) ** 2 * arc)[:, None]
    distortion, has_distortion = lens.distortion[:, None], lens.distortion.any()
    depth = 1 - distortion * (points.real**2 + points.imag**2) if has_distortion else 1.0
    along_arc = points.real * arc.real[:, None] + points.imag * arc.imag[:, None]
    lateral = points + sine * depth + versine * along_arc
    depth = np.cos(angle)[:, None] * depth - (lens.curvature * np.sinc(angle / np.pi))[:, None] * along_arc
    if has_distortion:  # the root of the quadratic equation that projects the ray
        depth = (depth + np.sqrt(depth**2 + 4 * distortion * (lateral.real**2 + lateral.imag**2))) / 2
    return np.asarray(lateral * (1 / np.maximum(depth, DEPTH_MIN)) + ((1 - turned_part) * shift)[:, None])


def apply_turns(points: Float, pose: Float, lens: ViewLens | None) -> Float:
    """Map points (k, 2) or (m, k, 2) to (m, k, 2) by m steps or crop poses (m, 4), whose shifts turn the view.

    For steps, `lens` is that of the later frames. Without a lens, they are similarities.
    """
    factor, shift = to_complex(pose).T
    rolled = factor[:, None] * complex_points(points)
    if lens is None:
        return real_points(rolled + shift[:, None])
    return real_points(turn_points(rolled + lens.slide[:, None], shift - lens.slide, lens))


def steps_between_views(step: Complex, shift: Complex, lens: ViewLens) -> Complex:
    """Return the similarities (n-1, 2) that carry the crop from frame to frame, where it has the shifts (n,).

    They differ from the camera's steps (n-1, 2) in second order, because turns about different axes add up to a roll,
    and because a roll exchanges the two gains. The third order is left out.
    """
    factor, step_shift = step.T
    later, turn = lens[1:], (shift - lens.slide)[:-1]
    rolled_arc = factor * _arc(turn, lens[:-1])
    step_arc, next_arc = _arc(step_shift, later), _arc((shift - lens.slide)[1:], later)
    # The roll is the solid angle that the three turns enclose.
    roll = later.curvature / 2 * (step_arc.conj() * rolled_arc - next_arc.conj() * (rolled_arc + step_arc)).imag
    rolled_turn = rolled_arc.real * later.gain[:, 0] + 1j * rolled_arc.imag * later.gain[:, 1]
    view_factor = factor * np.exp(1j * roll)
    return np.column_stack([view_factor, step_shift + rolled_turn - view_factor * turn])


def turned_wobble(wobble: Float16, shift: Complex, lens: ViewLens, extent: tuple[float, float]) -> Float:
    """Return the wobble (m, rows, cols, 2) with which a plain crop at the shifts (m,) shows the turned view."""
    nodes, turn = complex_points(node_points(wobble.shape[1:3], extent)), shift - lens.slide
    perspective = (turn_points(nodes - turn[:, None], turn, lens) - nodes).reshape(wobble.shape[:3])
    perspective[turn == 0] = 0  # exactly, so that such a frame can pass through without interpolation
    # Between the nodes, a mesh cuts across the curve. Its mean error is a twelfth of the second difference.
    for axis in (1, 2):
        ends = [(0, 0), (0, 0), (0, 0)]
        ends[axis] = 1, 1
        if perspective.shape[axis] > 2:
            perspective -= np.pad(np.diff(perspective, 2, axis), ends, "edge") / 12
    return compose_wobble(wobble.astype(np.float64), real_points(perspective), extent)


def interpolation_error(pose: Float, lens: ViewLens, mesh_shape: tuple[int, ...]) -> Float:
    """Return how far (m, 2) in x and y a mesh may render the turns of m crop poses from their exact places."""
    cell = 2 / (max(mesh_shape) - 1)
    arc = _arc(to_complex(pose)[:, 1] - lens.slide, lens)
    return np.asarray(cell**2 / 4 * lens.curvature[:, None] * np.abs(real_points(arc)))


def turn_frames(camera: CameraPath, frames: slice, shift: Complex) -> None:
    """Make the turns (m,) of some frames of a shot a part of their wobble and their steps, in place."""
    assert camera.lens is not None
    lens, wobble, pairs = camera.lens[frames], camera.wobble[frames], slice(frames.start, frames.stop - 1)
    camera.step[pairs] = to_real(steps_between_views(to_complex(camera.step[pairs]), shift, lens))
    for chunk in spool.chunks(len(wobble), wobble, size=CHUNK_FRAMES):
        wobble[chunk] = turned_wobble(wobble[chunk], shift[chunk], lens[chunk], camera.geometry.half_extent)


def with_turns(camera: CameraPath, shift: Complex) -> CameraPath:
    """Return the camera path without a lens, whose rectified frames are turned by the shifts (n,)."""
    if camera.lens is None:
        return camera
    turned = replace(camera, step=camera.step.copy(), wobble=spool.resized(camera.wobble, len(camera.wobble)))
    for shot in camera.shots:
        turn_frames(turned, shot, shift[shot])
    return replace(turned, lens=None)


def without_turns(turned: CameraPath, camera: CameraPath, shift: Complex) -> CameraPath:
    """Undo `with_turns(camera, shift)` in `turned`, whose wobble has since been refined."""
    if camera.lens is None:
        return turned
    extent, wobble = camera.geometry.half_extent, spool.zeros(turned.wobble.shape, np.float16)
    nodes = complex_points(node_points(wobble.shape[1:3], extent))
    for chunk in spool.chunks(len(wobble), wobble, turned.wobble, size=CHUNK_FRAMES):
        perspective = turn_points(nodes, -shift[chunk], camera.lens[chunk]) + shift[chunk, None] - nodes
        inner = real_points(perspective).reshape(wobble[chunk].shape)
        wobble[chunk] = compose_wobble(turned.wobble[chunk].astype(np.float64), inner, extent)
    return replace(camera, wobble=wobble)


def fast_shift(camera: CameraPath, sigma_s: float) -> Complex:
    """Return the shifts (n,) of a crop that removes the camera's motion faster than a Gaussian of `sigma_s`."""
    shift = np.zeros(len(camera.timeline), complex)
    for shot in camera.shots:
        track = running_sum(camera.step[shot.start : shot.stop - 1, 2:])
        shift[shot] = complex_points(track - gaussian_mean(track, in_frames(sigma_s, camera.timeline.interval_s)))
    return shift


def _arc(shift: Complex, lens: ViewLens) -> Complex:
    """Return the angles of turns (m,) times the focal length, in the direction in which they move the centre."""
    return np.asarray(shift.real / lens.gain[:, 0] + 1j * shift.imag / lens.gain[:, 1])
