"""The camera's orientation on the video's clock, for rendering."""

from dataclasses import replace

from stabilize.gyro.log import GyroLog

from .integrate import OrientationTrack, integrate, level_if_consistent
from .result import SyncResult, signed_mount
from .slow_logs import with_more_samples
from .turning import blurred_rates


def camera_orientation(log: GyroLog, sync: SyncResult, use_accel: bool = True) -> OrientationTrack:
    """Integrate a synchronised log in camera axes, on the video's clock.

    The orientation is averaged over the exposure time, as a frame shows it.

    Args:
        log: The gyroscope log.
        sync: Its synchronisation, which supplies the offset, drift, bias and axes.
        use_accel: Whether to align the world's z axis with gravity if the log has an accelerometer. One whose axes
            clearly differ from the gyroscope's is not used.

    Returns:
        A track whose `evaluate(t_video_s)` gives `R_world_cam`.
    """
    mount, log = signed_mount(sync), with_more_samples(log)
    rate = (log.gyro_rad_s - sync.bias_rad_s) @ mount.T
    accel = None if log.accel_m_s2 is None else log.accel_m_s2 @ mount.T
    rate = blurred_rates(log.time_s, rate, sync.blur_s2)
    time_s, gaps_s = sync.video_time(log.time_s), sync.video_time(log.gaps_s)
    track = integrate(replace(log, time_s=time_s, gyro_rad_s=rate, accel_m_s2=None, gaps_s=gaps_s))
    return level_if_consistent(track, accel) if use_accel and accel is not None else track
