"""Make the shaky clips of the README's images: a photograph, seen through a simulated phone camera.

The virtual camera adds rotation, rolling shutter and OIS, and logs them. docs/images/LICENSE.txt has the credit.
"""

from pathlib import Path

import av
import cv2
import numpy as np

from samples import CameraMotion, ClipSpec, Lens, Ois, Shutter
from samples.camera import centre_px, lens_shift_px, line_times, project, rays
from samples.catalogue import LATE_PHONE
from samples.gyrolog import sample_log
from samples.motion import camera_track, frame_times

PHOTOGRAPH = Path("/usr/share/backgrounds/picosdeeuropa_by_Aitzol_Berasategi.jpg")
DEBIAN_PACKAGE = "lomiri-wallpapers-16.04"
PHOTOGRAPH_WIDTH_PX = 880  # leaves room for the shake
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


def virtual_view(image: np.ndarray, time_s: float, camera: ClipSpec) -> np.ndarray:
    """Return what the virtual camera sees of an image. Each row has its own rotation and lens shift."""
    row_times_s = line_times(camera, time_s)
    xy_px = np.dstack(np.meshgrid(np.arange(camera.width), np.arange(camera.height))).astype(float)
    principal_points_px = centre_px(camera) + lens_shift_px(camera, row_times_s)[:, None]
    R_cam_world = camera_track(camera).rotation_world_cam(row_times_s).inv().as_matrix()
    world_rays = rays(camera.lens, xy_px, principal_points_px) @ R_cam_world  # rays are row vectors
    last_pixel = np.array(image.shape[1::-1]) - 1
    source_px = project(camera.lens, world_rays, last_pixel / 2).astype(np.float32)
    if (source_px < 0).any() or (source_px > last_pixel).any():
        raise ValueError(f"the virtual camera leaves the photograph at {time_s:.2f} s: reduce its shake")
    return cv2.remap(image, source_px[..., 0], source_px[..., 1], cv2.INTER_CUBIC)


def film_photograph(folder: Path, camera: ClipSpec, width_px: int) -> Path:
    """Write what a camera sees of the photograph at this width, and return the video."""
    if not PHOTOGRAPH.is_file():
        raise SystemExit(f"The images of the README need {PHOTOGRAPH}: install the Debian package {DEBIAN_PACKAGE}.")
    original = np.asarray(cv2.imread(str(PHOTOGRAPH), cv2.IMREAD_COLOR_RGB))
    scale = width_px / original.shape[1]
    image = cv2.resize(original, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    clip = folder / f"{camera.name}.mp4"
    with av.open(str(clip), "w") as out:
        stream = out.add_stream("libx264", rate=round(camera.fps), options={"crf": "14", "preset": "veryfast"})
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = camera.width, camera.height, "yuv420p"
        for time_s in frame_times(camera):
            view = virtual_view(image, time_s, camera)
            out.mux(stream.encode(av.VideoFrame.from_ndarray(view, format="rgb24")))
        out.mux(stream.encode(None))
    return clip


def write_phone_clip(folder: Path) -> Path:
    """Write phone.mp4 and its gyro and OIS log, phone.csv. Return the video."""
    clip = film_photograph(folder, CAMERA, PHOTOGRAPH_WIDTH_PX)
    log = sample_log(CAMERA)
    columns = np.column_stack([log.t_s, log.gyro_rad_s, lens_shift_px(CAMERA, log.video_t_s)])
    header = "t_s,gx,gy,gz,ois_x_px,ois_y_px"
    np.savetxt(clip.with_suffix(".csv"), columns, fmt="%.7f", delimiter=",", header=header, comments="")
    return clip
