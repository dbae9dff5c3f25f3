"""The mode `flow`: accumulated optical flow, after the idea of FuSta (Liu et al., ICCV 2021).

It sums the length of the dense flow between consecutive frames, and divides by the frame size and the number of frame
pairs. All motion counts, including pans and moving objects. It differs from FuSta's script, which uses RAFT,
takes square roots of signed sums, and prints only the ratio to the input. The values do not compare with its tables.
"""

from functools import partial

import numpy as np

from stabilize.metrics.model import Judgement, Score, Series
from stabilize.metrics.opencv import cv2
from stabilize.metrics.parallel import Work, with_previous
from stabilize.metrics.protocols import SCRIPT_NOTES
from stabilize.metrics.video import FramePair, FramePairs, Gray, VideoInfo

LONG_SIDE_PX = 640  # of the frames in which the flow is computed, so that it does not depend on the video's size
SHORT_SIDE_PX_MIN = 64  # DIS needs room for its patches at the coarsest scale
UNIT = "% of the long side / frame"


def track_flow(pairs: FramePairs, work: Work) -> Series:
    """Return for each frame (N, 3) its time, and the mean flow into it in the output and in the input."""
    return np.array(list(work.map(partial(_measure_pair, work), with_previous(pairs))), float).reshape(-1, 3)


def score_flow(rows: Series, out: VideoInfo, ref: VideoInfo | None, rate_ratio: float = 1.0) -> Judgement:
    """Return the mean of the rows of `track_flow`. `rate_ratio` is the number of output frames per input frame."""
    t_s, of_output, of_input = (rows * (1, rate_ratio, 1)).T
    value = _mean(of_output)
    reason = "the video has fewer than two frames" if value is None else ""
    score = Score("accumulated_flow", value, UNIT, "lower", _mean(of_input), 0, len(rows[1:]), reason)
    columns = {"t_s": t_s, "flow_out_percent": of_output} | ({"flow_in_percent": of_input} if ref else {})
    return Judgement("flow", out, ref, (score,), SCRIPT_NOTES["flow"], columns)


def flow_ratio(flow: Score) -> Score:
    """Return the output's accumulated flow over the input's."""
    ratio = flow.value / flow.input if flow.value is not None and flow.input else None
    reason = "" if ratio is not None else flow.note or "the input has no motion"
    return Score("accumulated_flow_ratio", ratio, "ratio", "lower", 1.0, flow.failures, flow.total, reason)


def mean_flow_percent(previous: Gray, current: Gray) -> float:
    """Return the mean length of the dense flow between two frames, in % of the long side."""
    extent = np.array(current.shape[::-1]) / max(current.shape)  # width and height, in long sides
    size = np.maximum(np.rint(LONG_SIDE_PX * extent).astype(int), SHORT_SIDE_PX_MIN)
    interpolation = cv2.INTER_AREA if max(current.shape) > LONG_SIDE_PX else cv2.INTER_LINEAR
    resized = [cv2.resize(frame, size.tolist(), interpolation=interpolation) for frame in (previous, current)]
    flow_px = cv2.DISOpticalFlow_create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM).calc(*resized, None)
    x_percent_px, y_percent_px = (100 * extent / size).tolist()
    return float(np.hypot(x_percent_px * flow_px[..., 0], y_percent_px * flow_px[..., 1]).mean())


def _measure_pair(work: Work, item: tuple[FramePair | None, FramePair]) -> tuple[float, float, float]:
    """Return a frame's time, and the flow from its predecessor in the output and the input; NaN without one."""
    (prev_out, prev_ref), (out, ref) = item[0] or (None, None), item[1]
    of_output = mean_flow_percent(prev_out.gray, out.gray) if prev_out else np.nan
    if prev_ref is None or ref is None:
        return out.t_s, of_output, np.nan
    key = "flow", prev_ref.index, ref.index
    return out.t_s, of_output, work.of_input.cached(key, mean_flow_percent, prev_ref.gray, ref.gray)


def _mean(values: Series) -> float | None:
    return float(np.nanmean(values)) if np.isfinite(values).any() else None
