"""In and out points mean the same frames, keyframes and subject to Render, to saved settings and to `run`."""

from contextlib import closing

import av
import pytest

from stabilize.config import Config, load_config, updated
from stabilize.errors import UsageError
from stabilize.pipeline.source import select_video
from stabilize.tuning import answers
from stabilize.tuning.clip import Clip
from stabilize.tuning.trim import trim_config, trim_video
from stabilize.video.probe import probe
from stabilize.video.span import Span

TICKS = 512  # per frame of the clip, at 30 frames/s


@pytest.mark.parametrize("part", [{}, {"start_s": 0.11, "end_s": 1.1}])
@pytest.mark.parametrize("trim", [Span(7 * TICKS, 20 * TICKS), Span(8 * TICKS), Span(None, 10 * TICKS)])
def test_start_and_end_select_the_marked_frames(clip, part, trim):
    config = updated(Config(), {"part": part, "decode": {"active_area": "off"}})
    info = select_video(clip, config)
    rendered, run = trim_video(info, trim), select_video(clip, trim_config(config, info, trim, info.origin))
    assert (rendered.span, rendered.origin, rendered.skipped_s) == (run.span, run.origin, run.skipped_s)
    assert (run.span.start or 0, run.span.stop) == (trim.start or info.origin, trim.stop or info.span.stop)


def test_keyframes_and_the_subject_stay_at_their_frames(clip):
    settings = {"path": {"smoothness_s": [[0, 1], [1, 3]]}, "render": {"speed": [[0.6, 1], [0.9, 2]]}}
    config, info = updated(Config(), settings | {"motion": {"subject": "10,20@0.7"}}), probe(clip)
    found = trim_config(config, info, Span(15 * TICKS), 0)
    assert found.path.smoothness_s == ((0, 2), (0.5, 3)) and found.render.speed == ((0, 1), (0.1, 1), (0.4, 2))
    assert found.motion.subject_point.time_s == 0.2
    for trim in (Span(22 * TICKS), Span(None, 21 * TICKS)):
        with pytest.raises(UsageError, match="outside the in and out points"):
            trim_config(config, info, trim, 0)


@pytest.mark.slow
def test_render_and_save_use_the_range_of_a_part(clip, tmp_path):
    config, batch = updated(Config(), {"part": {"start_s": 0.5}}), []
    asked = {"trim": [18 * TICKS, 27 * TICKS]}
    tuned = Clip(select_video(clip, config), config, None)
    with closing(
        answers.Session(tuned, config, tmp_path / "out.mp4", lambda *applied: batch.append(applied))
    ) as session:
        assert tuned.analysis.ended.wait(60)
        assert "--start 0.6 --end 0.9" in answers.solve(session, asked)["command"]
        part = load_config(answers.save(session, asked)["file"]).part
        assert (part.start_s, part.end_s) == (0.6, 0.9)
        answers.render(session, asked)
        session.rendering._thread.join()
        assert session.rendering.status == "done", session.rendering.said
        with pytest.raises(UsageError, match="whole clips"):
            answers.put_back(session, asked)
    with av.open(str(tmp_path / "out.mp4")) as written:
        assert [round(30 * frame.time, 3) for frame in written.decode(video=0)] == list(range(9)) and not batch
