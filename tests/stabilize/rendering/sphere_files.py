"""Small 360-degree files, and their rendering along known rotations. FFmpeg's programs write and read them."""

import json
import shutil
import struct
import subprocess
from fractions import Fraction

import av
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.core import Timeline
from stabilize.path.rotation.sphere_path import SpherePath
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.stages.render import render_path
from stabilize.settings import DecodeConfig, RenderConfig
from stabilize.settings.config import Config
from tests.stabilize.video.boxes import SAMPLE_ENTRY, add, box

MARKS = [pytest.mark.slow, pytest.mark.skipif(shutil.which("ffmpeg") is None, reason="ffmpeg is not installed")]
STILL_SCENE = "color=gray:s=64x32:r=10:d=1,noise=alls=100,scale=512:256"


def ffmpeg(*words):
    return subprocess.run(["ffmpeg", "-v", "error", "-y", *map(str, words)], check=True, capture_output=True).stdout


def write_sphere(file, *options, pose_deg=None):
    """Write ten equal frames, with spherical metadata if there is a pose."""
    ffmpeg("-f", "lavfi", "-i", STILL_SCENE, *options, "-pix_fmt", "yuv420p", "-preset", "ultrafast", "-crf", 8, file)
    if pose_deg is not None:
        pose = struct.pack(">4i", 0, *(round(angle * 65536) for angle in pose_deg))
        projection = box(b"proj", box(b"prhd", pose), box(b"equi", bytes(20)))
        add(file, (*SAMPLE_ENTRY, b"avc1"), box(b"sv3d", box(b"svhd", bytes(5)), projection))
    return file


def video_stream(file):
    """Return what ffprobe says of the video track, including its side data."""
    command = ["ffprobe", "-v", "error", "-select_streams", "v", "-show_streams", "-of", "json", str(file)]
    done = subprocess.run(command, check=True, capture_output=True)
    assert not done.stderr
    (stream,) = json.loads(done.stdout)["streams"]
    return stream | {key: value for side in stream.get("side_data_list", ()) for key, value in side.items()}


def render_turned(source, target, angles_deg=(0, 0, 0), render=None, *, part=None, **of_path):
    """Render with the virtual camera at yaw (right), pitch (up) and roll, (3,) or (10, 3). Returns the notes' kinds."""
    sections = {"render": render or RenderConfig(), **({"part": part} if part else {})}
    plan = plan_run(source, Config(decode=DecodeConfig(projection="equirect"), **sections), RunRequest(target=target))
    with av.open(str(source)) as container:
        pts = np.sort([packet.pts for packet in container.demux(video=0) if packet.size])
        timeline = Timeline(pts, Fraction(container.streams.video[0].time_base))
    still = np.zeros((len(pts), 3))
    virtual = Rotation.from_euler("YXZ", still + angles_deg, degrees=True).as_rotvec()
    path = SpherePath(timeline, plan.info.video.geometry, (slice(0, len(pts)),), still, virtual, **of_path)
    return {note.kind for note in render_path(plan, path).notes}
