"""Make the shaky clip of the README's images: real footage, seen through a simulated phone camera.

The recording is a walk from GoPro's samples, which the camera has already stabilised; docs/images/LICENSE.txt has its
licence. Its scene and parallax are real. The virtual camera adds rotation, rolling shutter and OIS, and logs them.
"""

from __future__ import annotations

from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np

from samples import CameraMotion, ClipSpec, Lens, Ois, Shutter
from samples.camera import centre_px, lens_shift_px, line_times, project, rays
from samples.catalogue import LATE_PHONE
from samples.gyrolog import sample_log
from samples.motion import camera_track, frame_times
from tests.recordings import HOW_TO_GET, TEST_DATA

RECORDING = TEST_DATA / "gyro" / "hero7_eis.mp4"
FIRST_FRAME = 45
CAMERA = ClipSpec(
    "phone",
    duration_s=4,
    motion=CameraMotion(
        tremor_deg=0.9, tremor_hz=(1, 6), nod_deg=1.0, roll_deg=1.5, drift_deg=0.9, drift_hz=(0.6, 1.5)
    ),
    lens=Lens(450),
    shutter=Shutter(readout_s=0.02),
    gyro=LATE_PHONE,
    ois=Ois(gain=0.5),
    seed=53,
)


def virtual_view(image: np.ndarray, time_s: float) -> np.ndarray:
    """Return what the virtual camera sees of a recorded frame. Each row has its own rotation and lens shift."""
    row_times_s = line_times(CAMERA, time_s)
    xy_px = np.dstack(np.meshgrid(np.arange(CAMERA.width), np.arange(CAMERA.height))).astype(float)
    principal_points_px = centre_px(CAMERA) + lens_shift_px(CAMERA, row_times_s)[:, None]
    R_cam_world = camera_track(CAMERA).rotation_world_cam(row_times_s).inv().as_matrix()
    world_rays = rays(CAMERA.lens, xy_px, principal_points_px) @ R_cam_world  # rays are row vectors
    last_pixel = np.array(image.shape[1::-1]) - 1
    source_px = project(CAMERA.lens, world_rays, last_pixel / 2).astype(np.float32)
    if (source_px < 0).any() or (source_px > last_pixel).any():
        raise ValueError(f"the virtual camera leaves the recording at {time_s:.2f} s: reduce its shake")
    return cv2.remap(image, source_px[..., 0], source_px[..., 1], cv2.INTER_CUBIC)


def write_phone_clip(folder: Path) -> Path:
    """Write phone.mp4 and its gyro and OIS log, phone.csv. Return the video."""
    if not RECORDING.is_file():
        raise SystemExit(f"The images of the README need {RECORDING}: {HOW_TO_GET}.")
    clip = folder / f"{CAMERA.name}.mp4"
    with av.open(str(RECORDING)) as source, av.open(str(clip), "w") as out:
        stream = out.add_stream("libx264", rate=round(CAMERA.fps), options={"crf": "14", "preset": "veryfast"})
        stream.width, stream.height, stream.pix_fmt = CAMERA.width, CAMERA.height, "yuv420p"
        frames = islice(source.decode(video=0), FIRST_FRAME, None)
        for time_s, frame in zip(frame_times(CAMERA), frames, strict=False):
            view = virtual_view(frame.to_ndarray(format="rgb24"), time_s)
            out.mux(stream.encode(av.VideoFrame.from_ndarray(view, format="rgb24")))
        out.mux(stream.encode(None))
    log = sample_log(CAMERA)
    columns = np.column_stack([log.t_s, log.gyro_rad_s, lens_shift_px(CAMERA, log.video_t_s)])
    header = "t_s,gx,gy,gz,ois_x_px,ois_y_px"
    np.savetxt(clip.with_suffix(".csv"), columns, fmt="%.7f", delimiter=",", header=header, comments="")
    return clip
