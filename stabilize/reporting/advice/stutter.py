"""Tell the user where duplicate or skipped frames still stutter: a warp evens out only one layer of the scene."""

import numpy as np

from stabilize.core import Float, Motion
from stabilize.fusion.duplicates import background_shift
from stabilize.fusion.parameters import DuplicateParameters
from stabilize.geometry.frame_selection import Index
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.parameters import SkipParameters
from stabilize.geometry.skipped_frames import skipped_pairs
from stabilize.geometry.subject import displacement_at
from stabilize.notes.note import Note
from stabilize.notes.path import duplicates_stutter, skips_stutter
from stabilize.path.cadence import Cadence
from stabilize.path.measure import SolvedPath
from stabilize.path.residual import Residual
from stabilize.runtime import spool
from stabilize.video.probe import MediaInfo


def find_cadence(motion: Motion, path: SolvedPath) -> Cadence:
    """Find the duplicate and the skipped frames that frame interpolation would even out."""
    # The renderer takes no parameters, and a report must name only the skips that it will find.
    is_skip = skipped_pairs(path.poses()[0][:, 1], motion.timeline, path.shots, SkipParameters())
    return Cadence(np.zeros_like(is_skip) if motion.duplicate is None else motion.duplicate > 0, is_skip)


def stutter_notes(
    motion: Motion, cadence: Cadence, residual: Residual, video: MediaInfo | None, parameters: DuplicateParameters
) -> tuple[Note, ...]:
    """Return a note if something visibly stops or jumps at duplicate frames, or else at skipped ones."""
    timeline, last = motion.timeline, len(motion.timeline) - 1
    # In a very small video, less than a pixel is tracking noise.
    visible = max(parameters.visible_stutter, 1 / motion.geometry.half_long_px)
    for is_uneven, note in (cadence.is_duplicate, duplicates_stutter), (cadence.is_skip, skips_stutter):
        # Each of these pairs comes before an uneven one, and shows the motion that is missing or added there.
        pairs = np.flatnonzero(is_uneven[1:] & ~is_uneven[:-1] & motion.measured[:-1])
        of_background = np.abs(residual.step_after[pairs + 1, 1] - residual.step_after[pairs, 1])
        of_objects = _object_speed(motion, pairs, parameters.stutter_area_min)
        stutter = np.fmax.reduce([of_background, of_objects, _subject_speed(motion, pairs)])
        if len(frames := pairs[stutter > visible] + 2):
            fps = last / timeline.time_at(last) if video is None else float(video.video.average_rate)
            return (note(len(frames), timeline.time_at(frames[0]), fps),)
    return ()


def _subject_speed(motion: Motion, pairs: Index) -> Float:
    """Return how far (m,) the subject moves against the background in some pairs, in units; 0 where it is unknown."""
    subject = motion.subject
    if subject is None:
        return np.zeros(len(pairs))
    centre = subject.centre[pairs]
    background = background_shift(motion, pairs, centre)
    is_known = (subject.share[pairs] > 0) & (subject.weight[pairs] > 0)
    return np.where(is_known, np.abs(displacement_at(subject.step[pairs], centre) - background), 0.0)


def _object_speed(motion: Motion, pairs: Index, area: float) -> Float:
    """Return the motion (m,) against the background that the fraction `area` of the cells exceeds, in units."""
    speed = np.zeros(len(pairs))
    if motion.match_residual is None:
        return speed
    rows, cols = motion.match_residual.shape[1:3]
    centres = node_positions(rows, cols, (1 - 1 / cols, 1 - 1 / rows)).reshape(-1, 2)
    for chunk in spool.chunks(len(pairs), motion.mesh, motion.match_residual):
        matches = motion.match_residual[pairs[chunk]].reshape(-1, rows * cols, 2)
        background = sample(motion.mesh[pairs[chunk]], centres, (1, 1))
        speed[chunk] = np.quantile(np.nan_to_num(np.linalg.norm(matches - background, axis=2)), 1 - area, axis=1)
    return speed
