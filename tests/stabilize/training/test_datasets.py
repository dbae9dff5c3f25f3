"""Sets of pictures are found in their layouts, and examples hold what they are said to."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.errors import InputError
from stabilize.rendering.fill.residual_flow import build_flow_layers
from stabilize.training.datasets import Scene, find_dataset
from stabilize.training.fill_examples import fill_example
from stabilize.training.frame_examples import between_example, restore_example
from tests.stabilize.training.textured_scene import shaken, texture

TAUGHT, HELD_OUT, BLURRED = 10, 100, 200  # the red of a scene's first picture


def write(folder: Path, names: list[str], red: int) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for index, name in enumerate(names):
        cv2.imwrite(str(folder / name), np.full((20, 24, 3), (0, 0, red + index), np.uint8))


def reds(scene: Scene) -> list[int]:
    return list(scene.sharp[list(range(len(scene.sharp)))][:, 0, 0, 0])


@pytest.mark.parametrize("kind, count, encoding", [("tri", 3, "utf-8-sig"), ("sep", 7, "utf-16")])
def test_vimeo_with_lists_from_windows(kind: str, count: int, encoding: str, tmp_path: Path) -> None:
    for part, red in (("train", TAUGHT), ("test", HELD_OUT)):
        write(tmp_path / f"sequences/00001/{red}", [f"im{i + 1}.png" for i in range(count)], red)
        (tmp_path / f"{kind}_{part}list.txt").write_bytes(f"00001\\{red} \r\n\r\n".encode(encoding))
    found = find_dataset(tmp_path)
    assert found and [reds(one) for one in (*found.train, *found.held_out)] == [
        list(range(first, first + count)) for first in (TAUGHT, HELD_OUT)
    ]


@pytest.mark.parametrize(
    "layout, pattern, tested",
    [("GoPro", "{0}/GOPR01/{1}", "test"), ("REDS", "{0}_{1}/000", "val"), ("REDS", "{0}/{0}_{1}/000", "val")],
)
def test_blurred_frames_are_given_and_sharp_ones_true(layout: str, pattern: str, tested: str, tmp_path: Path) -> None:
    for part, red in (("train", TAUGHT), (tested, HELD_OUT)):
        for kind, level in (("sharp", red), ("blur", BLURRED)):
            write(tmp_path / pattern.format(part, kind), ["9.png", "10.png", "11.PNG", "._9.png"], level)
    found = find_dataset(tmp_path)
    assert found and found.layout == layout and reds(found.held_out[0]) == [100, 101, 102]
    example = restore_example(found.train[0], np.random.default_rng(0), 32)
    np.testing.assert_allclose(255 * (example.given[2] - example.true[0])[..., 0], BLURRED - TAUGHT, atol=0.01)
    (tmp_path / pattern.format("train", "blur") / "10.png").unlink()
    with pytest.raises(InputError, match=r"10\.png is missing"):
        find_dataset(tmp_path)


def test_pairs_without_a_part_for_tests_hold_some_out(tmp_path: Path) -> None:
    for number in range(3):
        write(tmp_path / "Train", [f"00{number}_L.png", f"00{number}_R.png"], 10 * number)
    found = find_dataset(tmp_path)
    assert found and list(map(reds, found.train)) == [[10, 11], [20, 21]] and reds(found.held_out[0]) == [0, 1]
    (tmp_path / "Train/000_R.png").write_bytes(b"\x89PNG\r\n\x1a\n cut off")
    with pytest.raises(InputError, match=r"000_R\.png: cannot be read as an image"):
        reds(found.held_out[0])


@pytest.mark.parametrize("line", ["00001/0002", "../sequences"])
def test_a_list_that_names_no_scene_is_refused(line: str, tmp_path: Path) -> None:
    (tmp_path / "sequences").mkdir()
    assert find_dataset(tmp_path) is None
    (tmp_path / "tri_trainlist.txt").write_text(f"\n{line}\n")
    with pytest.raises(InputError, match="line 2"):
        find_dataset(tmp_path)


def test_neighbours_show_what_is_withheld_and_the_frame_does_not(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.training.fill_examples.AUGMENTED", 0)
    example = fill_example(shaken(), np.random.default_rng(2), 64, neighbours=3, with_flow=build_flow_layers)
    assert example.counts is not None
    off, ring = np.abs(example.given[..., :3] - example.true).mean(axis=3), example.counts > 0
    assert off[0][ring].mean() > 0.08 and off[3][ring & (example.given[3, ..., 3] > 0)].mean() < 0.01


def test_the_truth_lies_half_way_however_the_camera_shook() -> None:
    for seed in range(3):
        example = between_example(shaken(), np.random.default_rng(seed), 96)
        window = cv2.createHanningWindow((96, 96), cv2.CV_32F)
        ways = [
            cv2.phaseCorrelate(example.true[0, ..., 1].copy(), example.given[i, ..., 1].copy(), window)[0]
            for i in (1, 2)
        ]
        np.testing.assert_allclose(np.sum(ways, axis=0), 0, atol=0.3)


def test_flow_goes_on_beyond_the_edge_without_looking_there() -> None:
    world, views = texture() / 255, np.ones((2, 96, 96, 4), np.float32)
    views[0, ..., :3], views[1, ..., :3], views[0, :, 70:, 3] = world[:96, 2:98], world[:96, :96], 0
    layers = build_flow_layers(views, [1])
    np.testing.assert_allclose(layers[1, :, 70:, 4:6].mean(axis=(0, 1)), (2, 0), atol=0.4)
    views[0, :, 70:] = 0
    np.testing.assert_array_equal(build_flow_layers(views, [1]), layers)
