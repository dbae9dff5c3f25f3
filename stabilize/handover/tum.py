"""The camera's trajectory in the format of the TUM RGB-D benchmark: `timestamp tx ty tz qx qy qz qw` per frame."""

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Motion, PairStatus
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.geometry.smoothing import true_runs
from stabilize.handover.footage import Footage
from stabilize.notes import handover as handover_notes
from stabilize.notes.note import Note

CONFIDENCE_MIN = 0.5  # below it, the user is told that the translation was not observed
REPORTED_S = 0.5  # shortest such range that is reported, unless it is a whole shot
COVERAGE_MIN = 0.15  # around a loss of tracking, a fit to less of the frame may follow an object
QUARTER_TURN = np.array([[0, 1, 0], [-1, 0, 0], [0, 0, 1.0]])  # displayed to stored axes, per 90 degrees clockwise


def tum_poses(footage: Footage) -> str:
    """Return the camera-to-world pose of each frame, in the axes of the displayed frame; adds to `footage.notes`."""
    from scipy.spatial.transform import Rotation  # loaded on demand: it takes memory

    motion = footage.analyse()
    rotation = footage.synchronise().rotation
    trajectory = footage.fit_trajectory()
    R_stored_displayed = np.linalg.matrix_power(QUARTER_TURN, (motion.geometry.rotation or 0) // 90)
    R_world_cam, position = trajectory.R_world_cam @ R_stored_displayed, trajectory.position.copy()
    is_upright = rotation is not None and rotation.gravity
    for shot in () if is_upright else motion.shots:
        R_world_first = R_world_cam[shot.start].copy()
        R_world_cam[shot], position[shot] = R_world_first.T @ R_world_cam[shot], position[shot] @ R_world_first
    time_s = footage.start_s(motion.timeline) + motion.timeline.time_s
    poses = np.column_stack([position, Rotation.from_matrix(R_world_cam).as_quat()]) + 0.0  # no negative zeros
    footage.notes += tracking_warnings(motion, None if rotation is None else rotation.known)
    footage.notes += trajectory_warnings(trajectory, motion)
    lines = [
        "# camera to world; camera axes x right, y down, z forward; the scale is arbitrary",
        f"# world: {'z points up' if is_upright else 'the camera in the first frame of each shot'}",
        f"# focal length: {trajectory.focal * motion.geometry.half_long_px:.1f} px",
        "# timestamp tx ty tz qx qy qz qw",
        *(f"{t:.6f} " + " ".join(f"{value:.9f}" for value in pose) for t, pose in zip(time_s, poses, strict=True)),
    ]
    return "\n".join(lines) + "\n"


def tracking_warnings(motion: Motion, logged: NDArray[np.bool_] | None) -> tuple[Note, ...]:
    """Return a warning for times with an unreliable rotation. `logged` (n,) marks the frames that a log covers."""
    is_visual = motion.status != PairStatus.CUT
    if logged is not None:
        is_visual &= ~(logged[:-1] & logged[1:])
    is_lost = is_visual & (motion.status != PairStatus.OK)
    is_weak = is_lost | (is_visual & (motion.coverage < COVERAGE_MIN))
    untracked = [slice(run.start, run.stop + 1) for run in true_runs(is_weak) if is_lost[run].any()]
    return (handover_notes.pose_untracked(motion.timeline.ranges_s(untracked)),) if untracked else ()


def trajectory_warnings(trajectory: Trajectory, motion: Motion) -> tuple[Note, ...]:
    """Return warnings for times with an unknown translation, and for parts that have separate scales."""
    if len(motion.timeline) == 1:
        return (handover_notes.single_pose(),)
    timeline, unobserved, warnings = motion.timeline, [], []
    for shot in motion.shots:
        for run in true_runs(trajectory.confidence[shot] < CONFIDENCE_MIN):
            start, stop = shot.start + run.start, shot.start + run.stop
            if slice(start, stop) == shot or (stop - start) * timeline.interval_s >= REPORTED_S:
                unobserved.append(slice(start, stop))
    if unobserved:
        warnings.append(handover_notes.translation_unobserved(timeline.ranges_s(unobserved)))
    if len(trajectory.segments) > 1:
        warnings.append(handover_notes.separate_scales(timeline.ranges_s(trajectory.segments)))
    return tuple(warnings)
