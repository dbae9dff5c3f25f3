"""Interrupt a run at its checkpoints, and compare the resumed output with that of a single pass."""

from contextlib import contextmanager

import av
import pytest

from stabilize.pipeline import stabilize_video
from stabilize.pipeline.checkpoints import segments
from stabilize.storage.checkpoints import Checkpoints, resume_folder
from stabilize.video.decode.reader import read_frames
from tests.short_clips import small_pictures

FRAMES, SIZE = 48, (96, 54)


def write_clip(file, shown=range(FRAMES), edit=lambda number, packet: packet):
    """Write these frames of a walk with a key frame every 6; `edit` may change or drop each packet."""
    images = list(small_pictures("walk", max(shown) + 1, SIZE))
    with av.open(str(file), "w") as out:
        stream = out.add_stream("libx264", rate=30, options={"preset": "ultrafast", "g": "6"})
        stream.cctx.width, stream.cctx.height = SIZE
        packets = [p for n in shown for p in stream.encode(av.VideoFrame.from_ndarray(images[n]))]
        for number, packet in enumerate([*packets, *stream.encode(None)]):
            out.mux(edit(number, packet) or [])
    return file


def decoded(file):
    return [(frame.pts, frame.duration, [plane.tobytes() for plane in frame.planes]) for frame in read_frames(file)]


def in_one_pass(source, target, config):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(segments, "ONE_PASS_S", 60)
        patch.setattr("stabilize.pipeline.stages.motion.has_parts", lambda info: False)
        patch.setattr("stabilize.pipeline.writing.has_parts", lambda info: False)
        return stabilize_video(source, target, config)


@contextmanager
def interrupted(stage, count):
    """Expect a run that is interrupted as soon as a stage has so many checkpoints."""
    commit = Checkpoints.commit

    def commit_and_stop(self, number, *facts):
        commit(self, number, *facts)
        if (self.stage, number + 1) == (stage, count):
            raise KeyboardInterrupt

    with pytest.MonkeyPatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(Checkpoints, "commit", commit_and_stop)
        yield


def check_resumed(source, folder, config, stops=(("render", 2),), suffix=".mkv"):
    """Interrupt a run at each stop, finish it, compare it with one pass, and return its report and progress."""
    target, whole, steps = folder / f"resumed{suffix}", folder / f"whole{suffix}", []
    for stop in stops:
        with interrupted(*stop):
            stabilize_video(source, target, config)
        assert not target.exists()
    report = stabilize_video(source, target, config, lambda *step: steps.append(step))
    expected = in_one_pass(source, whole, config)
    assert (report.frames, report.warnings) == (expected.frames, expected.warnings)
    assert decoded(target) == decoded(whole)
    assert not resume_folder(target).exists()
    assert any(stage == f"resume {stops[-1][0]}" for stage, _, _ in steps)
    return report, steps
