"""What a video and its logs say of the camera, for `info`."""

from __future__ import annotations

from dataclasses import dataclass

from stabilize.fusion.gyro.find import candidate_logs, stated_in
from stabilize.settings import GyroConfig
from stabilize.video.probe import MediaInfo


@dataclass(frozen=True, slots=True)
class CameraFacts:
    """Descriptions for the user; None where nothing is stated."""

    name: str | None = None
    """Make and model."""
    log: str | None = None
    """Path of the first log that a run would try."""
    motion_data: str | None = None
    """What that log has, or why the motion data that was found cannot be used."""
    lens: str | None = None
    """The lens that the camera or the log states."""


def camera_facts(info: MediaInfo, config: GyroConfig) -> CameraFacts:
    """Preview the logs beside and inside a video, up to the first usable one. Raises like `candidate_logs`."""
    from stabilize_gyro.describe import lens_text, motion_data_text
    from stabilize_gyro.readers.cameras.tracks import tagged_camera

    log, problem = None, None
    for candidate in candidate_logs(info.path, None, config, info.tracks, preview=True) or ():
        if (log := candidate.log) is not None:
            break
        problem = candidate.problem
    stated = log if log and log.embedded else stated_in(info.path) or log
    if stated is None:
        return CameraFacts(tagged_camera(info.metadata), motion_data=problem)
    data = motion_data_text(log) if log else problem or motion_data_text(stated)
    lens = lens_text(stated.camera_lens) if stated.camera_lens else stated.lens or stated.lens_mode
    return CameraFacts(stated.camera or tagged_camera(info.metadata), log.source if log else None, data, lens)
