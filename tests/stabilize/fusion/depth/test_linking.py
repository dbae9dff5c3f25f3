"""Stored matches of known points are linked into one track per point."""

from dataclasses import replace

import numpy as np

from stabilize.core import PairStatus
from stabilize.core.matches import Matches
from stabilize.fusion.depth.structure.linking import has_tracks, linked_tracks
from stabilize.geometry.grid import node_positions
from tests.stabilize.fusion.test_fusion_fuse import motion

PAIRS, PX = 40, 1 / 320


def stored(keep=0.8):
    """Return a motion with some of the matches of 60 points, each found again within 0.3 px, and their points."""
    rng = np.random.default_rng(0)
    shift = rng.normal(0, 5 * PX, (PAIRS, 2))
    places = node_positions(6, 10, (0.7, 0.4)).reshape(1, -1, 2) + (np.cumsum(shift, axis=0) - shift)[:, None]
    pair, point = np.nonzero(rng.random(places.shape[:2]) < keep)
    before = (places[pair, point] + rng.normal(0, 0.3 * PX, (len(pair), 2))).astype(np.float32)
    matches = Matches(
        pair.astype(np.int64), before, (before + shift[pair]).astype(np.float32), np.ones(len(pair), np.float32)
    )
    return replace(motion(shift), matches=matches, error=np.zeros(PAIRS, np.float32)), point


def test_each_point_has_one_track_although_it_is_not_always_stored():
    filmed, point = stored()
    tracks = linked_tracks(filmed)
    number = tracks.track[tracks.track >= 0]
    assert len(number) == len(point)
    assert len(set(zip(number, point, strict=True))) == len(set(number)) == 60


def test_no_track_crosses_a_cut():
    filmed, _ = stored()
    filmed.status[20] = PairStatus.CUT
    track = linked_tracks(filmed).track
    assert set(track[:21].ravel()) & set(track[20:].ravel()) == {-1}
    assert min((track[:20] >= 0).sum(), (track[21:] >= 0).sum()) > 800


def test_a_motion_with_gaps_in_its_matches_or_of_an_earlier_version_is_tracked_again():
    filmed, _ = stored()
    half = Matches(*(getattr(filmed.matches, name)[:900] for name in Matches.__slots__))
    assert has_tracks(filmed)
    assert not has_tracks(replace(filmed, matches=half)) and not has_tracks(replace(filmed, error=None))


def test_short_tracks_are_kept_where_there_are_few_others():
    """With a cut after every sixth pair, no track is long."""
    filmed, point = stored(keep=1)
    filmed.status[6::7] = PairStatus.CUT
    assert (linked_tracks(filmed).track >= 0).sum() > 0.8 * len(point)
