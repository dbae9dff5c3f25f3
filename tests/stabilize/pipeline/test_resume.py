"""An interrupted run continues from its checkpoints, with the frames, timestamps and warnings of one pass."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from stabilize import Config
from stabilize.cli.boundary import run
from stabilize.config import with_settings
from stabilize.errors import OutputError
from stabilize.pipeline import analyse, render, solve, stabilize_video
from stabilize.pipeline.checkpoints import parts, segments
from stabilize.runtime.processes import process_pool
from stabilize.storage.checkpoints import resume_folder
from stabilize.video.probe import probe
from tests.stabilize.pipeline.entry_points import stabilize_in_parts
from tests.stabilize.pipeline.resuming import FRAMES, check_resumed, decoded, in_one_pass, interrupted, write_clip
from tests.stabilize.video.devices import OPTIONS, Devices


@pytest.fixture(autouse=True)
def short_checkpoints(monkeypatch):
    """Analysis parts of 18 frames and segments of 12, at 30 frames/s."""
    monkeypatch.setattr("stabilize.motion.parts.PART_S", 0.6)
    monkeypatch.setattr("stabilize.motion.parts.WARM_UP_S", 0.1)
    monkeypatch.setattr(parts, "helper_count", lambda: 0)  # other processes have the usual lengths
    monkeypatch.setattr(segments, "ONE_PASS_S", 0.4)
    monkeypatch.setattr(segments, "SEGMENT_S", 0.41)


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_clip(tmp_path_factory.mktemp("clip") / "in.mp4")


def lossless(*settings):
    return with_settings(Config(), ["encode.codec=ffv1", *settings])


@pytest.mark.slow
@pytest.mark.parametrize("change", [{}, {"families": ()}, {"faults": {"options": OPTIONS["h264"] | {"level": "5"}}}])
@pytest.mark.ci_cases("change0")
def test_segments_of_another_device_or_driver_are_rendered_again(clip, tmp_path, monkeypatch, change):
    devices, target, steps = Devices().install(monkeypatch), tmp_path / "out.mp4", []
    config = with_settings(Config(), ["encode.encoder=auto"])
    with interrupted("render", 2):
        stabilize_video(clip, target, config)
    vars(devices).update(change)
    devices.restart()
    report = stabilize_video(clip, target, config, lambda stage, *_: steps.append(stage))
    assert ("resume render" in steps) == (not change) and len(decoded(target)) == FRAMES
    assert ("encoded in software" if "families" in change else "encoded with h264_nvenc") in report.warnings[-1]


@pytest.mark.slow
def test_the_analysis_continues_at_the_warm_up_of_its_next_part(clip, tmp_path):
    _, steps = check_resumed(clip, tmp_path, lossless("part.start_s=0.1"), [("analyse", 1)])
    assert [done for stage, done, _ in steps if stage == "analyse"] == list(range(18 - 3 + 1, FRAMES - 3 + 1))


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["render.hyperlapse=2", "motion.reference=true"])
def test_other_kinds_of_run_resume(clip, tmp_path, setting):
    _, steps = check_resumed(clip, tmp_path, lossless(setting), [("render", 1)])
    assert {stage for stage, _, _ in steps} == {"resume solve", "resume render", "render", "mux"}
    assert next(done for stage, done, _ in steps if stage == "render") == 12 + 1


@pytest.mark.exhaustive
def test_a_resumed_full_frame_has_the_same_border_and_reports_all_frames(clip, tmp_path):
    config = lossless("path.border=fill", "path.frame=expand")
    report, _ = check_resumed(clip, tmp_path, config)
    expected = in_one_pass(clip, tmp_path / "again.mkv", config)
    assert 0 < report.invented < min(report.most_invented, report.filled) and "invented" in report.verdict
    assert (report.invented, report.most_invented_s) == (expected.invented, expected.most_invented_s)


@pytest.mark.slow
def test_interpolation_across_duplicate_frames_resumes(tmp_path):
    source = write_clip(tmp_path / "in.mp4", [4 * number // 5 for number in range(60)])
    check_resumed(source, tmp_path, lossless("render.fps=36"), [("render", 4)])


def restart_timestamps(number, packet):
    packet.pts = packet.dts = packet.pts + 200 * (number < 20)
    return packet


@pytest.mark.slow
@pytest.mark.parametrize("is_probed", [True, False])
def test_repaired_timestamps_and_their_warning_survive_resuming_and_workers(tmp_path, monkeypatch, is_probed):
    """A restart that the probe's samples miss is found while decoding, and rules out seeking."""
    monkeypatch.setattr("stabilize.video.decode.time_jumps.may_have_jumps", lambda _: is_probed)
    first = write_clip(tmp_path / "a.ts", range(20), restart_timestamps)
    source = tmp_path / "in.ts"
    source.write_bytes(first.read_bytes() + write_clip(tmp_path / "b.ts", range(20, FRAMES)).read_bytes())
    report, _ = check_resumed(source, tmp_path, lossless(), [("render", 3)])
    assert any("valid timestamp" in warning for warning in report.warnings) != is_probed
    with ThreadPoolExecutor(1) as pool:
        shared = stabilize_in_parts(source, tmp_path / "shared.mkv", lossless(), pool, segments=4)
    assert shared.warnings == report.warnings
    assert decoded(tmp_path / "shared.mkv") == decoded(tmp_path / "whole.mkv")


@pytest.mark.slow
def test_frames_that_were_lost_before_the_interruption_are_reported(tmp_path):
    def damage(number, packet):
        if number == 5:
            packet.update(b"\0\0\1\x41" + b"\xff" * 2 + b"\0" * (packet.size - 6))
        return packet

    report, _ = check_resumed(write_clip(tmp_path / "in.mp4", edit=damage), tmp_path, lossless())
    assert any("could not be decoded" in warning for warning in report.warnings), report.warnings


@pytest.mark.slow
def test_segments_are_reused_only_for_the_same_input_path_and_settings(clip, tmp_path):
    target, motion = tmp_path / "out.mp4", analyse(clip)
    path, config = solve(motion), with_settings(Config(), ["encode.preset=ultrafast"])

    def is_resumed(source, other_path, *settings):
        with interrupted("render", 1):
            render(clip, path, target, config)
        stages = []
        render(source, other_path, target, with_settings(config, settings), lambda stage, *_: stages.append(stage))
        target.unlink()
        return "resume render" in stages

    copy = tmp_path / "copy.mp4"
    copy.write_bytes(clip.read_bytes())
    assert not is_resumed(copy, path)
    os.utime(copy, ns=(0, clip.stat().st_mtime_ns))
    assert is_resumed(copy, solve(motion), "encode.overwrite=true")
    assert not is_resumed(clip, path, "encode.crf=30")
    assert not is_resumed(clip, solve(motion, with_settings(Config(), ["path.max_crop=0.02"])))


@pytest.mark.slow
def test_other_path_settings_reuse_only_the_analysis(clip, tmp_path):
    target, stages = tmp_path / "out.mkv", []
    with interrupted("render", 1):
        stabilize_video(clip, target, lossless())
    report = stabilize_video(clip, target, lossless("path.max_crop=0.02"), lambda stage, *_: stages.append(stage))
    assert set(stages) == {"resume analyse", "solve", "render", "mux"}
    assert "checkpoints_outdated" in {note.kind for note in report.notes}


@pytest.mark.slow
def test_the_command_says_that_it_resumes(clip, tmp_path, capfd):
    target = tmp_path / "out.mkv"
    with interrupted("render", 2):
        stabilize_video(clip, target, lossless())
    assert run(["run", str(clip), "-o", str(target), "--codec", "ffv1", "--no-cache"]) == 0
    assert "resuming an interrupted run: render is 50 % done" in capfd.readouterr().err
    assert list(tmp_path.iterdir()) == [target]


def run_json(capfd, source, target, *words):
    """Return the exit code of `run`, and its report or None."""
    capfd.readouterr()
    code = run(["run", *map(str, [source, "-o", target, "--codec", "ffv1", "--no-cache", "--json", *words])])
    return code, None if code else json.loads(capfd.readouterr().out)


def checkpoint_kinds(report):
    return [note["kind"] for note in report["notes"] if note["kind"].startswith("checkpoints")]


@pytest.mark.slow
def test_a_preview_keeps_the_checkpoints_of_its_output_and_a_short_run_reports_their_loss(clip, tmp_path, capfd):
    target = tmp_path / "out.mkv"
    with interrupted("analyse", 1):
        stabilize_video(clip, target, lossless())
    saved = {file: file.read_bytes() for file in resume_folder(target).iterdir()}
    _, preview = run_json(capfd, clip, target, "--preview", "1@0")  # long enough to have checkpoints itself
    assert set(tmp_path.iterdir()) == {target, resume_folder(target)}
    assert {file: file.read_bytes() for file in resume_folder(target).iterdir()} == saved
    assert checkpoint_kinds(preview) == ["checkpoints_kept"]
    assert checkpoint_kinds(run_json(capfd, clip, target, "--end", "0.3", "-y")[1]) == ["checkpoints_deleted"]
    assert list(tmp_path.iterdir()) == [target]


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    ["--end 0.3", *(pytest.param(one, marks=pytest.mark.slow) for one in ("", "--end 0.2 --full-frame --mask m.mkv"))],
)
def test_an_interrupted_comparison_is_all_that_is_repeated(clip, tmp_path, capfd, monkeypatch, words):
    def stop(*_):
        raise OutputError("the disk is full")

    monkeypatch.chdir(tmp_path)
    target, words = Path("out.mkv"), ["--compare", "both.mkv", *words.split()]
    with monkeypatch.context() as patch:
        patch.setattr("stabilize.pipeline.sinks.write_side_by_side", stop)
        assert run_json(capfd, clip, target, *words)[0] == OutputError.exit_code
    written_ns = target.stat().st_mtime_ns
    assert not list(tmp_path.glob("*/render-*"))
    assert run_json(capfd, clip, target, *words, "--max-crop", "0.02")[0] == OutputError.exit_code
    os.utime(target, ns=(0, written_ns + 10**9))
    assert run_json(capfd, clip, target, *words)[0] == OutputError.exit_code
    os.utime(target, ns=(0, written_ns))
    code, resumed = run_json(capfd, clip, target, *words)
    assert (code, target.stat().st_mtime_ns) == (0, written_ns)
    assert len(decoded("both.mkv")) == resumed["frames"] and not resume_folder(target).exists()
    assert resumed | {"seconds": 0} == run_json(capfd, clip, target, *words, "-y")[1] | {"seconds": 0}


@pytest.mark.slow
def test_workers_of_another_user_can_read_their_files_and_write_checkpoints(clip, tmp_path):
    modes = []

    class Watching(ThreadPoolExecutor):
        def submit(self, task, *arguments):
            modes.append(task.checkpoints.folder.stat().st_mode & 0o070)
            modes.extend(0o020 | path.stat().st_mode & 0o070 for path in task.checkpoints.folder.glob(".*.parts"))
            return super().submit(task, *arguments)

    tmp_path.chmod(0o770)
    umask = os.umask(0o022)
    try:
        with Watching(1) as pool:
            stabilize_in_parts(clip, tmp_path / "out.mkv", lossless("part.end_s=0.3"), pool, segments=2)
    finally:
        os.umask(umask)
    assert modes == [0o070, 0o070]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("words, mode", [([], 0o755), (["--scheduler", "local"], 0o1777)], ids=["local", "cluster"])
def test_only_a_cluster_opens_the_checkpoints_to_other_users(clip, tmp_path, monkeypatch, words, mode):
    modes = []

    class Stopping(ThreadPoolExecutor):
        def submit(self, task, *_):
            modes.append(task.checkpoints.folder.stat().st_mode & 0o1777)
            raise OutputError("stopped")

    for name in ("process_executor", "cluster_executor"):
        monkeypatch.setattr(f"stabilize.batches.workers.{name}", lambda *_: Stopping())
    tmp_path.chmod(0o1777)
    umask = os.umask(0o022)
    try:
        run(["run", str(clip), "-o", str(tmp_path / "out.mkv"), "--no-cache", "--workers", "2", *words])
    finally:
        os.umask(umask)
    assert modes == [mode]


@pytest.mark.slow
def test_a_disk_that_cannot_hold_the_output_twice_loses_each_segment_once_it_is_copied(clip, tmp_path, monkeypatch):
    target, left = tmp_path / "out.mkv", []

    def sizes():
        return [file.stat().st_size for file in resume_folder(target).glob("render-*.checkpoint")]

    def progress(stage, done, total):
        left.extend([(done, len(sizes()))] if stage == "mux" else [])

    disk = SimpleNamespace(disk_usage=lambda _: SimpleNamespace(free=sum(sizes()) / 2))
    monkeypatch.setattr(segments, "shutil", disk)
    stabilize_video(clip, target, lossless(), progress)
    assert left == [(12, 3), (24, 2), (36, 1), (48, 0)]
    assert len(decoded(target)) == FRAMES and not resume_folder(target).exists()


@pytest.mark.slow
def test_a_wrong_duration_in_the_header_does_not_multiply_the_checkpoints(clip, tmp_path):
    info, counts = probe(clip), []
    stated = replace(info, duration_s=3e6, video=replace(info.video, frames=90_000_000))

    def progress(stage, done, total):
        counts.append(len([*resume_folder(tmp_path / "out.mkv").glob("analyse-*.checkpoint")]))

    assert stabilize_video(stated, tmp_path / "out.mkv", lossless(), progress).frames == FRAMES
    assert 2 <= max(counts) <= 1 + info.size_bytes // 2048


@pytest.mark.slow
def test_the_parts_of_a_killed_worker_are_redone(clip, tmp_path, monkeypatch, capsys):
    @contextmanager
    def dying_workers(count):
        with process_pool(count) as pool:
            yield SimpleNamespace(submit=lambda *_: pool.submit(os._exit, 9))

    monkeypatch.setattr("stabilize.batches.workers.process_executor", dying_workers)
    assert run(["run", str(clip), "-o", str(tmp_path / "out.mkv"), "--codec", "ffv1", "--workers", "2", "--json"]) == 0
    assert [note["kind"] for note in json.loads(capsys.readouterr().out)["notes"]].count("worker_lost") == 1
    in_one_pass(clip, tmp_path / "one.mkv", lossless())
    assert decoded(tmp_path / "out.mkv") == decoded(tmp_path / "one.mkv")
