"""The sync plot shows what the gyro and the OIS samples explain."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.cli.gyro_logs import sync_facts
from stabilize.gyro.estimate import match_logs
from stabilize.gyro.log import RawOis
from stabilize.gyro.plot import sync_chart
from stabilize.gyro.readers import Candidate
from tests.gyro.estimate import simulate

pytestmark = pytest.mark.slow
SCENE = simulate.Scene("hand", 1.5, ois_gain=0.8, translate=False, features=25)


@pytest.fixture(scope="module")
def match():
    log = simulate.log(SCENE)
    shift_px = simulate.World(SCENE).lens_shift(log.time_s - SCENE.offset_s) * SCENE.focal_px
    candidate = Candidate(replace(log, raw_ois=RawOis(log.time_s, shift_px, True)))
    return match_logs([candidate], lambda: simulate.tracks(SCENE))[0]


def test_ois_closes_the_gap_between_gyro_and_image(match):
    chart, facts = sync_chart(match), sync_facts(match)
    for panel in chart.panels[:2]:
        image, gyro, with_ois = (line.y for line in panel.marks)
        assert np.std(with_ois - image) < 0.3 * np.std(gyro - image)
    assert f"{facts['residual_px']:.2f} px" in chart.captions[0]
    assert f"{facts['residual_with_ois_px']:.2f} px" in chart.captions[1]


def test_without_ois_the_gap_is_stated(match):
    chart = sync_chart(replace(match, log=replace(match.log, ois=None)))
    squares = [(image.y - gyro.y) ** 2 for image, gyro in (panel.marks for panel in chart.panels[:3])]
    assert f"{np.sqrt(sum(squares).mean()):.1f} deg/s" in chart.captions[0]


def test_nothing_is_drawn_where_nothing_was_measured(match):
    tracks, kept = match.tracks, match.tracks.pair != 7
    tracks = replace(tracks, pair=tracks.pair[kept], prev_px=tracks.prev_px[kept], next_px=tracks.next_px[kept])
    refused = replace(match.sync, offset_s=1e4, refusal="contradictory: nothing fits")
    chart = sync_chart(replace(match, tracks=tracks, sync=refused))
    image, gyro = chart.panels[0].marks
    assert np.flatnonzero(np.isnan(image.y)).tolist() == [7] and np.isnan(gyro.y).all()
    assert "nothing fits" in " ".join(chart.captions)
