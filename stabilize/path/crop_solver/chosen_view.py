"""`--lock-at`: register every frame of a shot to one chosen frame, which is itself neither bent nor rotated."""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Timeline
from stabilize.core.motion import shot_containing
from stabilize.errors import UsageError
from stabilize.geometry.crop import half_size
from stabilize.geometry.grid import node_points, sample
from stabilize.geometry.similarity import Complex, complex_points, poses_from_frame, real_points, to_complex, to_real
from stabilize.notes.messages import Message, Option
from stabilize.runtime import spool

INVERSION_STEPS = 3  # each leaves an error of the wobble's gradient, a few percent, times the previous one


def check_lock_time(lock_at_s: float, duration_s: float) -> None:
    """Raise UsageError if the time of the chosen frame lies beyond the frames that are stabilised."""
    if lock_at_s >= duration_s:
        raise UsageError(
            Message(
                Option("--lock-at", f"{lock_at_s:g}"),
                f" s: the frames end at {duration_s:.2f} s; give an earlier time, counted from ",
                Option("--start"),
                " if that is set",
            )
        )


def chosen_frame(timeline: Timeline, lock_at_s: float) -> int:
    """Return the index of the frame whose timestamp is nearest to a time since the first frame."""
    return int(np.abs(timeline.time_s - lock_at_s).argmin())


def with_frame_unbent(camera: CameraPath, frame: int) -> CameraPath:
    """Return the camera path in which the shot of one frame is rectified to the shape of that frame.

    That frame then has no wobble, and the others also get the displacement that would have been removed from it.
    """
    shot = shot_containing(camera.shots, frame)
    extent, chosen_wobble = camera.geometry.half_extent, camera.wobble[frame : frame + 1]
    if not chosen_wobble.any():
        return camera
    nodes = node_points(camera.wobble.shape[1:3], extent)
    S_frame_chosen = poses_from_frame(to_complex(camera.step[shot.start : shot.stop - 1]), frame - shot.start)
    wobble = spool.resized(camera.wobble, len(camera.wobble))
    for chunk in spool.chunks(len(S_frame_chosen), wobble):
        turn, shift = S_frame_chosen[chunk, :1], S_frame_chosen[chunk, 1:]
        in_chosen = rectified = real_points((complex_points(nodes) - shift) / turn)
        for _ in range(INVERSION_STEPS):  # the rectified point that the chosen frame shows at each node
            rectified = in_chosen - sample(chosen_wobble, rectified.reshape(1, -1, 2), extent).reshape(in_chosen.shape)
        in_frame = real_points(turn * complex_points(rectified) + shift)
        displacement = in_frame + sample(wobble[shot][chunk], in_frame, extent) - nodes
        wobble[shot][chunk] = displacement.reshape(wobble[shot][chunk].shape)
    wobble[frame] = 0  # exactly, so that it passes through without interpolation
    return replace(camera, wobble=wobble)


def largest_upright_view(
    S_frame_chosen: Complex, room: Float, span: Float, *, follows_roll: bool = True, pixel: Float | None = None
) -> Float:
    """Return the poses (n, 4) of the largest window of the chosen frame that all frames contain; of scale 0 if none.

    Args:
        S_frame_chosen: (n, 2) result of `poses_from_frame`.
        room: (n, 4) how far the window may reach from the centre of each frame, to the right, bottom, left and top.
        span: (2,) half the size of the output.
        follows_roll: Whether the window turns and zooms with the scene. Otherwise only its centre follows.
        pixel: (2,) size of a pixel, to which the centre is rounded, so that the window can be a plain crop.
    """
    from scipy.optimize import linprog  # imported late: most runs do not need SciPy

    turn, shift = S_frame_chosen.T
    shape = turn if follows_roll else np.ones_like(turn)
    outward = np.array([1, 1j, -1, -1j])
    # The window's centre c in the chosen frame and its scale s keep Re((turn c + shift) / outward) + s half <= room.
    towards_side = turn[:, None] / outward
    half = np.tile(half_size(real_points(shape), span), 2)
    rows = np.stack([towards_side.real, -towards_side.imag, half], axis=-1).reshape(-1, 3)
    free = (room - (shift[:, None] / outward).real).ravel()
    result = linprog([0, 0, -1], rows, free, bounds=(None, None))
    if result.x is None or result.x[2] <= 0:
        return np.zeros((len(turn), 4))
    centre = result.x[:2].copy()
    # The optimum is rarely unique along one axis, where the window should stay as near to the middle as it can.
    for axis in range(2):
        slack = (free - rows @ [*centre, result.x[2]]).clip(min=0)
        approach = -rows[:, axis] * centre[axis]  # by which each slack shrinks on the whole way to the middle
        centre[axis] *= 1 - np.min(slack[approach > 0] / approach[approach > 0], initial=1)
    centre = centre if pixel is None else pixel * np.round(centre / pixel)
    scale = ((free - rows[:, :2] @ centre) / rows[:, 2]).min()  # exact, whatever the solver's tolerance
    return to_real(np.column_stack([max(scale, 0) * shape, turn * complex(*centre) + shift]))
