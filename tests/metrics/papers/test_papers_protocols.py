"""The papers' modes notice an output whose loss of view their script cannot see."""

from dataclasses import replace

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.metrics.dataset.layout import Job
from stabilize.metrics.dataset.results import result_texts
from stabilize.metrics.dataset.run import Outcome
from stabilize.metrics.judging import judge
from stabilize.metrics.papers.framing import mean_zoom
from stabilize.metrics.papers.signal import stability_caveat
from stabilize.metrics.protocols import violation
from stabilize.metrics.tables import headline_table
from tests.metrics import scenes


@pytest.mark.parametrize("zoom", [1, 1.1])
def test_neither_a_rotation_nor_another_resolution_is_a_zoom(zoom):
    K_in = np.array([[500, 0, 320], [0, 500, 240], [0, 0, 1]])
    K_out = np.array([[250 * zoom, 0, 160], [0, 250 * zoom, 120], [0, 0, 1]])
    B = K_out @ Rotation.from_rotvec([0.1, 0.25, 0.1]).as_matrix() @ np.linalg.inv(K_in)
    assert mean_zoom([B, np.zeros((3, 3))], (320, 240), (640, 480)) == pytest.approx(zoom)


@pytest.mark.parametrize(
    "count, pan_px, shake_px, has_meaning",
    [
        (150, 0, 0.1, False),
        (150, 0.2, 0.1, False),
        (150, 0.5, 0.1, True),
        (150, 0, 1, True),
        (12, 0, 5, False),
        (13, 0, 5, True),
    ],
)
def test_stability_has_no_meaning_for_a_still_or_very_short_output(count, pan_px, shake_px, has_meaning):
    steps = [scenes.similarity(dx=dx) for dx in np.random.default_rng(0).normal(pan_px, shake_px, count)]
    assert bool(stability_caveat(steps, (640, 480))) != has_meaning


@pytest.mark.slow
@pytest.mark.parametrize(
    "mode, frames, wrong", [("dvs", 2, "zoomed"), ("nndvs", 32, "zoomed"), ("difrint", 2, "black")]
)
@pytest.mark.ci_cases("dvs-2-zoomed", "difrint-2-black")
def test_the_wrong_kind_of_output_wins_nothing(mode, frames, wrong, tmp_path):
    ref = scenes.write(tmp_path / "in.mkv", [scenes.view(np.eye(3))] * frames)
    filled = scenes.view(scenes.similarity(dx=32))
    black = filled * (np.arange(320) < 288)
    views = {"zoomed": scenes.view(scenes.similarity(zoom=0.8)), "black": black, "filled": filled}
    found = {
        name: judge(scenes.write(tmp_path / f"{name}.mkv", [view] * frames), ref, mode) for name, view in views.items()
    }
    assert [one["visible"].value for one in found.values()] == pytest.approx([0.64, 0.9, 0.9], abs=0.01)
    assert [name for name, one in found.items() if violation(one.notes)] == [wrong]
    assert not headline_table([found["zoomed"], found["filled"]]).best  # One clip needs uncertainties for a winner.
    for rank, (name, one) in enumerate(found.items()):
        found[name] = replace(one, scores=tuple(replace(score, value=rank, uncertainty=0.001) for score in one.scores))
    for names in (set(found), set(found) - {wrong}):
        is_valid = wrong not in names
        table = headline_table([found[name] for name in names])
        assert bool(table.best) == ("et al." in table.caption) == is_valid
        jobs = [Job(name, "", clip, ref, ref) for name in names for clip in "ab"]  # a winner needs two clips
        texts = result_texts([Outcome(job, found[job.method].as_dict()) for job in jobs], mode)
        for text in (texts[f"{mode}.md"], texts[f"{mode}_summary.md"]):
            assert ("**" in text) == ("et al." in text) == is_valid
        assert texts[f"{mode}_clips.csv"].splitlines()[0].endswith("mode,metrics_version,visible")
