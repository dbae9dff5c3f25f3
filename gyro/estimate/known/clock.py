"""Place the frames of a video, or of a part of it, on the clock of a log.

Three things add up to the log time of a frame, and each is counted once:

1. Its timestamp. `stabilize.gyro.timing` converts that to the middle of the frame's exposure.
2. The gyroscope's delay. A profile holds it as `time_shift_ms`, which may also include that conversion as it was
   during the calibration. That part is subtracted again, so that each frame gets its own exposure time.
3. Or, in place of both, the start that the user states. The timestamps then give only the intervals.
"""

from dataclasses import replace

import numpy as np

from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.lens.camera_profile import CameraProfile, ShiftOrigin
from stabilize.gyro.log import Float, GyroLog
from stabilize.gyro.log_stamps import frame_stamps
from stabilize.gyro.timing import FrameStamps, frame_times_s, mid_exposure_s

UNSTAMPED_MAX_S = 1.0  # of video after the last timestamp; a table that ends earlier belongs to another video


def stated_offset_s(tracks: Tracks, log: GyroLog, exposure_s: float = 0.0, readout_s: float = 0.0) -> float | None:
    """Return the log time of the middle of the tracks' first frame, if the log's file states it.

    The exposure and the readout time apply where the file has timestamps without them.
    """
    if log.first_frame_s is None:
        return None
    if (stamps := frame_stamps(log)) is None:  # the log is on the container's clock
        return max(log.first_frame_s, tracks.start_s)
    time_s, first = _times_and_first_frame(tracks, log, stamps, mid_exposure_s(stamps, exposure_s, readout_s))
    return float(time_s[first])


def at_logged_times(frames: Tracks, log: GyroLog) -> Tracks | None:
    """Return the tracks of all frames at the intervals that the log states; None if it states none, or far too few."""
    if (stamps := frame_stamps(log)) is None:
        return None
    time_s, first = _times_and_first_frame(frames, log, stamps, mid_exposure_s(stamps))
    stop = first + len(frames.time_s)
    if stop > min(len(time_s), stamps.frame_count + _unstamped_frames_max(frames)):
        return None
    return replace(frames, time_s=time_s[first:stop] - time_s[first])


def in_real_time(frames: Tracks, log: GyroLog, camera: CameraProfile) -> Tracks:
    """Return the frames without the slow motion of the profile's video mode. Logged frame times do that themselves."""
    if log.frame_time_s is not None:
        return frames
    scale = camera.value("time_scale", 1.0)
    return replace(
        frames, time_s=scale * frames.time_s, start_s=scale * frames.start_s, origin_s=scale * frames.origin_s
    )


def skipped_log_s(tracks: Tracks, log: GyroLog, drift: float) -> float:
    """Return the log time from the first frame of the whole video to that of the tracks."""
    if (stamps := frame_stamps(log)) is None:
        return tracks.skipped_s * (1 + drift)
    time_s, first = _times_and_first_frame(tracks, log, stamps, mid_exposure_s(stamps))
    return float(time_s[first] - time_s[0])


def shift_origin(camera: CameraProfile, log: GyroLog) -> ShiftOrigin:
    """Return the moment of a frame from which the profile's time shift counts.

    Format 1 does not say, and means the times that a log or a table states: a table's are not converted.
    """
    return camera.time_shift_from or ("timestamp" if log.has_given_frame_times else "middle")


def conversion_in_shift_s(camera: CameraProfile, log: GyroLog, exposure_s: float, readout_s: float) -> float:
    """Return the part of the profile's time shift that only leads from a timestamp to the middle of its frame.

    `exposure_s` and `readout_s` are those of this recording, as for `stated_offset_s`. They are also taken for those of
    the calibration, unless the profile states its exposure time.
    """
    stamps = frame_stamps(log)
    if stamps is None or shift_origin(camera, log) == "middle":
        return 0.0
    if "exposure_ms" in camera.values:
        stamps, exposure_s = replace(stamps, exposure_s=None), camera.value("exposure_ms") / 1000
    return float(np.median(mid_exposure_s(stamps, exposure_s, readout_s) - stamps.time_s))


def unstamped_frames(frames: Tracks, log: GyroLog) -> int:
    """Return how many of the frames lie before the first timestamp of the log or after its last."""
    if (stamps := frame_stamps(log)) is None:
        return 0
    _, first = _times_and_first_frame(frames, log, stamps, stamps.time_s)
    index = first + np.arange(len(frames.time_s))
    first_stamped = 0 if stamps.frame is None else stamps.frame[0]
    return int(np.count_nonzero((index < first_stamped) | (index >= stamps.frame_count)))


def has_all_frames(frames: Tracks, log: GyroLog) -> bool:
    """Whether the log has as many frames as the video. A source that numbers its frames may lack the last few."""
    stamps = frame_stamps(log)
    if stamps is None:
        return log.video_frames == len(frames.time_s)
    frame_count = len(frames.time_s if log.frame_timestamp_s is None else log.frame_timestamp_s)
    missing_max = 0 if stamps.frame is None else _unstamped_frames_max(frames)
    return 0 <= frame_count - stamps.frame_count <= missing_max


def _times_and_first_frame(tracks: Tracks, log: GyroLog, stamps: FrameStamps, stamped_s: Float) -> tuple[Float, int]:
    """Return the times of all frames of the video, given those of the stamped ones, and where the tracks begin."""
    if log.frame_timestamp_s is not None:
        video_s = log.frame_timestamp_s
        time_s = frame_times_s(stamps, stamped_s, video_s)
    else:  # The video is taken to play in real time.
        even_s = tracks.interval_s * np.arange(stamps.frame_count + _unstamped_frames_max(tracks), dtype=np.float64)
        time_s = frame_times_s(stamps, stamped_s, even_s)
        video_s = time_s - time_s[0]
    return time_s, int(np.abs(video_s - tracks.skipped_s).argmin())


def _unstamped_frames_max(frames: Tracks) -> int:
    return round(UNSTAMPED_MAX_S / max(frames.interval_s, 1e-3))  # a damaged file can state any frame rate
