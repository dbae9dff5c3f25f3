"""Feature tracks of the real recordings, and their synchronisation with a gyro log."""

from functools import cache

from stabilize import analyse
from stabilize.config import Config, with_settings
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.estimate import match_logs
from stabilize.gyro.readers import Candidate, read_log
from tests.recordings import TEST_DATA


@cache
def tracks_of(video, end_s):
    return motion_tracks(
        analyse(TEST_DATA / video, with_settings(Config(), ["motion.mesh=false", f"part.end_s={end_s}"]))
    )


def matched(video, log=None, end_s=5):
    return match_logs([Candidate(read_log(TEST_DATA / (log or video)))], lambda: tracks_of(video, end_s))
