"""The gate's cases without ground truth. After adding one, run `python -m benchmarks.gate --update --cases NAME`."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import cv2
import numpy as np

from tests.gyro import dvs_recording

from .gyro.recordings import RECORDINGS
from .quality import robustness
from .scenes import OVERLAYS, SAMPLES, Image, Scene, bars, clip_file, lowered, timelapse
from .tracks import WHOLE_FRAME, Region


@dataclass(frozen=True, slots=True)
class Case:
    """A run whose output is measured."""

    scene: Scene
    options: tuple[str, ...] = ()
    """Of `stabilize run`."""
    region: Region = WHOLE_FRAME
    """The part of the output that is measured: where it shows the scene."""
    measured_from: int = 0
    """The first frame that is measured."""
    write_log: Callable[[Path], Path] | None = None
    """Writes the gyro log of the run to a file, and returns that."""


def _shrink(image: Image, _: int) -> Image:
    return np.asarray(cv2.resize(image, (640, 360), interpolation=cv2.INTER_AREA), np.uint8)


def _with_log(name: str, first: int = 0, frames: int = 90) -> Case:
    recording = RECORDINGS[name]
    return Case(Scene(recording.video, first, frames), ("--gyro", str(recording.log_file)))


def _with_ois(*options: str, is_logged: bool = True) -> Case:
    """The phone with OIS. Its frame times count from the first frame, but it starts to run only after 90."""
    scene = Scene("real_gyro/dvs_video/site.mp4", frames=160, edit=_shrink)
    if is_logged:
        return Case(scene, ("--gyro", str(dvs_recording.GYRO), *options), measured_from=90)
    return Case(scene, options, measured_from=90, write_log=dvs_recording.write_rates)


# The clips of the corpus that run without `--all`: kinds of footage that the other cases lack.
CORPUS_SAMPLE = ("hallway", "night", "zoomout")

# These cases use the repository's generated clips, so they also run without the test data.
WALK, HANDHELD, SHUTTER = (f"{SAMPLES}{name}.mp4" for name in ("walk", "handheld", "shutter"))
GENERATED_CASES = {
    "sample_plain": Case(Scene(WALK, frames=30)),
    "sample_gyro": Case(Scene(SHUTTER, frames=45), ("--gyro", str(clip_file(SHUTTER).with_suffix(".csv")))),
    "sample_overlay": Case(Scene(WALK, 120, 30, OVERLAYS["cockpit"]), region=(0, 0, 1, 0.55)),
    "sample_online": Case(Scene(HANDHELD, frames=30), ("--solver", "online", "--look-ahead", "10")),
}
GENERATED_DISTURBED = (robustness.Case(HANDHELD, False, ("occluder", "exposure_steps"), WALK, 1),)

CASES: dict[str, Case] = {
    **GENERATED_CASES,
    "plain_wall": Case(Scene("plain_wall")),
    "held_lawn": Case(Scene("viewing/lawn.mp4", frames=75, edit=_shrink)),
    "duplicates": Case(Scene("viewing/pothole.mp4", frames=60), region=(0, 0.15, 1, 0.85)),
    "large_frames": Case(Scene("snowboard")),
    "timestamp": Case(Scene("plaza", edit=OVERLAYS["timestamp"])),
    "subtitles": Case(Scene("hippo", edit=OVERLAYS["subtitles"])),
    "watermark": Case(Scene("citywalk", edit=OVERLAYS["watermark"])),
    "osd": Case(Scene("corridor", edit=OVERLAYS["osd"])),
    "dashboard": Case(Scene("plaza", edit=OVERLAYS["dashboard"]), region=(0, 0, 1, 0.75)),
    "pillarbox": Case(Scene("sculpture", edit=bars((202, 360), (640, 360)))),
    "letterbox": Case(Scene("sculpture", edit=bars((640, 360), (640, 480)))),
    "timelapse": Case(Scene("plaza", frames=75, edit=timelapse()), ("--tripod",), (0, 0.7, 1, 1)),
    "selfie_vertical": Case(Scene("selfie"), ("--aspect", "9:16")),
    "courtyard_vertical": Case(Scene("courtyard", 30), ("--aspect", "9:16")),
    "lowered": Case(Scene("hippo", 60, 150, lowered(134, 0.07))),
    "courtyard_subject": Case(Scene("courtyard", 30), ("--subject", "319,180@2.002")),
    "online_0": Case(Scene("plaza"), ("--solver", "online", "--look-ahead", "0")),
    "online_10": Case(Scene("corridor"), ("--solver", "online", "--look-ahead", "10")),
    "online_30": Case(Scene("selfie"), ("--solver", "online", "--look-ahead", "30")),
    "gyro_walk301": _with_log("walk301", 120),
    "gyro_walk801t": _with_log("walk801t", 70),
    "gyro_neon": _with_log("neon", frames=60),
    # Its first 100 frames are too dark for the metric.
    "gyro_hero7_dark": replace(_with_log("hero7_dark", frames=170), measured_from=100),
    "gyro_hero5": _with_log("hero5"),
    "ois_logged": _with_ois(),
    "ois_estimated": _with_ois(is_logged=False),
    "ois_log_alone": _with_ois("--flow", "none"),
    "ois_online": _with_ois("--solver", "online", "--look-ahead", "10"),
}
# Only `--all` runs these. Each repeats, on other footage or with another value, the case that it is mapped to.
REPEATED_CASES = {
    "plain_wall": "true_plain_wall",
    "held_lawn": "true_hold",
    "large_frames": "selfie_vertical",  # both are reduced for the analysis
    "timestamp": "sample_overlay",
    "subtitles": "sample_overlay",
    "watermark": "sample_overlay",
    "osd": "sample_overlay",
    "dashboard": "sample_overlay",
    "letterbox": "pillarbox",
    "courtyard_vertical": "selfie_vertical",
    "lowered": "true_pan",  # test_path_sweeps.py checks a pan that ends the shot
    "online_0": "sample_online",
    "online_10": "sample_online",
    "online_30": "sample_online",
    "gyro_walk801t": "gyro_walk301",
    "gyro_neon": "gyro_walk301",
    "gyro_hero7_dark": "true_blackout",
    "gyro_hero5": "gyro_walk301",
    "ois_logged": "ois_log_alone",  # without the image, nothing hides an error of the lens's shift
    "ois_online": "sample_online",
}
# Cases of the robustness benchmark. They have no baseline: each must meet the benchmark's own conditions.
DISTURBED = (
    *GENERATED_DISTURBED,
    robustness.Case("dusk", True, ("particles", "duplicates"), "slowrot", 741770),
    robustness.Case("real_gyro/phone/walk301.mp4", False, ("net", "exposure_steps"), "gyro/pantilt.mp4", 173152),
)
# `--all` adds these, which repeat on real clips what those cases, the core or the tests of motion and path check.
MORE_DISTURBED = (
    robustness.Case("hippo", False, ("local_light", "overlay"), "walkin", 199515),
    robustness.Case("noticeboards", False, ("noise",), "cat", 748248),
    robustness.Case("corridor", False, ("blur",), "hippo", 383831),
    robustness.Case("corridor", True, ("bump",), "walkin", 864778),
    robustness.Case("sculpture", True, ("occluder",), "hippo", 24),
    robustness.Case("cat", False, ("transition",), "dog", 10),
    robustness.Case("gyro/karma.mp4", False, ("particles", "row_vibration"), "real_gyro/phone/walk301.mp4", 25780),
    robustness.Case("corridor", False, ("local_light",), "hippo", 970323),
    robustness.Case("noticeboards", False, ("particles",), "cat", 775691),
    robustness.Case("sculpture", False, ("occluder", "exposure_steps"), "walkin", 226214),
    robustness.Case("dog", False, ("occluder",), "hard/deer.mp4", 908769),
    robustness.Case("plaza", False, ("occluder",), "corridor", 813270),
    robustness.Case("slowrot", False, ("row_vibration",), "sculpture", 445076),
    robustness.Case("real_gyro/phone/walk301.mp4", False, ("overlay",), "gyro/hero7_eis.mp4", 585162),
)
