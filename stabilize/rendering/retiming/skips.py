"""Return frames to their capture times after a conversion to a lower frame rate (`geometry.skipped_frames`)."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

import numpy as np

from stabilize.core import Float, StablePath
from stabilize.geometry.parameters import SkipParameters
from stabilize.geometry.skipped_frames import skipped_pairs
from stabilize.geometry.smoothing import gaussian_mean, running_sum
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.retiming.duplicates import SPREAD_FRAMES, path_times_s


def skip_offsets_s(path: StablePath, parameters: SkipParameters) -> Float | None:
    """Return what to add (n, 2) to each frame's capture time and to its time on the path; None without skips.

    A path that is even keeps pace with the output. One that jumps at a skip, as it does to follow a subject, is
    retimed together with the frames.
    """
    poses = getattr(path, "poses", None)  # a path that the caller has built may lack them
    if poses is None:
        return None
    camera, view = (pose[:, 1] for pose in poses())
    is_skip = skipped_pairs(camera, path.timeline, path.shots, parameters)
    if not is_skip.any():
        return None
    offsets = np.zeros((len(camera), 2))
    for shot in path.shots:
        skips = is_skip[shot.start : shot.stop - 1]
        if not skips.any():
            continue
        step = np.pad(np.diff(view[shot]), 1, mode="reflect")
        usual = (step[:-2] + step[2:]) / 2
        jump = ((step[1:-1] - usual) * usual.conj()).real / (np.abs(usual) ** 2 + parameters.noise_units**2)
        of_frames, of_path = _offsets(np.where(skips, 2.0, 1.0)), _offsets(1 + skips * jump.clip(0, 1))
        offsets[shot] = np.column_stack([of_frames, of_frames - of_path])
    # Frames whose timestamps are unusually close move less, so that they stay in order.
    room = np.pad(np.minimum(path.timeline.intervals, 1), 1, mode="edge")
    return np.asarray(offsets * np.minimum(room[:-1], room[1:])[:, None] * path.timeline.interval_s)


def _offsets(intervals: Float) -> Float:
    """Return how far (m+1,) frames with these intervals (m,) lie from an even spacing, in frames; 0 at both ends."""
    padding = 4 * SPREAD_FRAMES
    times = np.pad(running_sum(intervals / intervals.mean()), padding, mode="reflect", reflect_type="odd")
    return np.pad((times - gaussian_mean(times, SPREAD_FRAMES))[padding + 1 : -padding - 1], 1)


def at_capture_times(sources: Iterable[SourceFrame], offsets_s: Float) -> Iterator[SourceFrame]:
    """Yield the frames with the result of `skip_offsets_s` added to their times."""
    for source in sources:
        capture_s, path_s = offsets_s[source.index].tolist()
        arrives_s, leaves_s = path_times_s(source)
        yield replace(source, time_s=source.time_s + capture_s, path_times_s=(arrives_s + path_s, leaves_s + path_s))
