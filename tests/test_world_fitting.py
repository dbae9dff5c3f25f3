"""The examples and the fit of the classifier that chooses the world."""

import numpy as np
import pytest

from benchmarks.quality.world.examples import Example, label_shot
from benchmarks.quality.world.fitting import fit_classifier
from benchmarks.quality.world.shots import Shot
from stabilize.motion.layers.traits import Traits
from stabilize.motion.layers.world_classifier import TRAIT_NAMES
from stabilize.motion.sources import SOURCES
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import prepare_view
from tests.stabilize.motion.test_motion_world import STRUT, film, hand, rattle

pytestmark = pytest.mark.slow


def test_the_fit_finds_the_trait_that_decides():
    drawn = np.random.default_rng(0).uniform(1, 9, (500, 2, len(TRAIT_NAMES)))
    pairs = [sorted((Traits(*one), Traits(*other)), key=lambda traits: -traits.reach) for one, other in drawn]
    classifier = fit_classifier([Example("clip", (), *pair) for pair in pairs[:300]])
    assert np.mean([classifier.log_odds(*pair) > 0 for pair in pairs[300:]]) > 0.9
    assert classifier.log_odds(*pairs[0]) == pytest.approx(-classifier.log_odds(*pairs[0][::-1]))


def test_the_layer_that_moves_like_the_scene_is_labelled_as_the_world():
    frames, steps = film(hand, rattle, STRUT, seconds=1.3)
    views = list(follow_views(map(prepare_view, enumerate(frames)), SOURCES["klt"]))
    example = next(label_shot(Shot("clip", (), views, steps @ [[1], [1j]])))
    assert example.other.travel_px < 0.1 and example.world.travel_px > 0.5
