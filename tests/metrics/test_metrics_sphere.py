"""The rotational shake of 360-degree video, against known rotations."""

import json
import shutil

import numpy as np
import pytest
from scipy.ndimage import map_coordinates
from typer.testing import CliRunner

from stabilize.cli.boundary import run
from stabilize.metrics import MetricsError, MismatchError, judge, report_page
from stabilize.metrics.names import FLAT_SPHERE_NOTE
from stabilize.metrics.sphere.shake import measure_shake
from tests.metrics.commandline import app
from tests.metrics.sphere_clip_files import T_S, tag, write
from tests.metrics.spheres import FPS, film, panorama, rotations, shake_degrees, v360

pytestmark = pytest.mark.usefixtures("cached_sift")


def rms(angles):
    return np.sqrt(np.square(angles).sum(axis=1).mean())


def measured_angles(result):
    return np.column_stack([result.frames[f"{axis}_shake_out_deg"] for axis in ("yaw", "pitch", "roll")])


def steps_of(cameras):
    return (cameras[:-1].inv() * cameras[1:]).as_rotvec()


def metrics(*arguments):
    return CliRunner().invoke(app(), ["metrics", *map(str, arguments), "-q"], catch_exceptions=False)


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """An untagged output with a tenth of the shake, which looks elsewhere, and its tagged input."""
    folder, shake = tmp_path_factory.mktemp("sphere"), shake_degrees(T_S)
    out = write(folder / "a_stabilized.mp4", film(rotations([120, 70, 20]) * rotations(shake / 10)))
    return out, tag(write(folder / "a.mp4", film(rotations(shake))))


@pytest.mark.parametrize("rate", [(90, 0, 0), (0, 90, 0), (150, -200, 100)])
@pytest.mark.parametrize("frames", [31, 150])
def test_a_steady_turn_is_no_shake_despite_dropped_frames_and_rounded_timestamps(rate, frames):
    t_s = np.delete(np.arange(frames), [9, 20, 21]) / 30
    shake = measure_shake(t_s.round(3), steps_of(rotations(np.outer(t_s, rate))))
    assert abs(shake.angles).max() < 1e-6 and np.nanmax(shake.jerk) < 1e-6


def test_a_fast_spin_has_no_smoothed_orientation():
    t_s = np.arange(90) / 30
    assert np.isnan(measure_shake(t_s, steps_of(rotations(np.outer(t_s, (600, 0, 0))))).angles).all()


@pytest.mark.parametrize(("rate", "gain"), [((91, 0, 0), 1), ((0, 91, 0), 1), ((0, 91, 0), 0)])
@pytest.mark.exhaustive
def test_each_frame_is_exact_through_a_full_turn_with_a_hand_in_view(rate, gain):
    t_s = np.arange(4 * FPS + 1) / FPS
    shake = gain * shake_degrees(t_s)
    frames = film(rotations(np.outer(t_s, rate)) * rotations(shake), size=(960, 480))
    for frame in frames:
        frame[340:] = panorama(1)[340:]  # a fifth of the sphere
    result = judge(frames, fps=FPS, projection="equirect")
    assert rms(measured_angles(result) - shake) < 0.01
    assert result["rotational_shake"].value == pytest.approx(rms(shake), abs=0.01)
    assert result["pitch_shake"].value == pytest.approx(rms(shake[:, 1:2]), abs=0.01)


def walk_beside_a_wall(shake):
    """Return the frames of a bobbing walk at 30 fps, in which the wall sways by 0.6 degrees."""
    polar, azimuth = (np.indices((320, 640)) + 0.5) * np.pi / 320
    own_rays = -np.dstack([np.sin(polar) * np.sin(azimuth), np.cos(polar), np.sin(polar) * np.cos(azimuth)])
    volume, frames = np.random.default_rng(0).normal(size=(64, 64, 64)), []
    for index, camera in enumerate(rotations(shake).as_matrix()):
        t_s, rays = index / 30, own_rays @ camera.T
        position_m = np.array([3 + 0.03 * np.sin(6 * t_s), 3.4 + 0.03 * np.sin(12 * t_s), t_s])
        distance_m = ((5 * np.sign(rays) - position_m) / rays).min(axis=2, keepdims=True)  # in a cube of 10 m
        noise = map_coordinates(volume, 32 + 5 * (position_m + distance_m * rays).T, order=1).T
        frames.append(np.clip(128 + 50 * noise, 0, 255).astype(np.uint8))
    return np.array(frames)


@pytest.mark.slow
@pytest.mark.parametrize("mount_rows", [slice(0), slice(220, None), slice(100)])
@pytest.mark.ci_cases("mount_rows1")
def test_parallax_is_no_rotation_with_a_mount_below_or_above(mount_rows):
    shake = shake_degrees(np.arange(31) / 30) / 5
    frames = walk_beside_a_wall(shake)
    frames[:, mount_rows] = v360(panorama(1), "e:e", (640, 320))[mount_rows]
    assert rms(measured_angles(judge(frames, projection="equirect")) - shake) < 0.03


@pytest.mark.slow
def test_a_cut_is_no_shake_and_darkness_is_no_result():
    result = judge([panorama()[::2, ::2]] * 9 + [panorama(1)[::2, ::2]] * 9, fps=FPS, projection="equirect")
    assert result["rotational_shake"].failures == 1 and result["rotational_shake"].value < 0.001
    for count in (1, 20):
        dark = np.zeros((count, 32, 64), np.uint8)
        assert all(score.value is None for score in judge(dark, dark, fps=FPS, projection="equirect").scores)


@pytest.mark.exhaustive
def test_the_metadata_of_either_video_gives_rotational_metrics(pair):
    out, ref = pair
    facts, expected = json.loads(metrics(out, "--json").stdout), rms(shake_degrees(T_S))
    assert facts["projection"] == "equirect" and facts["ref"]["path"] == str(ref)
    assert {score.unit for score in judge(out, ref, projection="equirect").scores} == {"deg", "s"}
    shake = facts["scores"]["rotational_shake"]
    assert (shake["input"], shake["value"]) == pytest.approx((expected, expected / 10), abs=0.01)
    text = metrics(ref, "--ref", out).stdout
    assert f"x higher, from {shake['value']:.3f} to {shake['input']:.3f}" in text
    assert "yaw shake" in text and "long side" not in text and "stability" not in text


@pytest.mark.slow
def test_flat_metrics_on_request_or_with_a_hint(pair):
    untagged, forced = judge(pair[0]), judge(pair[1], flat=True)
    assert untagged.projection == forced.projection == "flat" and "shake" in forced
    assert "360-degree" in " ".join(untagged.notes) and "360-degree" not in " ".join(forced.notes)


@pytest.mark.slow
def test_a_flat_view_and_other_footage_are_not_compared_with_a_sphere(pair, tmp_path):
    ref = shutil.copy(pair[1], tmp_path / "a.mp4")
    view = write(tmp_path / "a_stabilized.mp4", [v360(panorama(), "e:flat:h_fov=100:v_fov=60")] * len(T_S))
    with pytest.raises(MismatchError, match="A flat view cannot be compared with a sphere"):
        judge(view, ref, projection="equirect")
    as_flat = judge(view, ref)
    assert "rotational_shake" not in as_flat and FLAT_SPHERE_NOTE in as_flat.notes
    with pytest.raises(MismatchError, match="edges do not meet"):
        judge(view, projection="equirect")
    with pytest.raises(MismatchError, match="different footage"):
        judge([panorama(1)] * len(T_S), ref)
    facts = json.loads(metrics(view, "--json").stdout)
    assert facts["projection"] == "flat" and facts["ref"] is None
    shutil.copy(pair[0], ref)  # without metadata
    assert "it looks like a 360-degree sphere" in metrics(view).stderr


@pytest.mark.slow
def test_what_needs_flat_frames_is_refused(pair, tmp_path):
    ref = pair[1]
    for options in (("--mode", "dvs"), ("--report", tmp_path / "a.html"), ("--ignore", "0,0,9,9")):
        with pytest.raises(MetricsError, match="not available for 360-degree video"):
            metrics(ref, "--projection", "equirect", *options)
    with pytest.raises(MetricsError, match="not available for 360-degree video"):
        report_page(judge(ref, projection="equirect"))
    with pytest.raises(MetricsError, match="contradicts"):
        metrics(ref, "--flat", "--projection", "equirect")
    with pytest.raises(MetricsError, match="unknown projection"):
        judge(ref, projection="cube")


@pytest.mark.exhaustive
def test_score_measures_a_sphere_only_as_flat_video(pair, tmp_path, capsys):
    manifest, ref = tmp_path / "clips.csv", pair[1]
    manifest.write_text(f"input,output\n{ref},{ref}\n")
    words = ["score", str(manifest), "-o", str(tmp_path / "scores"), "--json"]
    assert run(words) == 0 and FLAT_SPHERE_NOTE in capsys.readouterr().err
    assert run([*words, "--flat"]) == 0
    (stored,) = (tmp_path / "scores" / "finished").iterdir()
    assert json.loads(stored.read_text())["scores"]["shake"]["value"] == judge(ref, ref, flat=True)["shake"].value


@pytest.mark.parametrize(("layout", "name"), [({"stereo": 1}, "stereo"), ({"projection": b"cbmp"}, "cube map")])
def test_other_layouts_are_measured_only_as_flat_video(tmp_path, layout, name):
    video = tag(write(tmp_path / "a.mp4", np.zeros((2, 32, 64), np.uint8)), **layout)
    with pytest.raises(MetricsError, match=name):
        judge(video, projection="equirect")
    result = judge(video)
    assert result.projection == "flat" and FLAT_SPHERE_NOTE in result.notes
