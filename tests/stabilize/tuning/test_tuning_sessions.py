"""Several tabs share a clip, a batch takes only settings that can run, and the summary names the right crop limit."""

import threading
from contextlib import closing
from types import SimpleNamespace

import numpy as np
import pytest

from stabilize.batches.jobs import find_jobs
from stabilize.batches.tuned import read_tuned
from stabilize.config import Config
from stabilize.errors import StabilizeError
from stabilize.tuning import answers, excerpt, schedule
from stabilize.tuning.analysis import Analysis
from stabilize.tuning.batch import Batch
from stabilize.tuning.clip import Clip
from stabilize.video.probe import probe

pytestmark = pytest.mark.slow
TABS = [{"tab": name, "settings": {"motion.ignore": f"{x},0,40,40"}} for name, x in (("first", 0), ("second", 99))]


@pytest.fixture
def may_analyse(monkeypatch):
    """Analyses make no progress until this event is set, but can be stopped."""
    event, measure = threading.Event(), Analysis._measure

    def held(self):
        while not event.wait(0.01):
            self._report("analyse", 0, 1)
        measure(self)

    monkeypatch.setattr(Analysis, "_measure", held)
    return event


@pytest.fixture
def session(clip, tmp_path, may_analyse):
    with closing(answers.Session(Clip(probe(clip), Config(), None), Config(), tmp_path / "out.mp4")) as one:
        yield one


def test_a_second_tab_waits_for_the_first_and_both_keep_their_analysis(session, may_analyse, monkeypatch):
    monkeypatch.setattr(schedule, "CLOSED_S", 600)
    for tab in 2 * TABS:
        answers.solve(session, tab)
    assert [answers.state(session, tab)["stage"].name for tab in TABS] == ["analyse", "wait"]
    may_analyse.set()
    for tab in TABS:
        answers.state(session, tab)
        assert session.analysis_of(tab).ended.wait(60)
        assert session.analysis_of(tab).config.motion.ignore == tab["settings"]["motion.ignore"]
    assert all(answers.solve(session, tab)["final"] for tab in 2 * TABS)


def test_a_closed_tab_is_not_waited_for(session, monkeypatch):
    monkeypatch.setattr(schedule, "CLOSED_S", 0)
    for tab in TABS:
        answers.solve(session, tab)
    assert answers.state(session, TABS[1])["stage"].name == "analyse"


def test_the_summary_names_the_crop_limit_that_was_reached(session, may_analyse):
    may_analyse.set()
    assert session.clip.analysis.ended.wait(60)
    facts = answers.solve(session, {"settings": {"path.max_crop": [[1.1, 0.01], [1.3, 0.3]]}})
    assert "crop limit of 1 %" in facts["verdict"]


def test_a_draft_locks_the_frame_that_is_counted_from_the_in_point(session, may_analyse, monkeypatch):
    monkeypatch.setattr(excerpt, "AROUND_S", 0.2)
    may_analyse.set()
    assert session.clip.analysis.ended.wait(60)
    settings = {"path.lock_at_s": 0.7, "path.border": "black"}
    trim = [int(session.clip.analysis.known.motion.timeline.pts[9]), None]
    facts = answers.draft(session, {"settings": settings, "trim": trim, "frame": 24})
    shift = np.abs(session.clip.path(facts["number"]).crop_pose[:, 2:]).sum(axis=1)
    assert facts["first"] > 9 and facts["first"] + shift.argmin() == 9 + 21


@pytest.mark.parametrize("settings", [{"encode.codec": "prores"}, {"motion.ignore": "900,900,40,40"}])
def test_settings_with_which_a_batch_would_fail_are_refused(clip, tmp_path, settings):
    with closing(Batch(find_jobs([clip], tmp_path, Config()), tmp_path)) as batch:
        opened = batch._session(SimpleNamespace(path_params={"clip": 0}))
        with pytest.raises(StabilizeError):
            answers.put_back(opened, {"settings": settings})
        assert not read_tuned(tmp_path)
        answers.put_back(opened, {"settings": {"encode.codec": "hevc"}})
    assert read_tuned(tmp_path) and not list(tmp_path.glob("*.mp4"))
