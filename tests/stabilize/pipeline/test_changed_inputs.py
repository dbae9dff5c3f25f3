"""After a change to any file that a run reads, exactly the saved work that depends on it is done again."""

import os
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.batches.jobs import Job, find_jobs
from stabilize.batches.run import batch
from stabilize.batches.watch import arriving
from stabilize.batches.worker import JobResult
from stabilize.nets.weights import weights_name
from stabilize.pipeline.checkpoints import motion_cache, output_checkpoint, parts, segments
from stabilize.pipeline.checkpoints.path_checkpoint import PathCheckpoint
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.settings.config import Config
from stabilize.settings.overrides import with_settings
from stabilize.storage.input_files import FILE_SETTINGS, run_inputs
from stabilize.video.image_sequence import find_images, write_sequence_video
from stabilize.video.probe import probe
from tests.stabilize.pipeline.resuming import interrupted, write_clip

pytestmark = pytest.mark.slow

# Larger than the two ends by which a video is known.
LARGE_BYTES = 5 << 19
LOG = b"GYROFLOW IMU LOG\nversion,1.3\ntscale,0.001\ngscale,1\nt,gx,gy,gz\n0,0,0,0\n"

# A segment also depends on the path, which is the same in all these tests.
EVERYTHING = {"cache", "parts", "path", "segments", "output", "batch"}
ANALYSIS = EVERYTHING - {"segments"}
SOLVING = {"path", "output", "batch"}
RENDERING = {"segments", "output", "batch"}

# The file that changes: its settings, the given log, further files that must exist, and the work that depends on it.
CASES = {
    "clip.gcsv": ("", None, "", SOLVING),
    "logs/rates.csv": ("", "logs/rates.csv", "", SOLVING),
    "logs/Gyroscope.csv": ("", "logs", "", SOLVING),
    "logs/Accelerometer.csv": ("", "logs/Gyroscope.csv", "logs/Gyroscope.csv", SOLVING),
    "logs/sensor.yaml": ("", "logs/data.csv", "logs/data.csv", SOLVING),
    "logs/ois_log_1.txt": ("", "logs", "logs/gyro_log_1.txt", SOLVING),
    "logs/frame_timestamps_1.txt": ("", "logs", "logs/gyro_log_1.txt", SOLVING),
    "logs/another/Gyroscope.csv": ("", "logs", "logs/own/Gyroscope.csv logs/own/clip.mp4", set()),
    "ois.csv": ("gyro.ois=ois.csv", None, "", SOLVING),
    "times.txt": ("gyro.frame_times=times.txt", None, "", SOLVING),
    "movie_metadata.csv": ("gyro.frame_times=frame_timestamps.txt", None, "frame_timestamps.txt", SOLVING),
    "lens.json": ("gyro.lens=lens.json", None, "", SOLVING),
    "lenses/brand/wide.json": ("gyro.lens=lenses", None, "", SOLVING),
    "default_lenses/wide.json": ("", None, "", SOLVING),
    "mask.png": ("motion.ignore=mask.png", None, "", ANALYSIS),
    "masks.mkv": ("motion.track_region=masks.mkv", None, "", ANALYSIS),
    "masks/2.png": ("motion.ignore=masks", None, "masks/1.png masks/3.png", ANALYSIS),
    "masks/02.png": ("motion.track_region=masks/%02d.png", None, "masks/01.png", ANALYSIS),
    "grade.cube": ("render.lut=grade.cube", None, "", RENDERING),
    "curves.acv": ("render.vf=curves=psfile=curves.acv", None, "", RENDERING),
    "flow.onnx": ("motion.flow=flow.onnx", None, "", ANALYSIS),
    "weights/raft-small.pth": ("motion.flow=raft-small", None, "", ANALYSIS),
    "weights/people.pth": ("", None, "", EVERYTHING),
    f"weights/{weights_name('yu2020')}.pth": ("path.solver=yu2020", None, "", SOLVING),
    f"weights/{weights_name('difrint')}.pth": ("render.fill_net=difrint", None, "", RENDERING | {"path"}),
    "weights/raft-things.pth": ("", None, "", set()),
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for variable, name in (("WEIGHTS", "weights"), ("MOTIONS", "motions"), ("LENSES", "default_lenses")):
        monkeypatch.setenv(f"STABILIZE_{variable}", name)
    monkeypatch.setattr(segments, "ONE_PASS_S", 0.4)
    monkeypatch.setattr(segments, "SEGMENT_S", 0.41)


@pytest.fixture(scope="module")
def solved(tmp_path_factory):
    clip = write_clip(tmp_path_factory.mktemp("clip") / "clip.mp4", range(24))
    motion = stabilize.analyse(clip)
    return SimpleNamespace(clip=clip, motion=motion, path=stabilize.solve(motion))


def write(name, content=LOG):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(content)
    return Path(name)


def edit_middle(file):
    """Change one byte of a file, but not its size, its ends or its date."""
    status, data = file.stat(), bytearray(file.read_bytes())
    data[len(data) // 2] ^= 1
    file.write_bytes(data)
    os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))


class KeyRequestedError(Exception):
    """A stage has asked for its checkpoints."""


def requested_key(stage):
    """Return the key under which `stage(folder)` looks for its checkpoints."""

    def stop(name, key, *_, **__):
        raise KeyRequestedError(key)

    with pytest.raises(KeyRequestedError) as requested:
        stage(SimpleNamespace(stage=stop))
    return requested.value.args[0]


class SavedWork:
    """Tell which work a run would do again. The files are not parsed, so their content need not be valid."""

    def __init__(self, solved, monkeypatch):
        self.solved, self.keys = solved, {}
        renderer = segments.FrameRenderer(probe(solved.clip), solved.path, Config().render)
        monkeypatch.setattr(segments, "FrameRenderer", lambda *_: renderer)
        monkeypatch.setattr("stabilize.batches.run._prepare_settings", lambda *_, **__: {})
        monkeypatch.setattr("stabilize.batches.run.memory_bytes", lambda job: 0)
        monkeypatch.setattr("stabilize.batches.run.local_workers", self.workers)

    @contextmanager
    def workers(self, *_):
        def start(job):
            job.target.write_bytes(b"result")
            future = Future()
            future.set_result(JobResult("done", None, ""))
            return future

        yield SimpleNamespace(clips_max=1, start=start)

    def repeated(self, job, video=None):
        """Return the work that is not taken from the previous call. `video` is that of an image sequence."""
        work, path, target = set(), self.solved.path, Path("out.mkv")
        plan = plan_run(video or job.source, None, RunRequest(target))
        divided = segments.plan_segments(plan, path, None)
        plan = replace(plan, config=job.config, request=replace(plan.request, gyro=job.gyro))
        if not target.exists():
            write(target)
        stages = {
            "parts": lambda folder: parts.measure_in_parts(plan.info, job.config, None, True, folder=folder),
            "path": lambda folder: PathCheckpoint(plan, folder),
            "segments": lambda folder: segments.render_in_segments(plan, path, divided, folder, frames=0),
            "output": lambda folder: output_checkpoint.save_output_checkpoint(plan, folder, None),
        }
        before, self.keys = self.keys, {name: requested_key(stage) for name, stage in stages.items()}
        motion_cache.through_cache(plan.info, job.config, True, lambda: (work.add("cache") or self.solved.motion, ()))
        (result,) = batch([job], job.target.parent)
        assert result.status != "failed", result.error
        work |= {"batch"} if result.status == "done" else set()
        return work | {name for name, key in self.keys.items() if key != before.get(name)}


@pytest.fixture
def saved(solved, monkeypatch):
    write("clip.mp4", solved.clip.read_bytes())
    return SavedWork(solved, monkeypatch)


def job_for(source="clip.mp4", settings="", gyro=None):
    config = with_settings(Config(), [*settings.split(), "encode.overwrite=true"])
    return Job(Path(source), Path("results/clip.mp4"), config, gyro and Path(gyro))


def test_every_setting_that_names_a_file_has_a_case():
    assert {settings.partition("=")[0] for settings, *_ in CASES.values()} >= FILE_SETTINGS.keys()


@pytest.mark.parametrize("name", CASES)
def test_an_edit_repeats_the_work_that_reads_the_file(saved, name):
    settings, gyro, others, dependent = CASES[name]
    file = write(name, LOG.ljust(LARGE_BYTES, b"\n"))
    for other in others.split():
        write(other)
    job = job_for(settings=settings, gyro=gyro)
    assert saved.repeated(job) == EVERYTHING
    os.utime(file, (1, 1))
    assert saved.repeated(job) == set()
    edit_middle(file)
    assert saved.repeated(job) == dependent
    assert file in map(Path, run_inputs(job.source, job.config, job.gyro))  # so it is never overwritten


def test_a_companion_counts_when_it_arrives_or_is_renamed(saved):
    job = job_for(gyro=write("logs/Gyroscope.csv"))
    watched = arriving(lambda: [job], lambda _: None)
    assert saved.repeated(job) == EVERYTHING and next(watched) == [job]
    companion = write("logs/Accelerometer.csv", b"")
    assert saved.repeated(job) == SOLVING and next(watched) == [job]
    companion.rename("logs/TotalAcceleration.csv")
    assert saved.repeated(job) == SOLVING


def test_another_video_repeats_everything(saved):
    saved.repeated(job_for())
    write_clip("clip.mp4", range(1, 25))
    assert saved.repeated(job_for()) == EVERYTHING


def test_an_edit_of_one_image_repeats_everything(saved):
    Path("images").mkdir()
    for number in range(7):
        cv2.imwrite(f"images/{number}.ppm", np.random.default_rng(number).integers(0, 256, (324, 576, 3), np.uint8))

    def repeated():
        write_sequence_video(find_images([Path("images")]), None, Path("images.mov"))
        return saved.repeated(job_for("images"), Path("images.mov"))

    assert repeated() == EVERYTHING and probe("images.mov").size_bytes > LARGE_BYTES
    assert repeated() == set()
    edit_middle(Path("images/3.ppm"))
    assert repeated() == EVERYTHING


def test_a_named_file_counts_by_its_content_and_its_role(saved):
    for name in ("a.png", "other/b.png", "a.cube", "other/b.cube"):
        write(name)
    saved.repeated(job_for(settings="motion.ignore=a.png render.lut=a.cube"))
    assert saved.repeated(job_for(settings="motion.ignore=other/b.png render.lut=other/b.cube")) == set()
    assert saved.repeated(job_for(settings="motion.track_region=a.png render.lut=a.cube")) == ANALYSIS


@pytest.mark.parametrize("shape", [(54, 96), (24, 54, 96)])
def test_a_run_resumes_with_the_same_mask_arrays_only(solved, monkeypatch, shape):
    monkeypatch.setattr("stabilize.motion.parts.PART_S", 0.3)
    monkeypatch.setattr("stabilize.motion.parts.WARM_UP_S", 0.1)
    masks = np.zeros(shape, bool)
    masks[..., :10] = True

    def resumed(later_masks):
        stages = set()
        with interrupted("render", 1):
            stabilize.stabilize_video(solved.clip, "out.mkv", ignore=masks, overwrite=True)
        stabilize.stabilize_video(
            solved.clip, "out.mkv", None, lambda stage, *_: stages.add(stage), ignore=later_masks, overwrite=True
        )
        return {stage for stage in stages if stage.startswith("resume")}

    assert resumed(masks.copy()) == {"resume solve", "resume render"}
    assert resumed(masks[..., ::-1]) == set()


def test_a_list_of_clips_takes_a_folder_as_gyro_log(solved):
    rows = "".join(f"{index * 5_000_000},{np.sin(index / 9):.4f},0.1,0.2\n" for index in range(600))
    write("recording/Gyroscope.csv", f"time,z,y,x\n{rows}".encode())
    listed = write("clips.csv", f"source,gyro\n{solved.clip},recording\n".encode())
    (result,) = batch(find_jobs([listed], Path("results")), Path("results"))
    expected = stabilize.stabilize_video(solved.clip, "run.mp4", gyro=Path("recording").absolute())
    assert result.status == "done", result.error
    kinds = [note.kind for note in result.report.notes]
    assert kinds == [note.kind for note in expected.notes] and any("gyro" in kind or "log" in kind for kind in kinds)
