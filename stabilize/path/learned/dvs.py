"""The solvers of Deep Online Fused Video Stabilization (Shi et al., WACV 2022): a network rotates a virtual camera.

This module runs networks of the published layout, and `dvs_narrow` the bundled one. Every 40 ms the network gets the
real camera's poses within 0.4 s, the virtual camera's last poses and the optical flow, and predicts the next rotation.
The authors' program lets the output leave the frame; here the virtual camera turns back as far as the crop requires.

Orientations are rotations from the world to the camera.
"""

from collections.abc import Callable, Sequence
from functools import partial

import cv2
import numpy as np
from scipy.spatial.transform import Rotation, RotationSpline, Slerp

from stabilize.core import CameraPath, Float
from stabilize.errors import UsageError
from stabilize.geometry.crop import place
from stabilize.geometry.grid import node_positions
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.similarity import inverse, to_complex, to_real
from stabilize.notes.messages import Message, Option
from stabilize.path.learned.dvs_narrow import residual_flow, steer_camera
from stabilize.path.learned.dvs_published import REACH_STEPS, STEP_S, turns_by_frame
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.rotation.path import RotationPath
from stabilize.path.rotation.solver import NO_ROTATION, solve_rotation
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig

FLOW_PX = (480, 270)  # width, height
# Outputs that are discarded at the start of a shot. From an empty memory, the published network's first one is off by
# 3 degrees, and its second by 0.4.
SETTLING_STEPS = 10
NO_PUBLISHED_WEIGHTS = Message(
    "the solver 'dvs-compat' reproduces the authors' program and needs their weights: ",
    "run `stabilize weights fetch dvs`, or use ",
    Option("--solver", "dvs"),
)
type Flow = Callable[[], Float]
"""flow(): forward and backward optical flow (4, 270, 480), computed only if a network needs it."""
type NextTurn = Callable[[Float, Flow], Float]
"""next_turn((92,) orientations, flow): a rotation (4,), as a quaternion (x, y, z, w)."""
type Poses = Callable[[Float], Rotation]
"""poses((k,) seconds): the real camera's orientations."""


def solve_dvs(
    camera: CameraPath,
    rotation: CameraRotation | None,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> RotationPath:
    """Return the virtual camera's path. Raises like `solve_rotation`, and UsageError without PyTorch or weights."""
    if rotation is None:
        raise UsageError(NO_ROTATION)
    from stabilize.nets.devices import require_torch

    require_torch(f"the solver '{config.solver}'")
    from stabilize.nets.path.dvs import Dvs, NarrowDvs, is_narrow
    from stabilize.nets.weights import load, weights_for

    name = weights_for("dvs-compat" if config.solver == "dvs-compat" else "dvs")
    state, flow_code = load(name), load(name, "unet") or None
    narrow, with_flow = is_narrow(state), config.solver != "dvs-gyro"
    if narrow and config.solver == "dvs-compat":
        raise UsageError(NO_PUBLISHED_WEIGHTS)
    time_s = camera.timeline.time_s
    virtual_turns = turns_by_frame if config.solver == "dvs-compat" else turns_by_time

    def target(frames: slice) -> Rotation:
        """Steer the virtual camera of one shot, with a new LSTM state."""
        real = Rotation.from_rotvec(rotation.orientation[frames]).inv()
        if len(real) < 2:
            return real.inv()
        if narrow:
            return steer_camera(camera, rotation, frames, config, net=NarrowDvs(state), flow=with_flow)
        net = Dvs(state, flow_code)
        flows: list[Flow] = [partial(picture_flow, camera, pair) for pair in range(frames.start, frames.stop - 1)]
        if not with_flow:
            flows = [partial(np.zeros, (4, *FLOW_PX[::-1]))] * len(flows)
        if net.needs_shift:
            turns = with_flow * residual_flow(camera, rotation, frames) * STEP_S / camera.timeline.interval_s
            flows = [partial(np.array, [-yaw, pitch]) for pitch, yaw, _ in turns]
        return virtual_turns(poses_between(time_s[frames], real), time_s[frames], flows, net).inv()

    # The narrow network knows the crop. A gradual limit would look further ahead than it does, and hide its errors.
    return solve_rotation(
        camera, rotation, config, progress, target, fade_s=0.0 if narrow else None, parameters=parameters
    )


def poses_between(time_s: Float, orientation: Rotation) -> Poses:
    """Return a function that interpolates the orientations, and holds the first and the last one beyond them."""
    between = Slerp(time_s, orientation)
    return lambda wanted_s: between(np.clip(wanted_s, time_s[0], time_s[-1]))


def turns_by_time(real: Poses, time_s: Float, flows: Sequence[Flow], next_turn: NextTurn) -> Rotation:
    """Return the virtual camera's orientations at the times of n frames, given the flow of each pair.

    The network runs every 40 ms at any frame rate, and a spline interpolates its results.
    """
    count = int(np.ceil((time_s[-1] - time_s[0]) / STEP_S)) + 1
    steps_s = time_s[0] + STEP_S * np.arange(-REACH_STEPS - 1, count + REACH_STEPS)
    orientation = real(steps_s)
    pair = np.searchsorted(time_s, steps_s, side="right").clip(1, len(time_s) - 1) - 1
    turn, virtual = Rotation.identity(), [orientation[REACH_STEPS]]
    for now in range(REACH_STEPS + 1, REACH_STEPS + 1 + count):
        anchor = orientation[now - 1].inv()
        context = orientation[now - REACH_STEPS : now + REACH_STEPS + 1] * anchor
        before = virtual[-1] * anchor
        numbers = [rotation.as_quat(canonical=True).ravel() for rotation in (context, turn.inv() * before, before)]
        inputs = np.concatenate(numbers), flows[pair[now]]
        for _ in range(SETTLING_STEPS if len(virtual) == 1 else 0):
            next_turn(*inputs)
        turn = Rotation.from_quat(next_turn(*inputs))
        virtual.append(turn * virtual[-1])
    return RotationSpline(steps_s[REACH_STEPS : REACH_STEPS + 1 + count], Rotation.concatenate(virtual))(time_s)


def picture_flow(camera: CameraPath, pair: int) -> Float:
    """Return the background's forward and backward flow (4, 270, 480) in one pair, scaled as in training.

    That scale divides x by the image's height and y by its width.
    """
    rows, cols = camera.wobble.shape[1:3]
    nodes = node_positions(rows, cols, camera.geometry.half_extent)
    forward = camera.step[pair : pair + 1]
    backward = to_real(inverse(to_complex(forward)))
    before, after = (camera.wobble[frame].astype(np.float64) for frame in (pair, pair + 1))
    there = place(nodes - before, forward) + after - nodes
    back = place(nodes - after, backward) + before - nodes
    scale = np.array(FLOW_PX) / (2 * np.array(camera.geometry.half_extent)) / np.array(FLOW_PX[::-1])
    planes = np.concatenate([np.moveaxis(flow * scale, -1, 0) for flow in (there, back)])
    return np.stack([cv2.resize(plane, FLOW_PX, interpolation=cv2.INTER_LINEAR) for plane in planes])
