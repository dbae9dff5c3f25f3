"""Notes about private data that an output keeps."""

from stabilize.notes.note import Note


def position_kept() -> Note:
    return Note("position_kept", "note", "the output keeps the GPS position of the recording")


def telemetry_kept() -> Note:
    return Note("position_kept", "note", "the output keeps the camera's telemetry, which may hold the GPS position")
