"""How far the image motion confirms a synchronised log, frame by frame.

The evidence of a frame is a log likelihood ratio: is the image's acceleration smaller with or without the log's taken
off? It is near zero where the image is uncertain, and it grows only logarithmically with an outlier. A frame is judged
by its own evidence, that of its neighbours and that of its shot. So a spike costs its own frames, a stretch that the
camera has stabilised costs that stretch, and a dark one is judged like the rest of its shot.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import Float, Motion
from stabilize.fusion.gyro.blend import pair_fields
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.uncertainty import PX, image_error
from stabilize.geometry.grid import node_positions
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.smoothing import gaussian_mean, in_frames, stretches
from stabilize.geometry.visual_motion import picture_motion
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.runtime import spool

NOISE_SIGMAS = 4.0  # of the image's error, within which an acceleration is no evidence
UNSEEN_UNITS = 0.4 * PX  # an error of the log that is too small to hold against it, such as a sensor's vibration
NEAR_SIGMA_S = 0.25
# Log odds. At those of the synchronisation the log is used fully, at 0 not at all. Support is bounded more tightly than
# contradiction, so that a frame can overrule its neighbours, and these their shot.
SYNCHRONISED_ODDS, SUPPORT_MAX, CONTRADICTION_MAX = 4.0, 2.0, 10.0
ODDS_PER_LOG_RATIO = 2.0
NOTED_S_MIN = 1.0  # a shorter disagreement shows only in the summary's fraction
CHUNK_PAIRS = 256


def confirmed(motion: Motion, log: CameraRotation) -> tuple[CameraRotation | None, tuple[Note, ...]]:
    """Return the rotation with its `agreement`, None if the image contradicts it throughout, and notes that say so."""
    timeline = motion.timeline
    shown, missed, noise = _accelerations(motion, log)
    sigma, odds = in_frames(NEAR_SIGMA_S, timeline.interval_s), np.full(len(timeline), SYNCHRONISED_ODDS)
    for shot in motion.shots:
        odds[shot] += _evidence(shown[shot], missed[shot], noise[shot], sigma)
    compared = replace(log, agreement=(odds / SYNCHRONISED_ODDS).clip(0, 1))
    if not compared.in_use.any():
        return None, (gyro_notes.log_contradicted() if log.known.any() else gyro_notes.log_outside_video(),)
    wrong = stretches(log.known & ~compared.in_use)
    wrong = [part for part in wrong if (part.stop - part.start) * timeline.interval_s >= NOTED_S_MIN]
    return compared, (gyro_notes.log_disagrees(timeline.ranges_s(wrong)),) if wrong else ()


def _accelerations(motion: Motion, log: CameraRotation) -> tuple[Float, Float, Float]:
    """Return the squared acceleration (n,) of the image at each frame, what the log leaves of it, and its noise, which
    is infinite where they cannot be compared."""
    fields, frames = rotation_fields(log, motion.mesh_shape), len(motion.timeline)
    nodes = node_positions(*motion.mesh_shape, motion.geometry.half_extent).reshape(-1, 2)
    shown, missed = np.zeros((2, frames))
    for chunk in spool.chunks(frames - 2, motion.mesh, size=CHUNK_PAIRS):
        pairs = slice(chunk.start, chunk.stop + 1)
        both = pair_fields(motion, fields, pairs)
        for squares, field in ((shown, picture_motion(motion, pairs, nodes)), (missed, both.image - both.log)):
            squares[1:][chunk] = both.mean(np.sum(np.diff(field, axis=0) ** 2, axis=-1))
    variance = np.pad(np.where(fields.known, image_error(motion) ** 2, np.inf), 1, constant_values=np.inf)
    return shown, np.maximum(missed - UNSEEN_UNITS**2, 0), NOISE_SIGMAS**2 * (variance[1:] + variance[:-1])


def _evidence(shown: Float, missed: Float, noise: Float, sigma: float) -> Float:
    """Return the log odds (n,) in favour of the log in the frames of one shot."""

    def odds(without_log: Float) -> Float:
        return np.asarray(ODDS_PER_LOG_RATIO * (np.log1p(without_log / noise) - np.log1p(missed / noise)))

    each = odds(shown)
    near = gaussian_mean(each, sigma) * np.sqrt(2 * np.pi) * sigma
    # The acceleration passes through zero now and then, which must not count against the log.
    own = odds(np.maximum(shown, gaussian_mean(np.where(np.isfinite(noise), shown, 0), sigma)))
    wider = np.clip([near, np.full(len(each), each.sum())], -CONTRADICTION_MAX, SUPPORT_MAX)
    return np.asarray(own + wider.sum(axis=0))
