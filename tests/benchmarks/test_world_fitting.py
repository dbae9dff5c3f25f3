"""The labels and the training of the layer classifier."""

import numpy as np
import pytest

from benchmarks.quality.corpus.clips import TUNING
from benchmarks.quality.world.examples import Example, draw_example, label_cells, track_shot
from benchmarks.quality.world.shots import RECORDED_SHOTS, Shot
from stabilize.motion.layers.classifier import BACKGROUND, MOVER, RIDER, bundled_weights, classify_cells
from stabilize.motion.layers.features import CellGraph
from tests.stabilize.motion.covered_scene import STRUT, film, hand, rattle

pytestmark = pytest.mark.slow


def test_no_reserved_clip_is_trained_on():
    assert {clip for clip, _ in RECORDED_SHOTS} <= set(TUNING)


def test_trained_weights_apply_a_rule_that_needs_messages():
    """A cell's class is given by a feature of the cell before it, to which only the third affinity leads."""
    pytest.importorskip("torch")
    from benchmarks.quality.world.fitting import train_classifier

    affinity = np.array([np.roll(np.eye(8), shift, axis=0) for shift in (2, 3, 1, 4)])
    drawn = np.random.default_rng(0).normal(50, 10, (400, 8, 3)).astype(np.float32)
    classes = np.roll(drawn.argmax(axis=2), 1, axis=1)
    examples = [Example(features, affinity, np.eye(3)[own]) for features, own in zip(drawn, classes, strict=True)]
    weights = train_classifier(examples[:300], steps=200)
    found = [classify_cells(CellGraph(one, np.arange(8), affinity), weights).argmax(axis=0) for one in drawn[300:]]
    assert np.mean(found == classes[300:]) > 0.85


def test_resumed_training_starts_from_weights_that_lack_the_last_features():
    pytest.importorskip("torch")
    from benchmarks.quality.world.fitting import train_classifier

    start, affinity = bundled_weights(), np.full((4, 8, 8), 1 / 8, np.float32)
    drawn = np.random.default_rng(0).normal(1, 0.5, (30, 8, len(start[0]) + 1)).astype(np.float32)
    expected = [classify_cells(CellGraph(one[:, :-2], np.arange(8), affinity), start) for one in drawn]
    examples = [Example(one, affinity, np.full((8, 3), 1 / 3)) for one in drawn]
    weights = train_classifier(examples, steps=1, start=start)  # The schedule's last step is tiny.
    found = [classify_cells(CellGraph(one, np.arange(8), affinity), weights) for one in drawn]
    assert np.array(found) == pytest.approx(np.array(expected), abs=0.05)


@pytest.mark.parametrize(("cover", "expected"), [(1, RIDER), (0, MOVER)])
def test_only_what_moves_like_the_scene_is_labelled_as_background(cover, expected):
    frames, steps = film(hand, rattle, STRUT, seconds=1.3)
    shot = track_shot(Shot("clip", ("object",), frames, np.tile(steps @ [[1], [1j]], 160), np.full((10, 16), cover)))
    classes = label_cells(shot.steps, shot.world_flow, shot.rider_cover).argmax(axis=1).reshape(10, 16)
    assert (classes[:4] == expected).all() and (classes[-3:] == BACKGROUND).all()
    assert draw_example(shot, np.random.default_rng(0)).features.shape[1] == len(bundled_weights()[0]) - 1
