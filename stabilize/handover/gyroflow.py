"""Files for Gyroflow: a synchronised gyroscope log, and a project with that log, the lens and the readout time.

`image_rates.py` computes the log.
"""

import json
import math
from dataclasses import replace
from pathlib import Path

from stabilize.errors import MotionError, UsageError
from stabilize.gyro.export import gcsv_text
from stabilize.gyro.lens import Lens
from stabilize.gyro.lens.profiles import gyroflow_profile
from stabilize.gyro.log import GyroLog
from stabilize.handover.footage import Footage
from stabilize.handover.image_rates import image_motion_log
from stabilize.handover.maps import rotated_size
from stabilize.notes.messages import Message, Option

PROJECT_VERSION = 2
VQF, GYROSCOPE_ALONE = 2, 3  # Gyroflow's numbers of its integration methods
ZOOM_WINDOW_S = 4.0  # Gyroflow's default for dynamic zoom; without the key it selects "No zooming"
BITS_PER_PIXEL = 0.2  # sets the bit rate of Gyroflow's render: 13 Mbit/s at 1080p30


def gyroflow_files(footage: Footage, log_file: Path) -> tuple[str, str]:
    """Return the text of a .gcsv log, and that of a Gyroflow project that expects the log at `log_file`.

    Raises:
        UsageError: The motion does not start at the first frame of the video.
        MotionError: The video has only one frame.
    """
    timeline = footage.analyse().timeline
    if footage.skipped_frames(timeline):
        raise UsageError(
            Message(
                "Gyroflow needs the motion from the first frame: remove ",
                Option("--start"),
                " and trim the clip in Gyroflow",
            )
        )
    if len(timeline) < 2:
        raise MotionError(f"{footage.info.path}: has only one frame, so there is no motion to export to Gyroflow")
    log, lens = image_motion_log(footage)
    return gcsv_text(log), _project(footage, log, lens, log_file)


def _project(footage: Footage, log: GyroLog, lens: Lens, log_file: Path) -> str:
    """Return the JSON text of a .gyroflow project."""
    video, duration_ms = footage.info.video, 1000 * float(log.time_s[-1])
    project = {
        "title": "Gyroflow data file",
        "version": PROJECT_VERSION,
        "videofile": str(footage.info.path),
        "video_info": {
            "width": video.width,
            "height": video.height,
            "rotation": float(-video.rotation % 360),  # Gyroflow counts anticlockwise
            "num_frames": len(footage.analyse().timeline),
            "fps": float(footage.rate),
            "duration_ms": duration_ms,
        },
        "calibration_data": gyroflow_profile(replace(lens, readout_s=log.readout_s)),
        "gyro_source": {
            "filepath": str(log_file.absolute()),
            "integration_method": GYROSCOPE_ALONE if log.accel_m_s2 is None else VQF,
        },
        # One sync point, keyed by its time in microseconds, marks the log as synchronised.
        "offsets": {str(round(1000 * duration_ms / 2)): 0.0},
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
    width, height = rotated_size((video.width, video.height), video.rotation)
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
