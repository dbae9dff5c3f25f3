"""Stated values of a gyro log, and `--flow none`, on black frames with the log of a known camera."""

import re
from dataclasses import replace
from fractions import Fraction

import av
import numpy as np
import pytest

import samples
import stabilize
from samples.gyrolog import sample_log, write_log
from stabilize.batches.jobs import find_jobs
from stabilize.errors import UsageError
from stabilize.gyro.errors import SyncError
from stabilize.pipeline.checkpoints import segments
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_run
from stabilize.reporting.summary import evidence_rows
from stabilize.settings.options.calls import with_options
from stabilize.storage.path_file import load_path, save_path
from stabilize.video.decode.frame_reader import FrameReader
from tests.short_clips import CLIPS, write_small

FRAMES, OFFSET_S = 36, 50.0
SPEC = replace(
    samples.CLIPS["handheld"],
    width=128,
    height=72,
    duration_s=FRAMES / 30,
    lens=samples.Lens(104),
    gyro=samples.Gyro(offset_s=OFFSET_S, axes="yxz", pad_s=1.0),
)
KNOWN = {"flow": "none", "gyro_start": 1.0, "gyro_axes": "yxz", "readout": 15, "focal": 104, "gyro_units": "rad/s"}
KNOWN["set"] = "gyro.check=false"  # test_log_check.py tests the check


@pytest.fixture(scope="module")
def recording(tmp_path_factory):
    """A black video whose timestamps start at 2 s, its log, and its frame times."""
    video, log, table = map(tmp_path_factory.mktemp("black").joinpath, ("black.mp4", "imu.csv", "frames.txt"))
    with av.open(str(video), "w") as out:
        stream = out.add_stream("libx264", rate=30, width=SPEC.width, height=SPEC.height)
        for number in range(FRAMES):
            frame = av.VideoFrame.from_ndarray(np.zeros((SPEC.height, SPEC.width, 3), np.uint8))
            frame.pts, frame.time_base = 60 + number, Fraction(1, 30)
            out.mux(stream.encode(frame))
        out.mux(stream.encode(None))
    write_log(sample_log(SPEC), log)
    np.savetxt(table, 1e9 * (OFFSET_S + np.arange(FRAMES) / 30 - SPEC.shutter.readout_s / 2), "%d")  # of the first row
    return video, log, table


def solve_clip(recording, **options):
    return solve_run(Run(plan_run(recording[0], with_options(None, **KNOWN | options), RunRequest(gyro=recording[1]))))


def acceleration_ratio(path, first=0):
    """Return the true angular acceleration of the output's central ray, relative to the input's."""
    truth, rays = samples.truth(SPEC), []
    for index, time_s in enumerate(path.timeline.time_s):
        centres = [((SPEC.width - 1) / 2, (SPEC.height - 1) / 2), path.field(index, time_s).source_px.mean(axis=(0, 1))]
        rays.append(truth.directions_world(np.array(centres), first + index))
    before, after = np.linalg.norm(np.diff(rays, 2, axis=0), axis=2).mean(axis=0)
    return after / before


@pytest.mark.slow_after_first
@pytest.mark.parametrize("solver", ["least-squares", "rotation", "online"])
def test_the_log_alone_removes_the_shake_without_decoding(recording, solver, monkeypatch):
    plan = plan_run(recording[0], with_options(None, **KNOWN, solver=solver), RunRequest(gyro=recording[1]))
    monkeypatch.setattr(FrameReader, "__next__", lambda _: pytest.fail("a frame was decoded"))
    clip = solve_run(Run(plan))
    assert acceleration_ratio(clip.solution.path) < 0.15
    assert clip.solution.evidence.notes == ()


@pytest.mark.parametrize("by_table", [False, True])
def test_the_start_refers_to_the_whole_video(recording, by_table):
    timing = {"gyro_start": None, "frame_times": recording[2]} if by_table else {}
    solution = solve_clip(recording, start=0.4, end=1.1, **timing).solution
    assert len(solution.path.timeline) == 21
    assert acceleration_ratio(solution.path, first=12) < 0.15
    assert dict(evidence_rows(solution.evidence, "", 21, 1))["gyro log"].endswith("start 1.0000 s")


@pytest.mark.slow
def test_a_run_in_segments_claims_no_measurement(recording, tmp_path, monkeypatch):
    monkeypatch.setattr(segments, "ONE_PASS_S", 0.4)
    monkeypatch.setattr(segments, "SEGMENT_S", 0.41)
    monkeypatch.setattr("stabilize.motion.parts.PART_S", 0.6)
    report = stabilize.stabilize_video(recording[0], tmp_path / "out.mkv", gyro=recording[1], codec="ffv1", **KNOWN)
    assert (report.frames, report.warnings, report.shake_unknown) == (FRAMES, (), "unchecked")
    table = str(evidence_rows(report, report.verdict, FRAMES, 1))
    assert "not measured" in table
    assert not re.search("predicted|lower|tracked|held", table)


def test_a_saved_path_remains_unchecked(recording, tmp_path):
    solution = solve_clip(recording).solution
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    assert load_path(tmp_path / "path.npz")[1] == solution.evidence


def test_a_guessed_unit_is_mentioned(recording):
    assert "--gyro-units" in solve_clip(recording, gyro_units=None).gyro.comparison.notes[0]


def test_a_short_gap_is_a_warning(recording):
    notes = solve_clip(recording, gyro_start=-0.2).solution.evidence.notes
    assert [note.kind for note in notes] == ["gyro_incomplete"]


@pytest.mark.parametrize(
    ("options", "error", "reason"),
    [
        ({"gyro_axes": None}, SyncError, "gyro_axes"),
        ({"gyro_axes": "xxz"}, UsageError, "order of x, y and z"),
        ({"gyro_start": 2.8}, SyncError, "does not cover the video"),
        ({"gyro_start": 60}, SyncError, "cover"),
        ({"subject": "5,5"}, UsageError, "subject. needs the motion analysis"),
        ({"quality": "high"}, UsageError, "needs the motion analysis"),
        ({"solver": "dvs"}, UsageError, "needs the motion analysis"),
    ],
)
def test_errors_come_before_any_output(recording, tmp_path, options, error, reason):
    with pytest.raises(error, match=reason):
        stabilize.stabilize_video(recording[0], tmp_path / "out.mp4", gyro=recording[1], **KNOWN | options)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("name", ["flow", "gyro_start", "gyro_axes", "readout", "exposure", "frame_times"])
def test_a_value_without_a_log_is_an_error(recording, tmp_path, name):
    values = KNOWN | {"exposure": 9, "frame_times": recording[2]}
    with pytest.raises(UsageError, match=f"{name}.* needs a gyro log"):
        stabilize.stabilize_video(recording[0], tmp_path / "out.mp4", **{name: values[name]})


def test_entry_points_that_need_the_analysis_refuse(recording):
    with pytest.raises(UsageError, match="skips the analysis"):
        stabilize.analyse(recording[0], flow="none")
    with pytest.raises(UsageError, match="skips the analysis"):
        plan_run(recording[0], with_options(None, flow="none"), RunRequest(purpose="tune"))
    with pytest.raises(UsageError, match="needs a gyroscope"):
        next(stabilize.live([np.zeros((64, 64), np.uint8)], flow="none"))


def test_a_clip_list_states_values_and_a_changed_table_changes_the_key(recording, tmp_path):
    (table := tmp_path / "frames.txt").write_text("1\n2\n")
    header = "source,motion.flow,gyro.start_s,gyro.axes,gyro.readout_ms,gyro.frame_times"
    (tmp_path / "clips.csv").write_text(f"{header}\n{recording[0]},none,-0.5,YxZ,12,frames.txt\n")
    (job,) = find_jobs([tmp_path / "clips.csv"], tmp_path / "out")
    assert job.config == with_options(
        None, flow="none", gyro_start=-0.5, gyro_axes="YxZ", readout=12, frame_times=table
    )
    key = job.key()
    table.write_text("1\n3\n")
    assert job.key() != key


@pytest.mark.slow
def test_a_start_that_the_image_contradicts_is_a_warning(tmp_path):
    video = write_small("handheld", tmp_path / "in.mp4", 60, (256, 144))
    _, notes = stabilize.gyro_rotation(video, stabilize.analyse(video), CLIPS / "handheld.csv", gyro_start=1.2)
    assert ("gyro_contradicted", "warning") in [(note.kind, note.severity) for note in notes]


def test_a_black_clip_with_given_values_is_stabilised_but_claims_no_gain(recording):
    solution = solve_clip(recording, flow="klt").solution
    assert acceleration_ratio(solution.path) < 0.15
    assert solution.evidence.shake_unknown == "unconfirmed"


@pytest.mark.parametrize(("wrong", "unit"), [({"readout": 0.015}, "milliseconds"), ({"focal": 4.2}, "pixels")])
def test_a_value_in_another_unit_is_refused(recording, wrong, unit):
    with pytest.raises(SyncError, match=unit):
        _ = solve_clip(recording, **wrong).solution
