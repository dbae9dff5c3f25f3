"""The labels and the training of the layer classifier."""

from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest

from benchmarks.quality.corpus.clips import TUNING
from benchmarks.quality.world.things import THINGS
from pretraining.layers import data
from pretraining.layers.examples import Example, draw_example, label_cells, track_shot
from pretraining.layers.series import SERIES, Series
from pretraining.layers.shots import RECORDED_SHOTS, Shot
from stabilize.motion.layers.classifier import BACKGROUND, MOVER, RIDER, bundled_weights, classify_cells
from stabilize.motion.layers.features import CellGraph
from tests.stabilize.motion.covered_scene import STRUT, film, hand, rattle

pytestmark = pytest.mark.slow


def test_no_reserved_clip_is_trained_on():
    assert {clip for clip, _ in RECORDED_SHOTS} <= set(TUNING)


def test_every_series_names_known_things():
    assert {name for series in SERIES.values() for _, names in series.situations for name in names} <= set(THINGS)


def shifted_examples(count):
    """A cell's class is given by a feature of the cell before it, to which only the third affinity leads."""
    affinity = np.array([np.roll(np.eye(8), shift, axis=0) for shift in (2, 3, 1, 4)])
    drawn = np.random.default_rng(0).normal(50, 10, (count, 8, 3)).astype(np.float32)
    labels = np.eye(3)[np.roll(drawn.argmax(axis=2), 1, axis=1)]
    return [Example(features, affinity, label) for features, label in zip(drawn, labels, strict=True)]


@pytest.fixture
def training():
    pytest.importorskip("torch")
    from pretraining.layers import training

    return training


def logits(example, weights):
    return classify_cells(CellGraph(example.features, np.arange(8), example.affinity), weights)


def test_trained_weights_apply_a_rule_that_needs_messages(training, tmp_path):
    examples = shifted_examples(400)
    weights = training.train_classifier(examples[:300], training.Training(steps=200), tmp_path / "state.pth")
    assert np.mean([logits(one, weights).argmax(axis=0) == one.label.argmax(axis=1) for one in examples[300:]]) > 0.85


def test_resumed_training_ends_with_the_same_weights(training, tmp_path, monkeypatch):
    examples, settings = shifted_examples(30), training.Training(steps=14, checkpoint_steps=10)
    whole = training.train_classifier(examples, settings, tmp_path / "state.pth")  # leaves the state after 10 steps
    batches, forward = [], training.Classifier.forward
    monkeypatch.setattr(training.Classifier, "forward", lambda *arguments: batches.append(1) or forward(*arguments))
    resumed = training.train_classifier(examples, settings, tmp_path / "state.pth")
    assert len(batches) == 4
    np.testing.assert_equal(resumed, whole)


def test_only_missing_chunks_are_generated_and_they_come_out_the_same(tmp_path, monkeypatch):
    monkeypatch.setattr(data, "CHUNKS", 2)
    monkeypatch.setattr(data, "RECORDED_SHOTS", ())
    monkeypatch.setattr(data, "SERIES", {"frozen": Series(2)})
    monkeypatch.setattr(data, "ProcessPoolExecutor", lambda *_: ThreadPoolExecutor(1))
    whole, kept = data.build_examples(tmp_path), (tmp_path / "frozen-0.npz").stat()
    (tmp_path / "frozen-1.npz").unlink()
    assert len(whole) == 10
    np.testing.assert_equal(data.build_examples(tmp_path), whole)
    assert (tmp_path / "frozen-0.npz").stat().st_ino == kept.st_ino


@pytest.mark.parametrize(("cover", "expected"), [(1, RIDER), (0, MOVER)])
def test_only_what_moves_like_the_scene_is_labelled_as_background(cover, expected):
    frames, steps = film(hand, rattle, STRUT, seconds=1.3)
    shot = track_shot(Shot("clip", ("object",), frames, np.tile(steps @ [[1], [1j]], 160), np.full((10, 16), cover)))
    classes = label_cells(shot.steps, shot.world_flow, shot.rider_cover).argmax(axis=1).reshape(10, 16)
    assert (classes[:4] == expected).all() and (classes[-3:] == BACKGROUND).all()
    assert draw_example(shot, np.random.default_rng(0)).features.shape[1] == len(bundled_weights()[0]) - 1
