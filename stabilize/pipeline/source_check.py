"""Check that a path belongs to the video and the time range that are rendered.

The file's fingerprint decides first. If it differs, the camera's motion in a few excerpts tells other footage, which
is refused, from the original of a proxy or a graded copy. It also shows whether their frames are in step.
"""

import logging
from collections import Counter
from dataclasses import replace
from typing import Literal, cast

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Motion, StablePath
from stabilize.errors import InputError, MotionError, SolveError
from stabilize.files.reading import PathLike
from stabilize.geometry.similarity import Complex
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.notes.rendering import path_of_other_file
from stabilize.path.measure import SolvedPath, path_steps
from stabilize.path.mesh import MeshPath
from stabilize.path.shake import rms
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.other_video import for_other_video, frame_count_notes
from stabilize.pipeline.plan import RunPlan, plan_run
from stabilize.pipeline.route import fuse_and_smooth
from stabilize.pipeline.saved import load_solution
from stabilize.pipeline.solve_plan import plan_solve
from stabilize.pipeline.source import inspect_video, with_saved_part, with_saved_projection
from stabilize.reporting.solution import Solution
from stabilize.settings import MotionConfig
from stabilize.settings.config import Config
from stabilize.storage.motion_file import fingerprint
from stabilize.video.decode.interlace_detection import with_saved_rate
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, Span

logger = logging.getLogger(__name__)

type Comparison = Literal["same", "shifted", "different", "still"]
SOURCE_NOTE_KINDS = "other_source", "unmatched_frames"  # of the notes of `path_for_video`
EXCERPTS, EXCERPT_FRAMES = 3, 24
EXCERPT_FRAMES_MIN = 6  # fewer give too few accelerations to compare
EXCERPT_ANALYSIS = MotionConfig(long_side=320, mesh=False)
CONCORDANCE_MIN = 0.7  # of two cameras' motion; compression hides much of a gentle shake in a proxy
LAG_TOLERANCE = 0.02  # by which noise may favour a neighbouring frame in smooth motion
STILL_UNITS = 1e-4  # RMS acceleration per frame below which it is mostly noise: 0.03 px of 640


def with_source_video(motion: Motion, info: MediaInfo) -> Motion:
    """Return the motion with the identity of its video. Paths inherit it with the timeline. Raises InputError."""
    return replace(motion, timeline=replace(motion.timeline, source=fingerprint(info.path)))


def solution_for_video(
    file: PathLike, info: MediaInfo, config: Config, *, check_source: bool = True
) -> tuple[Solution, MediaInfo]:
    """Load a `path_for_video`, and return it with the video as it is read for that path. Raises MotionError."""
    solution = load_solution(file, info.path)
    info = with_saved_rate(info, config.decode, solution.path.timeline)
    path, notes = path_for_video(solution.path, info, config, check_source=check_source)
    return replace(solution, path=path).after({}, notes), info


def path_for_video[AnyPath: StablePath](
    path: AnyPath, info: MediaInfo, config: Config, *, check_source: bool = True
) -> tuple[AnyPath, tuple[Note, ...]]:
    """Return a path at the frame size and on the clock of a video, with notes if it was made from another file.

    Raises MotionError if it does not fit, or with `check_source`, if the video shows another motion.
    """
    if check_source and path.timeline.source in (None, fingerprint(info.path)):
        return path, ()
    whole = replace(info, span=WHOLE)
    fitted = for_other_video(path, whole, config.render, may_be_part=check_source)
    notes = frame_count_notes(fitted, whole, config)
    if not check_source:
        return fitted, notes
    if isinstance(fitted, MeshPath) or not hasattr(fitted, "poses"):
        problem = "was made for another file, and has no camera motion to compare with this one; if their frames agree"
        raise _refusal(info, problem)
    # A frame that only one of the videos has puts all later ones out of step.
    found = _compare_excerpts(cast("SolvedPath", fitted), whole, config, with_end=bool(notes))
    # Something else may fill the frame in one excerpt, which a gyro log or a longer analysis has seen through.
    tolerated = 0 if notes else max(found["same"] - 1, 0)
    if found["shifted"]:
        raise _refusal(info, "is out of step with its frames; make the proxy again with every frame, or for a matte")
    if found["different"] > tolerated:
        cause = "belongs to another video, or to a proxy whose compression hides the motion"
        raise _refusal(info, f"{cause}; analyse this file or a better proxy, or for a matte")
    return fitted, (path_of_other_file(info.path.name, is_confirmed=found["same"] > 0), *notes)


def _refusal(info: MediaInfo, problem: str) -> MotionError:
    return MotionError(Message(f"{info.path}: the path {problem}, render with ", Option("--no-check-source", True)))


def _compare_excerpts(path: SolvedPath, info: MediaInfo, config: Config, *, with_end: bool) -> Counter[Comparison]:
    """Compare the shakiest excerpt of each part of a path with the video, and with `with_end` also its last frames."""
    analysis = with_saved_projection(Config(motion=EXCERPT_ANALYSIS, decode=config.decode), path.geometry)
    info, poses = inspect_video(info, analysis), path.poses()[0]
    shared = np.flatnonzero(path.timeline.pts <= read_timestamps(info)[-1]) if with_end else np.arange(len(poses))
    parts = np.array_split(shared, np.clip(len(shared) // EXCERPT_FRAMES, 1, EXCERPTS))
    found = Counter[Comparison]()
    for frames in [*(part[_shakiest(poses[part])] for part in parts), *[shared[-EXCERPT_FRAMES:]] * with_end]:
        is_enough = len(frames) >= EXCERPT_FRAMES_MIN
        measured = _measured_poses(info, path.timeline.pts[frames], analysis) if is_enough else None
        found["different" if measured is None else _compare_shake(poses[frames], measured)] += 1
    logger.info("the path's motion against that of excerpts of the video: %s", dict(found))
    return found


def _shakiest(poses: Complex) -> slice:
    """Return the excerpt with the most shake. The square root keeps a cut or a single jolt from deciding."""
    if len(poses) <= EXCERPT_FRAMES:
        return slice(None)
    totals = np.convolve(np.sqrt(np.abs(_accelerations(poses))), np.ones(EXCERPT_FRAMES - 2), "valid")
    first = int(totals.argmax())
    return slice(first, first + EXCERPT_FRAMES)


def _measured_poses(info: MediaInfo, pts: NDArray[np.int64], config: Config) -> Complex | None:
    """Return the camera's poses (n, 2) in the frames of a video with these timestamps; None if it lacks them."""
    try:
        motion, _ = measure(replace(info, span=Span(int(pts[0]), int(pts[-1]) + 1)), config, matches=False)
        _, path = fuse_and_smooth(plan_solve(motion, None, config))
    except InputError, MotionError, SolveError:
        return None
    return path.poses()[0][np.isin(motion.timeline.pts, pts)] if np.isin(pts, motion.timeline.pts).all() else None


def _compare_shake(expected_poses: Complex, measured_poses: Complex) -> Comparison:
    """Return whether two cameras shake alike, and in step or a frame apart."""
    if max(rms(_accelerations(poses)) for poses in (expected_poses, measured_poses)) < STILL_UNITS:
        return "still"
    # Accelerations show an offset most clearly, but only velocities rise above the noise in gentle motion.
    for derivative in (_accelerations, _velocities):
        expected, measured = derivative(expected_poses), derivative(measured_poses)
        in_step = _concordance(expected, measured)
        shifted = max(_concordance(expected[1:], measured[:-1]), _concordance(expected[:-1], measured[1:]))
        if max(in_step, shifted) >= CONCORDANCE_MIN:
            return "same" if in_step >= shifted - LAG_TOLERANCE else "shifted"
    return "different"


def _velocities(poses: Complex) -> Complex:
    return path_steps(poses)[:, 1]


def _accelerations(poses: Complex) -> Complex:
    return np.diff(_velocities(poses))


def _concordance(first: Complex, second: Complex) -> float:
    """Return a correlation that is 1 only if the variations have the same size too (after Lin 1989)."""
    first, second = first - first.mean(), second - second.mean()
    energy = np.vdot(first, first).real + np.vdot(second, second).real
    return float(2 * np.vdot(first, second).real / max(energy, np.finfo(float).tiny))


def limit_to_path(plan: RunPlan, path: StablePath) -> RunPlan:
    """Return the plan for the time range that was analysed. Raises UsageError if the settings select later frames.

    A timeline that the caller has built leaves the plan unchanged, and so does one with a time base that the renderer
    will refuse.
    """
    expected_time_base = plan.source.video.time_base / (plan.config.render.hyperlapse or 1)
    if path.timeline.source is None or path.timeline.time_base != expected_time_base or plan.source.is_part:
        return plan
    config, start_s = plan.config, plan.config.part.start_s
    path_start_s = (int(path.timeline.pts[0]) - plan.source.origin) * plan.source.video.time_base
    if 0 < start_s < path_start_s:  # the caller asks for earlier frames; the renderer warns that they are unstabilised
        config = _with_start(with_saved_part(_with_start(config, 0.0), plan.source, path.timeline), start_s)
    else:
        config = with_saved_part(config, plan.source, path.timeline)
    return plan if config.part == plan.config.part else plan_run(plan.source, config, plan.request, path)


def _with_start(config: Config, start_s: float) -> Config:
    return replace(config, part=replace(config.part, start_s=start_s))
