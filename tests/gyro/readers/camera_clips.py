"""Clips with embedded motion data: a generated capture, its format variants, and the real recordings."""

from functools import partial

import pytest

import samples
from tests.gyro.readers import camera_writers as writers
from tests.gyro.readers.camera_writers import Capture
from tests.recordings import TEST_DATA

SPEC = samples.ClipSpec(
    "c",
    width=160,
    height=90,
    duration_s=1.2,
    world="wall",
    motion=samples.MOTIONS["handheld"],
    lens=samples.Lens(130),
    shutter=samples.Shutter(0.012),
)
CAPTURE = Capture(SPEC)
# By name: the writer, the format, and the log time of the clip's time 0.
VARIANTS = {
    "camm": (writers.write_camm, "camm", 0.0),
    "camm orientations": (partial(writers.write_camm, orientations=True), "camm", 0.0),
    "dji air unit": (writers.write_dji, "djmd", 0.0),
    "dji with repeated samples": (partial(writers.write_dji, copies=2), "djmd", 0.0),
    "dji osmo 360": (partial(writers.write_dji, product="oq101"), "djmd", 0.0),
    "dji avata 360": (partial(writers.write_dji, product="wa530"), "djmd", 0.0),
    "sony": (writers.write_sony, "rtmd", writers.SONY_FRAME_S),
    "sony with other axes": (partial(writers.write_sony, rx100=True), "rtmd", writers.SONY_FRAME_S),
    "sony with a rolling sensor": (partial(writers.write_sony, roll_deg=0.3), "rtmd", writers.SONY_FRAME_S),
    "sony mxf": (writers.write_sony_mxf, "rtmd", writers.SONY_FRAME_S),
    "insta360": (writers.write_insta360, "insta360", -0.001),
    "insta360 in doubles": (partial(writers.write_insta360, counts=False), "insta360", -0.001),
    "insta360 with an index": (partial(writers.write_insta360, indexed=True), "insta360", -0.001),
}


def real(name):
    path = TEST_DATA / "telemetry" / name
    if not path.exists():
        pytest.skip(f"{path} is absent")
    return path
