"""Files for Gyroflow: a synchronised gyroscope log, and a project with that log, the lens and the readout time.

The log uses the video's clock and the camera's axes. Without a matching log, it is derived from the visual motion.
"""

from __future__ import annotations

import json
import math
from dataclasses import replace
from pathlib import Path

import numpy as np
from scipy.spatial.transform import Rotation, RotationSpline

from gyro.estimate import Match, SyncResult
from gyro.export import gcsv_text
from gyro.lens import Lens
from gyro.lens.profiles import gyroflow_profile
from gyro.log import GyroLog
from stabilize.core import Float
from stabilize.errors import MotionError, UsageError
from stabilize.gyroscope.lens import lens_from_facts
from stabilize.gyroscope.match import synced_gyro
from stabilize.gyroscope.picture import rotation_from_picture
from stabilize.handover.footage import Footage
from stabilize.handover.maps import turned_size

SAMPLES_PER_FRAME = 16  # at least; Gyroflow adds rates up sample by sample, which is late by half of one
PROJECT_VERSION = 2
VQF, GYROSCOPE_ALONE = 2, 3  # Gyroflow's numbers of its integration methods
ZOOM_WINDOW_S = 4.0  # Gyroflow's default for dynamic zoom; without the key it selects "No zooming"
BITS_PER_PIXEL = 0.2  # of the render: 13 Mbit/s at 1080p30


def gyroflow_files(footage: Footage, log_file: Path) -> tuple[str, str]:
    """The text of the .gcsv, and of a project that finds it at `log_file`.

    Raises UsageError for a part that begins later than the video, MotionError for a single frame.
    """
    timeline = footage.motion.timeline
    if footage.skipped_frames(timeline):
        raise UsageError("Gyroflow needs the motion from the first frame: remove --start and trim the clip in Gyroflow")
    if len(timeline) < 2:
        raise MotionError(f"{footage.info.path}: has only one frame, so there is no motion to export to Gyroflow")
    synced, match = synced_gyro(footage.comparison, footage.config.gyro.nudge_ms), footage.comparison.match
    if synced is None or match is None:
        log, lens = _of_picture(footage)
    else:
        log, lens = _of_log(footage, match, synced.sync), synced.lens
    return gcsv_text(log), _project(footage, log, lens, log_file)


def _of_log(footage: Footage, match: Match, sync: SyncResult) -> GyroLog:
    """The log in the camera's axes and on the clock of the timestamps, which may not be that of the captures."""
    log, timeline = match.log, footage.motion.timeline
    logged_s = sync.video_time(log.time_s)
    time_s = _times(footage, round(match.tracks.interval_s / np.median(np.diff(logged_s))))
    speed = float(match.capture_s[-1] / timeline.time_s[-1])
    captured_s = speed * time_s + np.interp(time_s, timeline.time_s, match.capture_s - speed * timeline.time_s)

    def in_camera(values: Float, beyond: float | None) -> Float:
        turned = sync.R_cam_gyro.apply(-values if sync.improper else values)
        return np.column_stack([np.interp(captured_s, logged_s, axis, beyond, beyond) for axis in turned.T])

    rates = in_camera(log.gyro_rad_s - sync.bias_rad_s, 0.0) * np.gradient(captured_s, time_s)[:, None]
    accel = None if log.accel_m_s2 is None else in_camera(log.accel_m_s2, None)
    readout_s = sync.readout_s / speed if sync.readout_axis == "rows" and sync.readout_s else None
    return GyroLog(log.source, log.format, time_s, rates, accel, readout_s=readout_s, R_cam_gyro=np.eye(3))


def _of_picture(footage: Footage) -> tuple[GyroLog, Lens]:
    motion, time_s = footage.motion, _times(footage, SAMPLES_PER_FRAME)
    rotation = rotation_from_picture(motion, footage.config.gyro, footage.config.fuse, footage.info.path)
    footage.notes += rotation.notes
    rates = np.zeros((len(time_s), 3))
    for shot in (shot for shot in motion.shots if shot.stop - shot.start > 1):
        frame_s = motion.timeline.time_s[shot]
        within = (time_s >= frame_s[0]) & (time_s <= frame_s[-1])
        rates[within] = RotationSpline(frame_s, Rotation.from_rotvec(rotation.orientation[shot]))(time_s[within], 1)
    log = GyroLog(str(footage.info.path), "visual motion", time_s, rates, R_cam_gyro=np.eye(3))
    return log, lens_from_facts(rotation.lens.facts(), motion.geometry).lens


def _times(footage: Footage, per_frame: int) -> Float:
    """Even times from the first frame to the end of the last."""
    timeline = footage.motion.timeline
    count = len(timeline) * int(np.clip(per_frame, SAMPLES_PER_FRAME, SAMPLES_PER_FRAME**2))
    return np.linspace(0, float(timeline.time_s[-1]) + timeline.interval_s, count + 1)


def _project(footage: Footage, log: GyroLog, lens: Lens, log_file: Path) -> str:
    video, duration_ms = footage.info.video, 1000 * float(log.time_s[-1])
    project = {
        "title": "Gyroflow data file",
        "version": PROJECT_VERSION,
        "videofile": str(footage.info.path),
        "video_info": {
            "width": video.width,
            "height": video.height,
            "rotation": float(-video.rotation % 360),  # Gyroflow counts anticlockwise
            "num_frames": len(footage.motion.timeline),
            "fps": float(footage.rate),
            "duration_ms": duration_ms,
        },
        "calibration_data": gyroflow_profile(replace(lens, readout_s=log.readout_s)),
        "gyro_source": {
            "filepath": str(log_file.absolute()),
            "integration_method": GYROSCOPE_ALONE if log.accel_m_s2 is None else VQF,
        },
        "offsets": {str(round(1000 * duration_ms / 2)): 0.0},  # microseconds: one point says that it is synchronised
        "stabilization": {
            "frame_readout_time": 1000 * (log.readout_s or 0.0),
            "lens_correction_amount": footage.config.path.lens_correction,
            "adaptive_zoom_window": ZOOM_WINDOW_S,
        },
        "output": _render_options(footage, log_file.absolute().parent),
    }
    return json.dumps(project, indent=1) + "\n"


def _render_options(footage: Footage, folder: Path) -> dict[str, object]:
    """Return the project's `output`. Gyroflow's render queue ignores a project without it, and has no defaults."""
    video = footage.info.video
    width, height = turned_size((video.width, video.height), video.rotation)
    return {
        "codec": "H.265/HEVC" if video.layout.bits > 8 else "H.264/AVC",
        "bitrate": math.ceil(BITS_PER_PIXEL * width * height * footage.rate / 1e6),  # Mbit/s
        "keyframe_distance": 1.0,  # s
        "use_gpu": False,  # works on every machine
        "audio": True,
        "audio_codec": "AAC",
        "output_width": width,
        "output_height": height,
        "output_folder": folder.as_uri().removesuffix("/") + "/",
        "output_filename": f"{footage.info.path.stem}_gyroflow.mp4",
    }
