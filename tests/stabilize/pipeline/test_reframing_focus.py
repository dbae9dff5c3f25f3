"""A narrow window follows what is too small to be a subject, and stays where nothing deserves it."""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from stabilize import analyse, points_to_output, solve, stabilize_video
from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.motion.layers.saliency import salient_regions
from stabilize.nets import weights
from stabilize.nets.person_segmentation import people_net
from stabilize.pipeline.focus import with_focus
from stabilize.pipeline.route import solve_motion
from stabilize.storage.motion_file import save_motion
from stabilize.storage.path_file import load_path, save_path
from stabilize.video.probe import probe
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import copy_start, small_pictures
from tests.stabilize.nets.person_weights import TEST_WEIGHTS

# Model-labelled: frame and horizontal position of the woman, as a fraction of the width.
WOMAN = {0: 0.46, 24: 0.36, 48: 0.38, 72: 0.34, 96: 0.35, 108: 0.25, 120: 0.23, 132: 0.34, 180: 0.42, 240: 0.35}
WIDTH, HEIGHT, FPS = 320, 180, 15
MOVER = 24, 40  # px: 1.7 % of the frame
VERTICAL = with_settings(Config(), ["path.aspect=9:16"])
type Places = Callable[[float], list[tuple[float, float]]]


def texture(seed: int, width: int, height: int) -> np.ndarray:
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=(height, width)), (0, 0), 2)
    return (128 + 45 * noise / noise.std()).clip(0, 255).astype(np.uint8)


def film(file: Path, seconds: float, places: Places, *, in_frame: bool = False) -> Path:
    """Write a shaky view of a wall with small objects at `places(time_s)`, px in the scene or else in the frame."""
    wall, mover, rng = texture(1, WIDTH + 40, HEIGHT + 40), texture(2, *MOVER), np.random.default_rng(3)
    with av.open(str(file), "w") as out:
        stream = out.add_stream("libx264", rate=FPS, options={"crf": "16", "preset": "ultrafast"})
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = WIDTH, HEIGHT, "yuv420p"
        for index in range(round(seconds * FPS)):
            shake, image = rng.uniform(-3, 3, 2), np.zeros((HEIGHT, WIDTH), np.uint8)
            corners = [np.subtract(at, np.divide(MOVER, 2)) + (0 if in_frame else shake) for at in places(index / FPS)]
            for layer, corner in [(wall, shake - 20), *((mover, corner) for corner in corners)]:
                shift = np.column_stack([np.eye(2), corner])
                cv2.warpAffine(layer, shift, (WIDTH, HEIGHT), image, borderMode=cv2.BORDER_TRANSPARENT)
            out.mux(stream.encode(av.VideoFrame.from_ndarray(image, "gray")))
        out.mux(stream.encode(None))
    return file


def walker(time_s: float) -> list[tuple[float, float]]:
    """It walks to the left, rests from 2 to 4 s, and walks on."""
    return [(np.interp(time_s, [0, 2, 4, 6], [110, 70, 70, 100]), 100)]


def window(path, frame: int) -> np.ndarray:
    """Return the least and the greatest source coordinates (2, 2) of an output frame, px."""
    source = path.field(frame, path.timeline.time_s[frame]).source_px.reshape(-1, 2)
    return np.array([source.min(axis=0), source.max(axis=0)])


def shown_fraction(path, x_px: dict[int, float], half_px: float) -> float:
    edges = np.array([window(path, frame)[:, 0] - x for frame, x in x_px.items()])
    return float(np.mean((edges[:, 0] < -half_px) & (edges[:, 1] > half_px)))


@pytest.fixture(scope="module")
def walk(tmp_path_factory):
    clip = film(tmp_path_factory.mktemp("focus") / "walk.mp4", 6, walker)
    return clip, analyse(clip)


@pytest.mark.slow
def test_the_window_holds_a_small_mover_also_while_it_rests(walk):
    clip, motion = walk
    truth = {frame: walker(frame / FPS)[0][0] for frame in range(len(motion.timeline))}
    solution = solve_motion(motion, VERTICAL, video=probe(clip))
    assert motion.subject is None and shown_fraction(solve(motion, VERTICAL), truth, MOVER[0] / 2) < 0.2
    assert shown_fraction(solution.path, truth, MOVER[0] / 2 + 3) == 1
    assert "no_subject" not in [note.kind for note in solution.evidence.notes]
    assert solution.evidence.shake_after.shift_percent < solution.evidence.shake_before.shift_percent


@pytest.mark.exhaustive
def test_the_mover_is_found_in_a_video_with_a_display_rotation(walk, tmp_path):
    clip = copy_start(walk[0], tmp_path / "turned.mp4", 6 * FPS, rotation=90)
    path = solve(analyse(clip), with_settings(Config(), ["path.aspect=16:9"]), video=clip)
    assert shown_fraction(path, {frame: walker(frame / FPS)[0][0] for frame in range(6 * FPS)}, MOVER[0] / 2) == 1


@pytest.mark.parametrize("rotation", [0, 90, 180, 270])
def test_of_a_tall_region_the_displayed_top_is_framed(rotation):
    upright = np.zeros((200, 200), np.float32)
    upright[20:180, 120:180] = 1
    person = np.rot90(upright, rotation // 90)
    ((x, y, *half, _, _),) = salient_regions(person, rotation, person)
    stored = np.zeros((200, 200))
    stored[
        tuple(slice(round(100 * (1 + at - r)), round(100 * (1 + at + r))) for at, r in ((y, half[1]), (x, half[0])))
    ] = 1
    box = np.rot90(stored, -rotation // 90)
    assert box[20:80, 120:180].all() and not box[120:].any() and not box[:, :120].any()


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [[], ["path.aspect=3:2"], *(["path.aspect=9:16", one] for one in ("path.tripod=true", "path.solver=online"))],
)
def test_other_runs_do_not_read_the_video_again(walk, settings, tmp_path):
    missing = replace(probe(walk[0]), path=tmp_path / "missing.mp4")
    assert with_focus(walk[1], with_settings(Config(), settings), missing) is walk[1]


@pytest.mark.slow
def test_an_ignored_region_is_not_followed(walk):
    config = with_settings(VERTICAL, ["motion.ignore=30,50,120,100"])
    assert np.isnan(with_focus(walk[1], config, probe(walk[0])).focus).all()


def passers_by(time_s: float) -> list[tuple[float, float]]:
    """One at a time, from alternate sides, each slow enough to be followed if it were the only one."""
    number, phase = divmod(time_s / 7, 1)
    return [(WIDTH / 2 + (-1) ** int(number) * (phase - 0.5) * (WIDTH + 40), 100)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "seconds, places, in_frame",
    [
        (4, lambda _: [], False),
        (4, lambda _: [(80, 90)], True),
        (6, lambda time_s: [(120 * (time_s - 1), 100)], False),
        (21, passers_by, False),
    ],
    ids=["nothing", "logo", "runner", "street"],
)
@pytest.mark.ci_cases("logo")
def test_the_window_does_not_hunt(seconds, places, in_frame, tmp_path):
    clip = film(tmp_path / "clip.mp4", seconds, places, in_frame=in_frame)
    solution = solve_motion(analyse(clip), VERTICAL, video=probe(clip))
    centres = [window(solution.path, frame)[:, 0].mean() for frame in range(seconds * FPS)]
    assert np.abs(np.subtract(centres, WIDTH / 2)).max() < 8
    (note,) = (note for note in solution.evidence.notes if note.kind == "no_subject")
    assert "--subject" in note.remedy and "weights fetch people" in note.remedy


@pytest.mark.slow
def test_a_saved_motion_needs_the_video_and_says_so(walk, tmp_path, capsys):
    save_motion(walk[1], tmp_path / "motion.npz")
    command = ["solve", str(tmp_path / "motion.npz"), "--aspect", "9:16", "--json", "--overwrite"]
    for more, is_advised in (([], True), (["--video", str(walk[0])], False)):
        assert run([*command, *more]) == 0
        assert ("--video" in " ".join(json.loads(capsys.readouterr().out)["warnings"])) == is_advised


@pytest.mark.slow
def test_the_cropping_ratio_is_also_relative_to_the_largest_window(walk, tmp_path):
    clip, motion = walk
    solution = solve_motion(motion, VERTICAL, video=probe(clip))
    areas = [np.ptp(window(solution.path, frame), axis=0).prod() for frame in range(6 * FPS)]
    ratio = solution.evidence.window_cropping_ratio
    assert ratio == pytest.approx(np.mean(areas) / (HEIGHT * HEIGHT * 9 / 16), abs=0.04)
    assert stabilize_video(clip, tmp_path / "out.mp4", VERTICAL).record()["window_cropping_ratio"] == ratio
    save_path(solution.path, replace(solution.evidence, window_cropping_ratio=None), tmp_path / "older.npz")
    assert load_path(tmp_path / "older.npz")[1].window_cropping_ratio == ratio
    assert solve_motion(motion).evidence.window_cropping_ratio is None


def recording(name: str) -> Path:
    if not TEST_DATA.is_dir():
        pytest.skip(NO_TEST_DATA)
    return TEST_DATA / name


@pytest.fixture(scope="module")
def dog(tmp_path_factory):
    clip = copy_start(recording("clips/dog.mp4"), tmp_path_factory.mktemp("dog") / "dog.mp4", 270)
    return clip, analyse(clip)


@pytest.fixture
def segmentation(monkeypatch):
    monkeypatch.setenv(weights.FOLDER_VARIABLE, str(TEST_WEIGHTS))
    if people_net() is None:
        pytest.skip("needs the weights `people`")


@pytest.mark.parametrize("segmented", [False, True])
@pytest.mark.exhaustive
def test_the_window_holds_a_distant_person_in_a_real_clip(dog, segmented, request):
    if segmented:
        request.getfixturevalue("segmentation")
    clip, motion = dog
    woman = {frame: 720 * x for frame, x in WOMAN.items()}
    assert shown_fraction(solve(motion, VERTICAL), woman, 25) < 0.6
    assert shown_fraction(solve(motion, VERTICAL, video=probe(clip)), woman, 25) == 1


@pytest.mark.exhaustive
def test_trees_and_houses_are_not_followed_as_people(segmentation):
    clip = recording("hard/hillpan.mp4")
    assert np.isnan(with_focus(analyse(clip), VERTICAL, probe(clip)).focus).all()


@pytest.mark.slow
def test_a_close_person_is_framed_without_moving(segmentation, tmp_path):
    (selfie,) = small_pictures(recording("clips/selfie.mp4"), 1, (WIDTH, HEIGHT))  # the face is at 0.46 of the width
    frame = av.VideoFrame.from_ndarray(np.roll(selfie, -70, axis=1))
    with av.open(str(clip := tmp_path / "still.mp4"), "w") as out:
        stream = out.add_stream("libx264", rate=FPS, width=WIDTH, height=HEIGHT)
        for frame.pts in range(3 * FPS):
            out.mux(stream.encode(frame))
        out.mux(stream.encode(None))
    path = solve(analyse(clip), VERTICAL, video=probe(clip))
    assert shown_fraction(path, dict.fromkeys(range(3 * FPS), 0.46 * WIDTH - 70), 15) == 1


@pytest.mark.slow
def test_the_crop_keeps_the_head_of_a_person_who_stands_still(segmentation, tmp_path):
    *_, selfie = small_pictures(recording("clips/selfie.mp4"), 61, (WIDTH, HEIGHT))
    crown = np.array([[0.38 * WIDTH, 0.13 * HEIGHT]])  # model-labelled
    shifts = np.outer(0.07 * HEIGHT * np.sin(4 * np.arange(4 * FPS) / FPS), (1, 1)) - (0, 0.08 * HEIGHT)
    with av.open(str(clip := tmp_path / "still.mp4"), "w") as out:
        stream = out.add_stream("libx264", rate=FPS, width=WIDTH, height=HEIGHT)
        for shift in shifts:
            moved = cv2.warpAffine(selfie, np.c_[np.eye(2), shift], (WIDTH, HEIGHT), borderMode=cv2.BORDER_REFLECT)
            out.mux(stream.encode(av.VideoFrame.from_ndarray(moved)))
        out.mux(stream.encode(None))
    motion = analyse(clip)
    assert motion.subject is None

    def headroom_px(path):
        shown = [(frame, crown + shift) for frame, shift in enumerate(shifts) if crown[0, 1] + shift[1] > 0.03 * HEIGHT]
        return min(points_to_output(path, frame, point)[0, 1] for frame, point in shown)

    assert headroom_px(solve(motion, video=probe(clip), max_borrow=0)) > 0 > headroom_px(solve(motion, max_borrow=0))
    assert headroom_px(solve(motion, video=probe(clip))) > 0
