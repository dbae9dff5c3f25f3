"""Clips with the motion data of DJI, Sony, Insta360 and CAMM cameras inside them, from file to result."""

import json
import re
import shlex
import shutil
from dataclasses import replace
from functools import partial

import numpy as np
import pytest

import samples
from stabilize import analyse, stabilize_video
from stabilize.cli import info
from stabilize.cli.boundary import run
from stabilize.config import Config
from stabilize.fusion.sync.match import compare_logs
from stabilize.fusion.sync.synchronised import rotation_from_comparison
from stabilize.gyro.readers import find_logs
from stabilize.settings import GyroConfig, MotionConfig
from tests import generated
from tests.gyro.readers import camera_writers as writers
from tests.gyro.readers.camera_clips import real
from tests.gyro.readers.camera_writers import Capture
from tests.stabilize.fusion.embedded_log_clip import SPEC
from tests.stabilize.fusion.logged_clip import acceleration_error_px, darkened, true_motion

pytestmark = pytest.mark.slow

WITH_OIS = replace(SPEC, ois=samples.Ois())
WRITERS = {
    "camm": (writers.write_camm, SPEC),
    "camm orientations": (partial(writers.write_camm, orientations=True), SPEC),
    "dji": (writers.write_dji, SPEC),
    "dji once per frame": (partial(writers.write_dji, product="ac204"), SPEC),
    "insta360": (writers.write_insta360, SPEC),
    "sony": (partial(writers.write_sony, roll_deg=0.2), WITH_OIS),
    "sony mxf": (writers.write_sony_mxf, WITH_OIS),
}


def clip(folder, name, **wrong):
    write, spec = WRITERS[name]
    return write(
        generated.generated_clip(spec), folder / f"clip.{'mxf' if 'mxf' in name else 'mp4'}", Capture(spec, **wrong)
    )


@pytest.mark.parametrize("name", WRITERS)
@pytest.mark.ci_cases("dji")
def test_a_run_without_options_uses_the_embedded_data(tmp_path, name):
    report = stabilize_video(clip(tmp_path, name), tmp_path / "out.mp4")
    assert report.gyro_fraction > 0.9
    assert not [note for note in report.notes if note.kind.startswith("gyro")]


@pytest.mark.exhaustive  # test_a_log_bridges_darkness_and_levels_the_horizon runs on CAMM orientations
def test_real_camm_orientations_match_their_video_in_the_stated_axes_and_time():
    path = real("camm_vr180_mesh.mp4")
    config = Config(motion=MotionConfig(flat=True))
    sync = compare_logs(analyse(path, config), find_logs(path), config.gyro).match.sync
    assert sync.accepted and sync.axes == "XYZ" and abs(sync.offset_s) < 0.02


def test_info_names_the_camera_its_motion_data_and_its_lens(tmp_path):
    plan = info.plan(clip(tmp_path, "sony"), tmp_path / "out.mp4", Config())
    rows, facts = dict(info.rows(plan)), info.as_dict(plan)
    assert rows["camera"] == facts["camera"] == "Sony ILCE-7SM3"
    assert rows["motion data"] == facts["motion_data"]
    assert facts["motion_data"].startswith("angular rates at 2000 Hz, acceleration, frame times, optical stabilisation")
    assert rows["lens"] == facts["lens"]
    field_deg = float(re.search(r"focal length 260 px at 320x180, (\S+) degrees", rows["lens"])[1])
    assert field_deg == pytest.approx(np.degrees(2 * np.arctan(np.hypot(160, 90) / 260)), abs=0.1)


def one_dji_sample(video, path, capture):
    return writers.mux(video, path, b"djmd", [*writers.dji_packets(capture, product="ac204")[:1], (1.0, b"\x20\1")])


OTHER_MOTION = Capture(replace(SPEC, seed=4))


@pytest.mark.parametrize(
    "write, capture, use, reason",
    [
        (partial(writers.write_dji, eis=1), OTHER_MOTION, "auto", "RockSteady was on"),
        (writers.write_insta360, OTHER_MOTION, "auto", "does not record the motion that this video shows"),
        (one_dji_sample, Capture(SPEC), "auto", "only one sample"),
        (writers.write_insta360, Capture(SPEC), "off", "gyro.use is off"),
    ],
    ids=["stabilised", "contradicted", "too short", "off"],
)
def test_one_note_says_why_the_data_is_not_used(tmp_path, write, capture, use, reason):
    path = write(generated.generated_clip(SPEC), tmp_path / "clip.mp4", capture)
    report = stabilize_video(path, tmp_path / "out.mp4", Config(gyro=GyroConfig(use=use)))
    (note,) = [note for note in report.notes if note.kind.startswith("gyro")]
    assert not report.gyro_used and reason in note


@pytest.mark.parametrize("name", ["dji", "insta360", None])
@pytest.mark.ci_cases("insta360")
def test_live_says_that_it_does_not_use_the_data(tmp_path, capsys, name):
    source = generated.generated_clip(SPEC) if name is None else clip(tmp_path, name)
    assert run(["live", str(source), "-o", str(tmp_path / "out.mkv"), "--json"]) == 0
    notes = [note for note in json.loads(capsys.readouterr().out)["notes"] if note["kind"].startswith("gyro")]
    assert [f"--gyro {source}" in note["remedy"] for note in notes] == [True] * (name is not None)


def test_joined_chapters_have_the_note_although_joining_drops_the_trailer(tmp_path, capsys):
    first = clip(tmp_path, "insta360")
    second = shutil.copy(first, tmp_path / "next.mp4")
    words = ["run", first, second, "--join", "-o", tmp_path / "out.mp4", "--json", "--set", "gyro.use=off"]
    assert run(list(map(str, words))) == 0
    assert "gyro_off" in [note["kind"] for note in json.loads(capsys.readouterr().out)["notes"]]


STREET = samples.ClipSpec("c", duration_s=3, motion=samples.MOTIONS["handheld"], seed=5)
STREET_WITH_OIS = replace(STREET, ois=samples.Ois())
DARKNESS = {"none": slice(0, 0), "a second": slice(30, 60), "nearly all": slice(8, None), "all": slice(None)}


def errors_with_and_without_log(folder, write, capture):
    """Yield for each kind of darkness the rotation, the notes, and the RMS error of the camera path's acceleration."""
    truth = true_motion(capture.spec)
    logs = list(find_logs(write(generated.generated_clip(SPEC), folder / "clip.mp4", capture)))
    for name, pairs in DARKNESS.items():
        motion = darkened(truth, pairs)
        rotation, notes = rotation_from_comparison(motion, compare_logs(motion, logs, GyroConfig()), 0.0)
        errors = (np.sqrt(np.mean(acceleration_error_px(truth, motion, one) ** 2)) for one in (rotation, None))
        yield name, rotation, notes, *errors


@pytest.mark.parametrize("write, spec", [(writers.write_dji, STREET), (writers.write_sony, STREET_WITH_OIS)])
@pytest.mark.ci_cases("write_dji-spec0")
def test_embedded_data_bridges_a_dark_second(tmp_path, write, spec):
    results = errors_with_and_without_log(tmp_path, write, Capture(spec))
    with_log, without = next(errors for name, _, _, *errors in results if name == "a second")
    assert with_log < 0.2 * without


@pytest.mark.parametrize(
    "write, capture",
    [
        (writers.write_dji, Capture(STREET, mount=(0, 0, 90))),
        (writers.write_insta360, Capture(STREET, mount=(0, 180, 0), late_s=0.1)),
        (writers.write_camm, Capture(STREET, late_s=1.0)),
        (writers.write_sony, Capture(STREET_WITH_OIS, mount=(0, 0, 180), late_s=0.033)),
        (partial(writers.write_sony, shift_sign=-1), Capture(STREET_WITH_OIS)),
    ],
    ids=["axes", "axes and timing", "timing", "axes and timing with IBIS", "sign of IBIS"],
)
@pytest.mark.ci_cases("axes and timing", "sign of IBIS")
def test_wrong_conventions_are_corrected_or_rejected(tmp_path, write, capture):
    for name, rotation, notes, with_log, without in errors_with_and_without_log(tmp_path, write, capture):
        assert with_log < without + 0.03, name
        assert rotation is not None or [note.kind for note in notes] == ["gyro_unused"], name
        assert rotation is None or name in ("none", "a second")  # too little can be seen to correct them


def test_info_refuses_a_vr180_video_as_run_does(tmp_path):
    words = [str(real("camm_vr180_mesh.mp4")), "-o", str(tmp_path / "out.mp4")]
    assert run(["info", *words]) == run(["run", *words]) == 3
    assert run(["info", *words, "--flat"]) == 0


def test_gyro_info_notes_a_truncated_video(tmp_path, capsys):
    data = real("camm_pixelxl.mp4").read_bytes()
    for size in (len(data), len(data) * 2 // 3):
        (tmp_path / "clip.mp4").write_bytes(data[:size])
        assert run(["gyro", "info", str(tmp_path / "clip.mp4"), "--json"]) == 0
        notes = json.loads(capsys.readouterr().out)["note"]
        assert any("truncated" in note for note in notes) == (size < len(data))


def test_gyro_export_names_the_command_that_writes_a_synchronised_gcsv(tmp_path, capsys):
    video, target = str(clip(tmp_path, "camm")), tmp_path / "out.gcsv"
    assert run(["gyro", "export", video, "--video", video, "-o", str(target)]) == 2
    assert not target.exists()
    assert run(shlex.split(capsys.readouterr().err.partition("run: stabilize ")[2])) == 0
    assert target.exists()
