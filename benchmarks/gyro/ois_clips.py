"""Clips with optical image stabilisation (OIS) whose lens shift is known, but is not in their gyro log.

There are two kinds. One is a real phone recording with a simulated lens, whose controller has the form that the
estimator assumes. The other is a rendered scene, seen with the rotation and the lens shift that a real phone logged.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from fractions import Fraction
from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np
from scipy.spatial.transform import Rotation, Slerp

from samples import ClipSpec, Lens, Shutter
from samples.camera import line_times
from samples.motion import CameraTrack, harmonics
from samples.render import render_frame
from tests.gyro import dvs_recording
from tests.recordings import TEST_DATA

from ..judge import Float
from ..scenes import Edit, Image

PHONE = TEST_DATA / "real_gyro" / "phone"
PHONE_LOG = PHONE / "imu.csv"
PHONE_START_S = {"walk301": 312444.703, "walk801t": 312461.415}
"""The time of each recording's first frame in that log."""
PHONE_SIZE, PHONE_FOCAL_PX, PHONE_READOUT_S = (480, 360), 370, 0.031
PHONE_FLOW_SIGNS = np.array([[1, 0], [0, -1]])  # turns the rates about the sensor's x and y into the image's motion
MARGIN_PX = 16  # cropped on each side, which hides what the lens shifts into view
FRAMES = 150
RUNNING_M_S, STEP_HZ, BOB_M = 2.5, 2.8, (0.02, 0.03, 0.01)
SIMULATION_STEP_S = 0.001


@dataclass(frozen=True, slots=True)
class SimulatedLens:
    """A lens that moves against the rotation, returns to its centre, and has an end stop."""

    gain: float
    centring_s: float
    stroke_deg: float

    def shift_rad(self, flow_rad_s: Float) -> Float:
        """Integrate the lens's motion (n, 2) for the image's velocity (n, 2) at every SIMULATION_STEP_S."""
        shift, stroke_rad = np.zeros_like(flow_rad_s), np.radians(self.stroke_deg)
        for index in range(1, len(shift)):
            velocity = -self.gain * flow_rad_s[index] - shift[index - 1] / self.centring_s
            shift[index] = (shift[index - 1] + SIMULATION_STEP_S * velocity).clip(-stroke_rad, stroke_rad)
        return shift


NO_LENS = SimulatedLens(0, 1, 1)


@dataclass(frozen=True, slots=True)
class OisClip:
    """A video, its gyro log, and the true lens shift (n, 2) at the middle row of each frame."""

    video: Path
    log: Path
    shift_px: Float

    def edited(self, edit: Edit, file: Path) -> Path:
        """Write a copy of the video in which each frame is edited."""
        with av.open(str(self.video)) as source:
            frames = list(source.decode(video=0))
        images = (edit(np.asarray(one.to_ndarray(format="rgb24"), np.uint8), index) for index, one in enumerate(frames))
        _write_video(file, images, np.array([frame.time for frame in frames]))
        return file


def phone_clip(name: str, lens: SimulatedLens, video: Path, first_frame: int = 0) -> OisClip:
    """Write 5 s of one of the phone's recordings as if it had OIS. The motion blur stays as it was."""
    with av.open(str(PHONE / f"{name}.mp4")) as source:
        frames = list(islice(source.decode(video=0), first_frame, first_frame + FRAMES))
    frame_s = np.array([frame.time for frame in frames])
    time_s = np.arange(frame_s[0] - 2, frame_s[-1] + 1, SIMULATION_STEP_S)
    stamps_ns, *rates = np.loadtxt(PHONE_LOG, delimiter=",", skiprows=1, usecols=(0, 1, 2)).T
    rates_rad_s = np.column_stack([np.interp(time_s, stamps_ns / 1e9 - PHONE_START_S[name], one) for one in rates])
    shift_px = PHONE_FOCAL_PX * lens.shift_rad(rates_rad_s @ PHONE_FLOW_SIGNS.T)

    def shift_at(t_s: Float) -> Float:
        return np.column_stack([np.interp(t_s, time_s, axis) for axis in shift_px.T])

    def shifted(frame: av.VideoFrame) -> Image:
        image = cv2.resize(frame.to_ndarray(format="rgb24"), PHONE_SIZE, interpolation=cv2.INTER_AREA)
        columns, rows = (np.arange(MARGIN_PX, side - MARGIN_PX) for side in PHONE_SIZE)
        assert frame.time is not None
        row_shift_px = shift_at(frame.time + PHONE_READOUT_S * (rows / PHONE_SIZE[1] - 0.5))
        x, y = (np.array(np.meshgrid(columns, rows)) - row_shift_px.T[..., None]).astype(np.float32)
        return np.asarray(cv2.remap(image, x, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE), np.uint8)

    _write_video(video, map(shifted, frames), frame_s - frame_s[0])
    return OisClip(video, PHONE_LOG, shift_at(frame_s))


@dataclass(frozen=True, slots=True)
class _LoggedRun(CameraTrack):
    """A camera that rotates as a log says, and runs straight ahead with a bob."""

    orientation: Slerp

    def rotation_world_cam(self, t_s: Float) -> Rotation:
        return self.orientation(t_s)

    def position_m(self, t_s: Float) -> Float:
        phase = 2 * np.pi * STEP_HZ * t_s[:, None] * (0.5, 1, 1)  # The body sways sideways once in two steps.
        return np.asarray(t_s[:, None] * self.velocity_m_s + BOB_M * np.sin(phase))


def rendered_clip(world: str, start_s: float, video: Path) -> OisClip:
    """Render 4.5 s of a run through a world of `samples`, with the real rotation and lens shift of the DVS logs.

    The gyro log is written beside the video, without the lens shift and the frame times.
    """
    gyro = np.loadtxt(dvs_recording.GYRO)
    gyro_s, rate_cam = gyro[:, 0] * 1e-6, -gyro[:, [2, 1, 3]]
    first_s = gyro_s[0] + start_s
    poses = [Rotation.identity()]
    for step in (rate_cam[1:] + rate_cam[:-1]) / 2 * np.diff(gyro_s)[:, None]:
        poses.append(poses[-1] * Rotation.from_rotvec(step))
    lens, shutter = Lens(dvs_recording.FOCAL_PX), Shutter(readout_s=dvs_recording.READOUT_S)
    spec = ClipSpec("run", dvs_recording.WIDTH, dvs_recording.HEIGHT, world=world, lens=lens, shutter=shutter)
    frame_s = np.arange(round(4.5 * spec.fps)) / spec.fps
    orientation = Slerp(gyro_s - first_s, Rotation.concatenate(poses))
    centred = Slerp(gyro_s - first_s, orientation(frame_s).mean().inv() * Rotation.concatenate(poses))
    track = _LoggedRun(harmonics(spec), np.array([0, 0, RUNNING_M_S]), centred)

    def shift_at(t_s: Float) -> Float:
        return np.asarray(dvs_recording.ois_counts(first_s + t_s) * dvs_recording.PX_PER_COUNT)

    _write_video(video, (render_frame(spec, track, t, shift_at(line_times(spec, t))) for t in frame_s), frame_s)
    log = dvs_recording.write_table(video.with_suffix(".csv"), "t_s,gx_rad_s,gy_rad_s,gz_rad_s", gyro_s, gyro[:, 1:4])
    return OisClip(video, log, shift_at(frame_s))


def _write_video(file: Path, images: Iterable[Image], time_s: Float) -> None:
    time_base = Fraction(1, 90000)
    with av.open(str(file), "w") as container:
        stream = container.add_stream("libx264", 30, {"crf": "15", "preset": "veryfast", "threads": "1"})
        stream.codec_context.time_base = time_base
        for index, (image, t_s) in enumerate(zip(images, time_s, strict=True)):
            if index == 0:
                stream.cctx.height, stream.cctx.width = image.shape[:2]
            frame = av.VideoFrame.from_ndarray(image, "rgb24")
            frame.pts, frame.time_base = round(t_s / time_base), time_base
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
