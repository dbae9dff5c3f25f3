"""Stabilise the shakiest second of the hardest real clips with each flow method, and score the warps."""

import os
import time
from pathlib import Path
from unittest.mock import patch

import numpy as np

import stabilize
from stabilize.nets import weights
from stabilize.nets.weights.checkpoints import checkpoint

from .. import judge
from ..quality.corpus.clips import cut_of, track_frames, tracks_of
from ..quality.corpus.comparing import METRICS, mean_and_margin
from ..quality.corpus.scores import Scores, Warps, score
from ..quality.corpus.warps import warp_fields
from ..scenes import Scene
from ..study import TEXT, Results, Study, finite_median, table
from .flow import RAFT_SMALL

# Clips of the corpus in which the default leaves much acceleration.
CLIPS = ("snowmobile", "firetruck", "selfie", "confetti", "whip", "freight", "fpv", "rotated180", "runselfie", "gig")
FLOWS = ("klt", "dis", "pwc-small", "raft-small")
FRAMES = 30
VISIBLE_RATIO = 1.1


def shakiest_start(clip: str) -> int:
    """Return the first of the `FRAMES` consecutive frames in which the input's corners accelerate most."""
    before, middle, after = tracks_of(clip).short
    acceleration = np.nan_to_num([finite_median(frame) for frame in np.abs(before - 2 * middle + after)])
    return int(np.convolve(acceleration, np.ones(FRAMES - 2), "valid").argmax())


def measure(clip: str, folder: Path) -> dict[str, Scores]:
    """Return the corpus metrics of each flow method, and the CPU time of its analysis per frame."""
    cut = Scene(str(cut_of(clip)), shakiest_start(clip), FRAMES).write(folder / "cut.mp4", crf=12)
    tracks, results = track_frames(list(judge.frames(cut)), judge.frame_rate(cut)), {}
    with patch.dict(os.environ, {weights.FOLDER_VARIABLE: str(folder)}):
        weights.store(checkpoint("raft-small"), RAFT_SMALL, exact=True)
        for flow in FLOWS:
            stabilize.analyse(cut, flow=flow, set=["part.end_s=0.06"])  # so that imports are not timed
            start_s = time.process_time()
            motion = stabilize.analyse(cut, flow=flow)
            cpu_s = (time.process_time() - start_s) / FRAMES
            results[flow] = score(tracks, Warps.from_fields(*warp_fields(stabilize.solve(motion)))) | {"cpu_s": cpu_s}
    return results


def ratios_table(results: Results) -> str:
    """Tabulate the geometric means of each method's ratios to KLT."""
    rows: list[list[str | float]] = []
    for flow in FLOWS[1:]:
        acceleration, shake, cpu = (
            np.array([METRICS[name].loss(one["klt"][name], one[flow][name]) for one in results.values()])
            for name in ("acceleration", "shake", "cpu_s")
        )
        mean, margin = mean_and_margin(list(acceleration))
        interval = f"{np.exp(mean - margin):.2f} to {np.exp(mean + margin):.2f}"
        better, worse = (int((sign * acceleration > np.log(VISIBLE_RATIO)).sum()) for sign in (-1, 1))
        rows.append([f"`{flow}`", np.exp(mean), interval, better, worse, np.exp(shake.mean()), np.exp(cpu.mean())])
    columns = {"acceleration": 2, "95 % interval": TEXT, "clips better": 0, "clips worse": 0, "shake": 2}
    return table({"method": TEXT, **columns, "CPU time of the analysis": 1}, rows)


STUDY = Study(CLIPS, measure, {"flow-end-to-end": ratios_table})
