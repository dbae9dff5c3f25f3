"""From gyroscope logs to the camera's rotation, where one agrees with the picture."""

from __future__ import annotations

from collections.abc import Iterator

from stabilize.core import Motion
from stabilize.fusion.gyro.agreement import confirmed
from stabilize.fusion.gyro.match import Comparison, compare_logs, synced_gyro
from stabilize.fusion.gyro.rotation import camera_rotation
from stabilize.geometry.rotation import CameraRotation
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.runtime.progress import StageProgress
from stabilize.settings import GyroConfig
from stabilize_gyro.errors import SyncError
from stabilize_gyro.readers import Candidate


def synchronised_rotation(
    motion: Motion, logs: Iterator[Candidate], config: GyroConfig, progress: StageProgress | None = None
) -> tuple[CameraRotation | None, tuple[Note, ...]]:
    """The rotation by the first log that agrees with a motion, None if none does, and notes for the user."""
    report = progress or (lambda *_: None)
    frames = len(motion.timeline)
    report("gyro", 0, frames)
    found = rotation_by(motion, compare_logs(motion, logs, config), config.nudge_ms)
    report("gyro", frames, frames)
    return found


def rotation_by(
    motion: Motion, comparison: Comparison, nudge_ms: float
) -> tuple[CameraRotation | None, tuple[Note, ...]]:
    """The same, of logs that were compared before."""
    try:
        synced = synced_gyro(comparison, nudge_ms)
        rotation, doubts = confirmed(motion, camera_rotation(motion, synced)) if synced else (None, ())
    except SyncError as error:
        return None, (gyro_notes.log_not_used(str(error)),)
    return rotation, (*comparison.notes, *doubts)
