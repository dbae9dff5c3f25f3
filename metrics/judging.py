"""`judge`: measure a stabilised video, with or without its input. `Session` measures several of one input."""

import math
from collections.abc import Collection, Iterable, Sequence
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import Any

from stabilize.metrics.errors import UsageError, VideoReadError
from stabilize.metrics.inputs.arrays import video_files
from stabilize.metrics.model import Judgement
from stabilize.metrics.modes import MODE_TABLE, check_mode
from stabilize.metrics.open_videos import OpenVideos
from stabilize.metrics.progress import Tick
from stabilize.metrics.robust.selection import Selection
from stabilize.metrics.route import MeasureRequest, measure_output
from stabilize.metrics.sphere.combine import measure_both_ways
from stabilize.metrics.sphere.projection import choose_sphere, flat_only
from stabilize.metrics.video import probe, unchanged
from stabilize.runtime.resources import usable_cores


def judge(
    out: str | Path | Collection[Any],
    ref: str | Path | Collection[Any] | None = None,
    mode: str = "robust",
    tick: Tick | None = None,
    *,
    fps: float | None = None,
    projection: str = "auto",
    flat: bool = False,
) -> Judgement:
    """Measure the quality of a stabilised video.

    Videos whose frames correspond one to one are paired by index, and measured on the input's clock. Others are
    paired by timestamp, after any trim, delay or constant change of speed is found. Only the time span that both
    videos cover is measured. The mode `robust` excludes black bars and static overlays, undoes a stretch to another
    aspect ratio, and allows for a lens correction and a colour grade.

    Args:
        out: Path of the stabilised video, of a folder of numbered images, or a pattern such as "%04d.png". Or its
            frames as a list, NumPy array or PyTorch tensor. Each frame is (h, w), (h, w, c) or (c, h, w), gray or RGB,
            of uint8, uint16, or floats from 0 to 1.
        ref: The video that it was made from, in any of these forms. Without it, only motion is measured.
        mode: The metric definitions, one of `MODES`. Without `ref`, those of papers give only stability.
        tick: Called after each frame with the number of frames measured so far.
        fps: Frame rate of images and frames in memory. None means that of the other video if it has one, or else 30.
        projection: "equirect" measures both videos as 360-degree spheres only. With "auto", the mode `robust` adds
            that measurement to the flat one if either video has spherical metadata.
        flat: Measure the frames as flat video, whatever their metadata says.

    Returns:
        All metrics by key. The main keys of `robust` are "stability", "distortion", "visible" (the cropping ratio),
            "shake" (the residual shake), "swim" and "worst_jerk". Spheres have "rotational_shake", "yaw_shake",
            "pitch_shake", "roll_shake" and "rotational_jerk", in degrees.

    Raises:
        VideoReadError: A video or an array cannot be read, or a file changed during the measurement.
        MismatchError: `out` was not made from `ref`.
        MetricsError: The mode is unknown, or needs flat video. This is also the base class of the other errors.

    Example:
        ```python
        from stabilize import metrics

        result = metrics.judge("walk_stabilized.mp4", "walk.mp4")
        print(result["stability"].value, result["stability"].input)
        ```
    """
    check_mode(mode)
    with video_files(out, ref, fps) as (out_file, ref_file):
        session = open_session([out_file], ref_file, mode, projection, flat=flat, fps=fps)
        with closing(session):
            return session.judge(out_file, tick)


def open_session(
    outs: Sequence[Path],
    ref: Path | None,
    mode: str | Sequence[str],
    projection: str,
    *,
    flat: bool,
    selection: Selection | None = None,
    fps: float | None = None,
    main_only: bool = False,
) -> Session:
    """Return the session for these videos. `projection`, `flat` and `fps` are the arguments of `judge`."""
    is_sphere = choose_sphere([*outs, ref], projection, flat=flat)
    fps = sequence_fps([ref, *outs], fps)
    session = partial(Session, ref, mode, len(outs), selection=selection, fps=fps, main_only=main_only)
    if flat or projection != "auto":
        return session(is_sphere=is_sphere)
    return session(adds_rotation=is_sphere and selection is None)


def sequence_fps(videos: Iterable[Path | None], fps: float | None = None) -> float | None:
    """Return the frame rate for image sequences: the given one, or that of the first video file, if there is any."""
    if fps is not None and not 0 < fps < math.inf:
        raise UsageError(f"the frame rate must be a positive number, not {fps:g}")
    for video in filter(None, () if fps else videos):
        with suppress(VideoReadError):  # reported when it is measured
            if not (info := probe(video)).images:
                return info.fps
    return fps


class Session:
    """Measures outputs of one input in turn, in one mode or several, with the results of `judge`. Close it after use.

    Frames and features are kept where another of the `outputs` or modes needs them. Those of an output are kept until
    the next output, so measure each one in all its modes first. The results do not depend on `threads`, which defaults
    to one per core. `selection` limits where the mode `robust` tracks motion. `is_sphere` is the user's explicit
    choice. Without one, frames are measured as flat, with a note if they have spherical metadata, and `adds_rotation`
    adds the metrics of a sphere to the mode `robust`. `fps` is the frame rate of image sequences. `main_only` leaves
    out the costly scores of that mode which its default table does not show, and the values per frame.
    """

    def __init__(
        self,
        ref: Path | None,
        mode: str | Sequence[str],
        outputs: int = 1,
        threads: int | None = None,
        *,
        selection: Selection | None = None,
        is_sphere: bool | None = None,
        adds_rotation: bool = False,
        fps: float | None = None,
        main_only: bool = False,
    ) -> None:
        self.selection, self.is_sphere, self.fps, self.main_only = selection, is_sphere, fps, main_only
        self.modes = (mode,) if isinstance(mode, str) else tuple(mode)
        for name in self.modes:
            check_mode(name)
            if is_sphere and name != "robust":
                raise flat_only(f"the mode {name}")
        self.ref, self.threads = ref, threads or usable_cores()
        definitions = [MODE_TABLE[name] for name in self.modes]
        self._videos = OpenVideos(ref, definitions, outputs, is_sphere=bool(is_sphere), fps=fps)
        self._sphere = Session(ref, "robust", outputs, threads, is_sphere=True, fps=fps) if adds_rotation else None

    def judge(self, out: Path, tick: Tick | None = None, mode: str | None = None) -> Judgement:
        """Measure one output in one of the session's modes, by default the first. An error affects no other call."""
        mode = mode or self.modes[0]
        request = MeasureRequest(out, mode, self.threads, self.selection, self.is_sphere, self.main_only)
        measure = partial(measure_output, request, self._videos)
        with unchanged(out, self.ref):
            if self._sphere is None or request.mode_name != "robust":
                return measure(tick)
            return measure_both_ways(measure, partial(self._sphere.judge, out), tick)

    def close(self) -> None:
        """Delete what was kept of the videos."""
        self._videos.close()
        if self._sphere is not None:
            self._sphere.close()
