"""Networks learn from shots, and are judged on others."""

from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from stabilize.errors import InputError
from stabilize.training.clip_loader import read_footage
from stabilize.training.shots import draw_frames


def write_shots(target: Path, *lengths: int) -> Path:
    """Pans over scenes that have nothing in common."""
    with av.open(str(target), "w") as out:
        stream = out.add_stream("libx264", rate=30, options={"preset": "ultrafast"})
        stream.cctx.width, stream.cctx.height = 160, 96
        for length in lengths:
            scene = cv2.resize(np.random.default_rng(length).integers(0, 255, (24, 80, 3), np.uint8), (320, 96))
            for x in range(length):
                out.mux(stream.encode(av.VideoFrame.from_ndarray(np.array(scene[:, x : x + 160], np.uint8))))
        out.mux(stream.encode(None))
    return target


@pytest.mark.slow
def test_clips_are_cut_where_the_scene_changes_and_one_is_held_out(tmp_path: Path) -> None:
    write_shots(tmp_path / "a.MP4", 9, 4, 12)
    write_shots(tmp_path / "b.mp4", 7)
    (tmp_path / "c.mp4").write_text("no video")
    warnings: list[str] = []
    footage = read_footage([tmp_path, tmp_path / "b.mp4"], 5, 1000, 640, warn=warnings.append)
    assert [len(shot) for shot in footage.train] == [9, 12]
    assert [shot.shape for shot in footage.held_out] == [(7, 96, 160, 3)]
    assert len(warnings) == 1 and "c.mp4" in warnings[0]


@pytest.mark.slow
def test_of_one_clip_the_end_is_held_out(tmp_path: Path) -> None:
    clip = write_shots(tmp_path / "a.mp4", 50)
    footage = read_footage([clip], 2, 40, 80, warn=pytest.fail)
    assert [shot.shape for shot in (*footage.train, *footage.held_out)] == [(32, 48, 80, 3), (8, 48, 80, 3)]
    with pytest.raises(InputError, match="at least 60 frames"):
        read_footage([clip], 30, 40, 80, warn=pytest.fail)


def test_drawn_frames_follow_one_another_in_one_shot() -> None:
    frames = np.tile(np.arange(9, dtype=np.uint8)[:, None, None, None], (1, 6, 20, 3))
    rng = np.random.default_rng(0)
    drawn = np.stack([draw_frames([frames[:4], frames[4:6], frames[6:]], rng, 3, (8, 8)) for _ in range(40)])
    assert drawn.shape == (40, 3, 8, 8, 3)
    assert {tuple(run) for run in drawn[:, :, -1, -1, 0]} == {(0, 1, 2), (1, 2, 3), (6, 7, 8)}
