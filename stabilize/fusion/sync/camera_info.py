"""Describe the camera, its lens and its motion data from a video's metadata and logs, for `stabilize info`."""

from dataclasses import dataclass

from stabilize.fusion.sync.find import candidate_logs, read_camera_metadata
from stabilize.settings import GyroConfig
from stabilize.video.probe import MediaInfo


@dataclass(frozen=True, slots=True)
class CameraFacts:
    """Descriptions of the camera for the user. A field is None if neither the video nor a log provides it."""

    name: str | None = None
    """Make and model."""
    log: str | None = None
    """Path of the first log that a run would try."""
    motion_data: str | None = None
    """The sensors and sample rate of that log, or why the motion data that was found cannot be used."""
    lens: str | None = None
    """The lens according to the metadata of the video or the log."""


def camera_facts(info: MediaInfo, config: GyroConfig) -> CameraFacts:
    """Describe the camera from the video's metadata and from the start of its first readable log.

    Raises GyroError if the lens profile of the settings cannot be read.
    """
    from stabilize.gyro.describe import lens_text, motion_data_text
    from stabilize.gyro.readers.cameras.tracks import tagged_camera

    log, problem = None, None
    for candidate in candidate_logs(info.path, None, config, info.tracks, preview=True) or ():
        if (log := candidate.log) is not None:
            break
        problem = candidate.problem
    # The video's own metadata takes precedence over that of a separate log file.
    metadata = log if log and log.embedded else read_camera_metadata(info.path) or log
    if metadata is None:
        return CameraFacts(tagged_camera(info.metadata), motion_data=problem)
    motion_data = motion_data_text(log) if log else problem or motion_data_text(metadata)
    lens = lens_text(metadata.camera_lens) if metadata.camera_lens else metadata.lens or metadata.lens_mode
    return CameraFacts(metadata.camera or tagged_camera(info.metadata), log.source if log else None, motion_data, lens)
