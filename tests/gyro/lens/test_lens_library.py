"""The modes of Gyroflow's real profiles, and the selection from a folder of them."""

import json
import shutil
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from stabilize import stabilize_video
from stabilize.config import Config, with_settings
from stabilize.gyro.errors import InputError, LensError
from stabilize.gyro.estimate import prior_settings
from stabilize.gyro.lens import Lens, VideoMode, load_lens, project, save_lens, unproject
from stabilize.gyro.lens.library import check_lens, choose_lens, video_mode
from stabilize.gyro.readers import read_log
from tests.recordings import NO_TEST_DATA, TEST_DATA

PROFILES, HERO10 = TEST_DATA / "telemetry" / "profiles", TEST_DATA / "telemetry" / "gopro_hero10_boost.LRV"
WIDE = VideoMode(1920, 1080, 59.94, "GoPro HERO10 Black", "Wide", "NO-EIS")
pytestmark = pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)


def edited(folder: Path, name: str, **changes) -> Path:
    (folder / name).write_text(json.dumps(json.loads((PROFILES / name).read_text()) | changes))
    return folder / name


@pytest.mark.parametrize(("stabilization", "crop"), [("NO-EIS", 1), (None, 1), ("HS Boost", 0.745)])
def test_the_stabilisation_of_the_video_selects_the_crop(stabilization, crop):
    lens = load_lens(PROFILES / "hero10_wide_16by9.json", VideoMode(5312, 2988, 50, stabilization=stabilization))
    assert lens.K[0, 0] == pytest.approx(1796.32 * 5312 / 3840 / crop, rel=1e-5)
    assert (lens.width, lens.height, *lens.K[:2, 2]) == (5312, 2988, 2655.5, 1493.5)


@pytest.mark.parametrize(("rate_hz", "readout_ms"), [(50, 8.4), (59.94, 8.34167)])
def test_the_rate_selects_the_readout_time(rate_hz, readout_ms):
    lens = load_lens(PROFILES / "hero6_wide_no_eis_16by9.json", VideoMode(1280, 720, rate_hz))
    assert lens.readout_s == pytest.approx(readout_ms / 1000)


def test_a_setting_of_another_shape_is_a_crop_of_the_sensor(tmp_path):
    file = edited(tmp_path, "sony_telephoto.json", compatible_settings=[{"width": 2160, "height": 2160}])
    lens = load_lens(file, VideoMode(2160, 2160))
    assert (lens.width, lens.K[0, 0], lens.K[0, 2]) == (2160, pytest.approx(32276.507), 1079.5)


def test_a_global_shutter_fixes_the_readout_time(tmp_path):
    file = edited(tmp_path, "sony_telephoto.json", global_shutter=True)
    settings = prior_settings(replace(read_log(HERO10), readout_s=None), (1920, 1080), lens=file)
    assert (settings.readout_s, settings.readout_std_s) == (0, 0)
    save_lens(load_lens(file), tmp_path / "saved.json")
    assert load_lens(tmp_path / "saved.json").readout_s == 0


def test_superview_is_refused_with_the_reason():
    with pytest.raises(LensError, match=r"non-linearly \(gopro6_superview\)"):
        load_lens(PROFILES / "hero6_super_no_eis_4k_16by9.json")


def test_a_superview_setting_is_not_taken_for_another_video_of_its_shape(tmp_path):
    setting = {"width": 3840, "height": 1620, "digital_lens": "gopro_superview"}
    assert load_lens(edited(tmp_path, "sony_telephoto.json", compatible_settings=[setting]), VideoMode(3840, 1620))


def test_large_coefficients_are_accepted_only_for_a_narrow_view():
    lens = load_lens(PROFILES / "sony_telephoto.json")
    corners = np.array([[0.0, 0.0], [3839.0, 2159.0]])
    np.testing.assert_allclose(project(lens, unproject(lens, corners)), corners, atol=1e-4)
    with pytest.raises(LensError, match="out of range for this field of view"):
        Lens(3840, 2160, np.diag([1800.0, 1800.0, 1.0]), lens.model, lens.coefficients)


def test_a_real_recording_selects_its_profile():
    """The profile agrees with the field of view in the recording's header, which was not used to select it."""
    log = read_log(HERO10)
    choice = choose_lens(PROFILES, video_mode((768, 432), 59.94, log))
    assert "hero10_narrow_hs_boost_16by9.json" in choice.note
    assert choice.lens.K[0, 0] / choice.lens.width == pytest.approx(log.camera_lens.K[0, 0] / 768, rel=0.005)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("changes", "said"),
    [
        ({}, "hero10_wide_16by9.json was selected"),
        ({"lens": "Narrow"}, "hero10_narrow_no_eis_16by9.json was selected"),
        ({"camera": "Sony ILME-FX30", "lens": None}, "sony_telephoto.json was selected"),
        ({"camera": None, "profile": "GoPro/HERO6_wide_no_eis_16by9"}, "hero6_wide_no_eis_16by9.json was selected"),
        ({"camera": "Sony ILME-FX3", "lens": None}, "none is for Sony ILME-FX3"),
        ({"lens": "Linear"}, "none is for GoPro HERO10 Black, Linear, NO-EIS, 1920x1080, 59.94 fps"),
        ({"height": 1440}, "none is for"),
        ({"camera": "GoPro HERO8 Black"}, "none is for"),
        ({"lens": None}, "fits several modes, such as narrow noeis, wide noeis"),
        ({"camera": None}, "does not name its camera"),
        ({"camera": "GoPro HERO6 Black", "lens": "Super"}, "gopro6_superview"),
    ],
)
def test_a_note_names_the_profile_or_says_why_there_is_none(changes, said):
    choice = choose_lens(PROFILES, replace(WIDE, **changes))
    assert said in choice.note and (choice.lens is not None) == said.endswith("selected")


def write_wide_profile(path: Path, model: str, **changes) -> None:
    """Write the HERO10's official wide profile as that of another model."""
    text = (PROFILES / "hero10_wide_16by9.json").read_text().replace("HERO10", model).replace("hero10", model.lower())
    path.write_text(json.dumps(json.loads(text) | changes))


@pytest.mark.parametrize("model", ["HERO11 Black Mini", "HERO12 Black", "HERO13 Black"])
def test_later_gopros_use_only_the_official_hero11_profiles(tmp_path, model):
    video = replace(WIDE, camera=f"GoPro {model}")
    write_wide_profile(tmp_path / "a.json", "HERO11", official=False)
    write_wide_profile(tmp_path / "b.json", "HERO12", official=False, note="Max Lens Mod 2.0")
    assert choose_lens(tmp_path, video).lens is None
    write_wide_profile(tmp_path / "c.json", "HERO12", official=False)
    write_wide_profile(tmp_path / "official.json", "HERO11", compatible_settings=[])
    choice = choose_lens(tmp_path, video)
    assert choice.lens is not None and "official.json" in choice.note
    assert choose_lens(tmp_path, WIDE).lens is None


def test_the_stated_lens_is_preferred_to_an_unofficial_profile_unless_that_is_named(tmp_path, monkeypatch):
    file = edited(tmp_path, "hero10_narrow_hs_boost_16by9.json", official=False, crop=0.5)
    log = read_log(HERO10)
    monkeypatch.setenv("STABILIZE_LENSES", str(tmp_path))
    for given in (None, tmp_path, file):
        focal_px = prior_settings(log, (768, 432), lens=given).lens.K[0, 0]
        assert (focal_px == pytest.approx(log.camera_lens.K[0, 0])) == (given != file)
    assert prior_settings(replace(log, camera_lens=None), (768, 432)).lens is not None


def test_other_files_in_the_folder_are_passed_over(tmp_path):
    for number, changes in enumerate([{"fps": "x"}, {"calib_dimension": None}, {"compatible_settings": 3}]):
        edited(tmp_path, "hero10_wide_16by9.json", **changes).rename(tmp_path / f"{number}.json")
    for name, text in (("a.json", "[1]"), ("b.json", "{"), ("c.json", "{}")):
        (tmp_path / name).write_text(text)
    (tmp_path / "empty").mkdir()
    with pytest.raises(InputError, match="nor a folder of Gyroflow lens profiles"):
        check_lens(tmp_path / "empty")
    shutil.copytree(PROFILES, tmp_path / "GoPro", copy_function=shutil.copyfile)
    assert "hero10_wide_16by9.json was selected" in choose_lens(tmp_path, WIDE).note


def test_the_default_folder_needs_a_stated_lens_mode(monkeypatch):
    assert choose_lens(None, WIDE).note is None
    monkeypatch.setenv("STABILIZE_LENSES", str(PROFILES))
    assert choose_lens(None, WIDE).lens is not None
    assert choose_lens(None, replace(WIDE, camera="Sony ILME-FX30", lens=None)).note is None


@pytest.mark.slow
@pytest.mark.parametrize("settings", [["path.lens_correction=1"], ["gyro.use=off", "path.solver=rotation"]])
@pytest.mark.ci_cases("settings0")
def test_a_run_selects_from_a_folder(tmp_path, settings):
    config = with_settings(Config(), [f"gyro.lens={PROFILES}", "part.end_s=0.4", *settings])
    report = stabilize_video(HERO10, tmp_path / "out.mp4", config)
    assert "hero10_narrow_hs_boost_16by9.json was selected" in " ".join(report.warnings)


def test_a_damaged_profile_is_named_if_no_other_fits(tmp_path):
    (tmp_path / "cut.json").write_bytes((PROFILES / "hero10_wide_16by9.json").read_bytes()[:1500])
    with pytest.raises(InputError, match=r"cut\.json"):
        check_lens(tmp_path)
    assert "cut.json" in choose_lens(tmp_path, WIDE).note
