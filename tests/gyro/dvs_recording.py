"""A phone's video with its gyro and OIS logs, those as tables, and a rendered video. It shares no code with readers."""

from pathlib import Path

import av
import cv2
import numpy as np
from scipy.spatial.transform import Rotation, Slerp

from tests.recordings import TEST_DATA

FOLDER = TEST_DATA / "real_gyro" / "dvs"
VIDEO = TEST_DATA / "real_gyro" / "dvs_video" / "site.mp4"
"""960x540 at 60 fps. Copies of the logs are beside it."""
GYRO, OIS, FRAMES = (FOLDER / f"{name}_144425_189635.txt" for name in ("gyro_log", "ois_log", "frame_timestamps"))
WIDTH, HEIGHT, FOCAL_PX, READOUT_S = 480, 270, 480 / 1.27, 0.01598
OIS_COUNTS = np.array([4032, 2272])  # across the width and the height
PX_PER_COUNT = (WIDTH, HEIGHT) / OIS_COUNTS


def ois_counts(time_s: np.ndarray) -> np.ndarray:
    ois = np.loadtxt(OIS)
    ois = ois[np.argsort(ois[:, 3])]
    return np.column_stack([np.interp(time_s, ois[:, 3] * 1e-9, ois[:, axis]) for axis in (1, 2)])


def write_table(path: Path, header: str, *columns: np.ndarray) -> Path:
    np.savetxt(path, np.column_stack(columns), fmt="%.15g", delimiter=",", header=header, comments="")
    return path


def write_rates(path: Path) -> Path:
    """Write the gyro's rates alone, without the lens, the frame times and the camera."""
    return write_table(path, "t_us,gx_rad_s,gy_rad_s,gz_rad_s", np.loadtxt(GYRO)[:, :4])


def render(path, frame_count=90, *, ois=True, size=(WIDTH, HEIGHT)):
    """Render a distant texture through the logged rotation, rolling shutter and, with `ois`, lens shift."""
    gyro, frames = np.loadtxt(GYRO), np.loadtxt(FRAMES)[:frame_count]
    gyro_s, rate_cam = gyro[:, 0] * 1e-6, -gyro[:, [2, 1, 3]]
    poses = [Rotation.identity()]
    for step in (rate_cam[1:] + rate_cam[:-1]) / 2 * np.diff(gyro_s)[:, None]:
        poses.append(poses[-1] * Rotation.from_rotvec(step))
    R_world_cam = Slerp(gyro_s, Rotation.concatenate(poses))
    texture = np.random.default_rng(0).integers(0, 256, (200, 200), np.uint8)
    texture = cv2.resize(texture, (1200, 1200), interpolation=cv2.INTER_CUBIC)
    pixels = np.dstack(np.meshgrid(np.arange(WIDTH) - (WIDTH - 1) / 2, np.arange(HEIGHT) - (HEIGHT - 1) / 2))
    row_s = (frames[:, :1] - frames[:, 1:2] / 2) * 1e-9 + np.linspace(0, READOUT_S, HEIGHT)
    row_shift_px = (ois * ois_counts(row_s.ravel()) * PX_PER_COUNT).reshape(-1, HEIGHT, 1, 2)
    with av.open(str(path), "w") as container:
        stream = container.add_stream(
            "libx264", 60, {"crf": "14", "preset": "ultrafast"}, width=size[0], height=size[1]
        )
        for time_s, shift_px in zip(row_s.clip(gyro_s[0]), row_shift_px, strict=True):
            rays = np.dstack([pixels - shift_px, np.full((HEIGHT, WIDTH), FOCAL_PX)])
            rays = rays @ R_world_cam(time_s).inv().as_matrix()
            source = (rays[..., :2] / rays[..., 2:] * FOCAL_PX + 600).astype(np.float32)
            image = cv2.remap(texture, source, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
            frame = av.VideoFrame.from_ndarray(image, format="gray")
            frame.pts = round((time_s[-1] - row_s[0, -1]) * 60)  # the phone dropped some frames
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    return path
