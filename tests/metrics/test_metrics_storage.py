"""How a result was stored does not change its scores: name, frame rate, size, padding and bit depth."""

import json

import cv2
import numpy as np
import pytest
from typer.testing import CliRunner

from stabilize.metrics.errors import MismatchError
from stabilize.metrics.judging import judge
from stabilize.metrics.model import find_span_note
from stabilize.notes.note import notes_of_kind
from tests.metrics import scenes
from tests.metrics.commandline import app
from tests.metrics.shifted_frames import FPS, SCENE, H, W, filmed, texture

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("cached_sift")]
VIEWS = [(0.85 * SCENE + 0.15 * texture(10 + index)).astype(np.uint8) for index in range(14)]
BEFORE, AFTER = (
    [filmed(view, [(px * (-1) ** index, px * (index % 3 - 1))])[0] for index, view in enumerate(VIEWS)] for px in (3, 1)
)


@pytest.fixture(scope="module")
def source(clips):
    return scenes.write(clips / "storage_in.mkv", BEFORE, FPS)


@pytest.fixture(scope="module")
def plain(clips, source):
    return judge(scenes.write(clips / "storage_out.mkv", AFTER, FPS), source)


def undone(judgement):
    return len(notes_of_kind(judgement.notes, "storage_undone"))


STORED = {
    "stretched": ([cv2.resize(frame, (W, 200), interpolation=cv2.INTER_CUBIC) for frame in AFTER], FPS),
    "padded": ([np.pad(frame, 30) for frame in AFTER], FPS),
    "padded to the same aspect": ([np.pad(frame, ((15, 15), (20, 20))) for frame in AFTER], FPS),
    "padded with white": ([np.pad(frame, 30, constant_values=255) for frame in AFTER], FPS),
    "relabelled and cut": (AFTER[:-1], 8),
}


@pytest.mark.parametrize("form", STORED)
@pytest.mark.ci_cases("stretched", "padded", "padded to the same aspect", "relabelled and cut")
def test_the_stored_form_is_undone_and_named(form, plain, source, tmp_path):
    found = judge(scenes.write(tmp_path / "out.mkv", *STORED[form]), source)
    if (count := len(STORED[form][0])) < len(AFTER):  # in so short a clip, every frame counts
        plain = judge(scenes.write(tmp_path / "cut.mkv", AFTER[:count], FPS), source)
    for name, tolerance in (("stability", 0.03), ("shake", 0.03), ("distortion", 0.003), ("visible", 0.003)):
        assert found[name].value == pytest.approx(plain[name].value, rel=tolerance), name
    assert (undone(found), undone(plain), found.timing.offset_s) == (1, 0, 0)


def test_the_distortion_of_a_stabiliser_counts_in_a_stretched_result(source, tmp_path):
    out = scenes.write(tmp_path / "out.mkv", (cv2.resize(frame[:, 8:-8], (W, W)) for frame in AFTER[:7]), FPS)
    assert judge(out, source)["distortion"].value == pytest.approx(0.9, abs=0.005)


def test_a_papers_mode_measures_the_stored_pixels(source, tmp_path):
    out = scenes.write(tmp_path / "out.mkv", (cv2.resize(frame, (W, W)) for frame in AFTER[:7]), FPS)
    assert judge(out, source, "difrint")["distortion"].value == pytest.approx(H / W, abs=0.03)


@pytest.mark.parametrize("width", [80, 144])
def test_a_reframed_result_is_not_stretched(width, source, tmp_path):
    found = judge(scenes.write(tmp_path / "out.mkv", (frame[:, :width].copy() for frame in BEFORE[:7]), FPS), source)
    assert (found["distortion"].value, found["visible"].value) == pytest.approx((1, width / W), abs=0.005)
    assert not undone(found)


@pytest.mark.parametrize("stack, crop", [(np.hstack, "crop=iw/2:ih:"), (np.vstack, "crop=iw:ih/2:")])
def test_a_comparison_video_is_refused_with_its_crop(stack, crop, source, tmp_path):
    with pytest.raises(MismatchError, match=crop):
        judge(scenes.write(tmp_path / "both.mkv", map(stack, zip(BEFORE, AFTER, strict=True)), FPS), source)


@pytest.mark.parametrize("bar", [0, H // 2], ids=["squeezed", "letterboxed"])
def test_a_comparison_video_with_the_inputs_aspect_ratio_is_refused(bar, source, tmp_path):
    both = (np.pad(np.hstack(pair), ((bar, bar), (0, 0))) for pair in zip(BEFORE, AFTER, strict=True))
    with pytest.raises(MismatchError, match="crop=iw/2:ih:"):
        judge(scenes.write(tmp_path / "both.mkv", (cv2.resize(one, (2 * W, 2 * H)) for one in both), FPS), source)


def test_stereo_video_is_not_a_comparison_video(tmp_path):
    stereo = scenes.write(tmp_path / "stereo.mkv", (np.tile(frame, 2) for frame in BEFORE[:2]), FPS)
    assert judge(stereo, stereo)["visible"].value == pytest.approx(1, abs=0.005)


@pytest.mark.parametrize("start, fps", [(0, 8), (0, FPS), (4, 8)])
@pytest.mark.ci_cases("0-10", "4-8")
def test_a_truncated_result_states_its_span_and_starts_at_zero(start, fps, plain, source, tmp_path):
    stop = start + 10
    found = judge(scenes.write(tmp_path / "out.mkv", AFTER[start:stop], fps), source)
    assert f"{start / FPS:.2f} to {stop / FPS:.2f} s" in find_span_note(found.notes)
    assert found.frames["t_s"] == pytest.approx(np.arange(10) / FPS, abs=0.001)
    assert not find_span_note(plain.notes)


def test_flow_is_measured_inside_the_bars_and_per_input_frame(tmp_path):
    frames = filmed(SCENE, [(x, 0) for x in (0, 3, 2, 5, 4)])
    out = scenes.write(tmp_path / "out.mkv", (np.pad(frame, 30) for frame in frames[::2]), 5)
    score = judge(out, scenes.write(tmp_path / "in.mkv", frames, 10), "flow")["accumulated_flow"]
    assert (score.value, score.input) == pytest.approx((100 / W, 200 / W), rel=0.05)


def test_dim_16_bit_images_score_as_in_8_bits(plain, tmp_path):
    for index, frame in enumerate(BEFORE):
        cv2.imwrite(str(tmp_path / f"{index}.png"), frame.astype(np.uint16) + 100)
    found = judge(tmp_path, fps=FPS)
    assert found["shake"].value == pytest.approx(plain["shake"].input, rel=0.01) and undone(found)


def test_the_scores_of_the_input_do_not_depend_on_the_rate_of_the_output(plain, source, tmp_path):
    found = judge(scenes.write(tmp_path / "half.mkv", AFTER[::2], FPS // 2), source)
    for name in ("stability", "vibration", "shake", "worst_jerk"):
        assert found[name].input == pytest.approx(plain[name].input, rel=0.01), name


def test_a_folder_of_videos_is_measured_like_their_list(tmp_path):
    files = [str(scenes.write(tmp_path / name, BEFORE[:2])) for name in ("a.mkv", "b.avi")]
    (tmp_path / "notes.txt").touch()
    found = json.loads(CliRunner().invoke(app(), ["metrics", str(tmp_path), "--json", "--mode", "flow"]).stdout)
    assert [one["out"]["path"] for one in found] == files
    assert found[0]["scores"]["accumulated_flow"]["value"] == pytest.approx(100 * np.hypot(6, 3) / W, rel=0.1)
