"""melt renders the corner pin of an MLT export from any frame on, and plays across the joins of its filters."""

from xml.etree import ElementTree

import av
import numpy as np
import pytest

from stabilize.handover import mlt
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import copy_start
from tests.stabilize.handover.conftest import PLAIN_CROP, RIGID, distance_px, luma, melt, program, stabilize

pytestmark = pytest.mark.slow


def audio_samples(video):
    with av.open(str(video)) as container:
        return np.concatenate([frame.to_ndarray().reshape(-1, 2) for frame in container.decode(audio=0)])


def test_no_filter_has_more_than_a_few_hundred_keyframes(tmp_path):
    video, project = tmp_path / "long.mp4", tmp_path / "a.mlt"
    program("ffmpeg", "-f", "lavfi", "-i", "color=gray:s=64x36:r=30", "-frames", 401, video)
    stabilize("handover", video, "-o", project)
    rectangles = ElementTree.parse(project).findall(".//filter/property[@name='transition.rect']")
    keyframes = [rectangle.text.count("=") for rectangle in rectangles]
    assert sum(keyframes) == 401 and max(keyframes) <= 400


@pytest.mark.parametrize("kind", ["vertical", "expanded", "rotation"])
@pytest.mark.ci_cases("vertical")
def test_melt_renders_the_corner_pin_for_any_output(cases, tmp_path, kind):
    case = cases(kind)
    assert distance_px(melt(case.handed(tmp_path / "a.mlt")), case.steady) < 0.5


@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_melt_renders_a_real_turn_as_we_do_also_after_trimming(tmp_path):
    video, path, project, ours = (tmp_path / name for name in ("corridor.mp4", "path.npz", "a.mlt", "ours.mp4"))
    copy_start(TEST_DATA / "clips" / "corridor.mp4", video, 45)
    stabilize("analyse", video, "-o", tmp_path / "motion.npz")
    stabilize("solve", tmp_path / "motion.npz", "-o", path, *PLAIN_CROP)
    stabilize("render", video, "--path", path, "-o", ours, "--crf", 0, "--set", "encode.preset=ultrafast")
    stabilize("handover", video, "--path", path, "-o", project)
    assert distance_px(melt(project, "in=13", "out=40"), luma(ours)[13:41]) < 0.5


@pytest.mark.parametrize(("first_frame", "warp"), [(0, "rigid"), (3, "rigid"), (3, "mesh")])
@pytest.mark.ci_cases("3-rigid", "3-mesh")
def test_joins_change_neither_frames_nor_audio(cases, tmp_path, monkeypatch, first_frame, warp):
    video = tmp_path / "clip.mov"
    noise = "-f", "lavfi", "-i", "anoisesrc=d=0.8:r=48000:seed=1", "-map", "0:v", "-map", "1:a", "-ac", 2
    program("ffmpeg", "-i", cases("rigid").video, *noise, "-c:v", "copy", "-c:a", "pcm_s16le", video)

    def render(keyframes_per_filter):
        monkeypatch.setattr(mlt, "AFFINE_KEYFRAMES" if warp == "rigid" else "PIN_KEYFRAMES", keyframes_per_filter)
        project, output = tmp_path / f"{keyframes_per_filter}.mlt", tmp_path / f"{keyframes_per_filter}.mkv"
        stabilize("handover", video, "--start", first_frame / 30, *(RIGID if warp == "rigid" else ()), "-o", project)
        program("melt", "-quiet", project, "-consumer", f"avformat:{output}", "vcodec=ffv1", "acodec=pcm_s16le")
        return output

    whole, divided = render(100), render(5)  # from frame 3 on, the last filter has a single frame
    np.testing.assert_array_equal(luma(divided), luma(whole))
    expected = audio_samples(video)[first_frame * 48000 // 30 :]
    np.testing.assert_array_equal(audio_samples(divided)[: len(expected)], expected)
