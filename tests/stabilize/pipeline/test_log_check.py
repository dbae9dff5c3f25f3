"""`--flow none` tracks excerpts of a real file to check its log."""

import pytest

from stabilize.gyro.errors import SyncError
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_run
from stabilize.settings.options.calls import with_options
from tests.short_clips import CLIPS, write_small

pytestmark = pytest.mark.slow
KNOWN = {"flow": "none", "gyro_start": 1.04, "gyro_axes": "XYZ", "readout": 33, "focal": 208, "gyro_units": "rad/s"}


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    return write_small("shutter", tmp_path_factory.mktemp("clip") / "in.mp4", 150, (256, 144))


def evidence(video, log="shutter.csv", **options):
    plan = plan_run(video, with_options(None, **KNOWN | options), RunRequest(gyro=CLIPS / log))
    return solve_run(Run(plan)).solution.evidence


@pytest.mark.parametrize("start", [0, 2.5])
def test_a_wrong_start_is_corrected_with_a_warning(video, start):
    result = evidence(video, start=start)
    assert result.gyro_sync.start_s == pytest.approx(1, abs=0.002)
    assert [(note.kind, note.severity) for note in result.notes] == [("gyro_contradicted", "warning")]


def test_a_setting_switches_the_check_off(video):
    result = evidence(video, set="gyro.check=false")
    assert result.gyro_sync.start_s == pytest.approx(1.04) and not result.notes


def test_another_videos_log_is_refused(video):
    with pytest.raises(SyncError, match="does not fit"):
        evidence(video, "walk.csv")


def test_too_few_frames_are_reported_as_unchecked(tmp_path):
    result = evidence(write_small("shutter", tmp_path / "tiny.mp4", 8, (256, 144)))
    assert result.gyro_sync.start_s == pytest.approx(1.04)
    assert [note.kind for note in result.notes] == ["gyro_unchecked"]
