"""Turn a synchronised gyro log into the camera's rotation: sample it for each frame, and weigh it."""

from dataclasses import replace

from stabilize.core import Motion
from stabilize.core.gyro_sync import GyroSync, OisUse
from stabilize.fusion.gyro.parameters import (
    DEFAULT_LOG_PARAMETERS,
    LogParameters,
)
from stabilize.fusion.sync.agreement import weigh_by_agreement
from stabilize.fusion.sync.match import Comparison, synced_gyro
from stabilize.fusion.sync.rotation import camera_rotation
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters
from stabilize.geometry.rotation import CameraRotation
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate.known.clock import skipped_log_s
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.messages import Message
from stabilize.notes.note import Note


def rotation_from_comparison(
    motion: Motion,
    comparison: Comparison,
    nudge_ms: float,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
    uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY,
) -> tuple[CameraRotation | None, tuple[Note, ...]]:
    """Return the rotation from the log that `compare_logs` accepted, or None; and notes for the user.

    `nudge_ms` is the user's adjustment, which is added to the estimated time offset.
    """
    try:
        synced = synced_gyro(comparison, nudge_ms, parameters=parameters)
        if synced is None:
            return None, comparison.notes
        unweighted = camera_rotation(motion, synced, parameters=parameters)
        rotation, agreement_notes = weigh_by_agreement(
            motion, unweighted, parameters=parameters, uncertainty=uncertainty
        )
    except SyncError as error:
        return None, (gyro_notes.log_not_used(Message(error)),)
    match = comparison.match
    if rotation is None and match is not None and match.is_assumed and match.settings.offset_s is not None:
        others = (note for note in comparison.notes if note.kind != "gyro_adjusted")
        return None, (*others, gyro_notes.given_values_misfit())
    if rotation is not None:
        rotation = replace(rotation, sync=summarize_sync(comparison, nudge_ms))
    return rotation, (*comparison.notes, *agreement_notes)


def summarize_sync(comparison: Comparison, nudge_ms: float) -> GyroSync:
    """Describe the accepted log of a comparison, with `nudge_ms` added to its offset."""
    match = comparison.match
    assert match is not None
    offset_s = float(match.sync.offset_s + nudge_ms / 1000)
    unlogged_ois: OisUse = "none" if comparison.estimated_shift is None else "estimated"
    return GyroSync(
        offset_s=offset_s,
        video_start_s=offset_s - match.log.start_s,
        readout_s=float(match.sync.readout_s),
        focal_px=float(match.sync.focal_px),
        ois=unlogged_ois if match.log.ois is None else "logged",
        start_s=offset_s - match.log.start_s - skipped_log_s(match.tracks, match.log, match.settings.drift),
        is_assumed=match.is_assumed,
    )
