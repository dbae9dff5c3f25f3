"""The analyse stage: decode a video at the size of the analysis and measure its motion."""

import logging
from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.errors import InputError, MotionError
from stabilize.fusion.sync.sync_ranges import sync_time_filter
from stabilize.motion.estimate import estimate_frames
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.layers.moving_regions import MovingRegions, empty_masks, has_moving_regions
from stabilize.motion.observation import FrameMotion, PairCallback
from stabilize.motion.observer import FlowCallback
from stabilize.motion.offloading import start_helpers
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.records import FrameCallback, collect, make_timeline
from stabilize.motion.sources import CLASSICAL_SOURCES, SOURCES, further_sources
from stabilize.motion.stream import picture_size
from stabilize.motion.tracking.view import Shown
from stabilize.notes.motion import empty_mask
from stabilize.path.online.budget import split_look_ahead
from stabilize.pipeline.networks import download_motion_weights
from stabilize.pipeline.rules import require_analysis
from stabilize.pipeline.sphere_layout import LayoutCheck
from stabilize.pipeline.sphere_rules import check_sphere_settings
from stabilize.runtime import spool
from stabilize.runtime.blas import one_blas_thread
from stabilize.runtime.parallel import cores, has_cores_alone, prefetch
from stabilize.runtime.progress import FrameProgress, StageProgress
from stabilize.runtime.resources import total_memory_bytes
from stabilize.settings import MotionConfig
from stabilize.settings.config import Config
from stabilize.storage.input_files import fingerprint_inputs
from stabilize.storage.keys import network_libraries, result_key
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.decode.reader import read_luma, read_rgb
from stabilize.video.metadata.projection import check_projection
from stabilize.video.metadata.side_data import check_flat
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, Span
from stabilize.video.stereo_packing import packed_size

logger = logging.getLogger(__name__)

READERS = {"gray": read_luma, "rgb": read_rgb}
READ_AHEAD_FRAMES = 16  # decoded before the analysis needs them
# The processes that take over stages of the analysis (`motion.offloading`).
OFFLOADED_FRAMES_MIN = 120  # A shorter analysis is nearly over by the time that one has started.
STAGE_PROCESSES_MAX, CORES_PER_STAGE_PROCESS = 2, 2
MEMORY_PER_STAGE_PROCESS_BYTES = 1 << 30  # of the machine; each needs about a tenth of that
EXCERPT_LONG_SIDE_PX = 480  # The check of a log needs only the rotation, not the detail of local motion.


@one_blas_thread()
def measure(
    source: MediaInfo | OpenInput,
    config: Config,
    progress: StageProgress | None = None,
    matches: bool = True,
    on_frame: FrameCallback | None = None,
    *,
    parameters: MotionParameters = PARAMETERS,
    on_pair: PairCallback | None = None,
    on_flow: FlowCallback | None = None,
) -> tuple[Motion, tuple[str, ...]]:
    """Measure the motion of a video; also returns warnings about damage in the file. Raises like `analyse`.

    Without `matches` the motion cannot be synchronised with a gyroscope log later. `on_frame` is called when a frame's
    motion is final. `parameters` are the thresholds of the estimate. The cache is neither read nor written.
    `on_pair` and `on_flow` observe the tracks and the optical flow (`motion.observer`).
    """
    info = source.info if isinstance(source, OpenInput) else source
    analyser = Analyser(info, config, matches, parameters, observed=on_pair is not None, on_flow=on_flow)
    download_notes = download_motion_weights(config, progress)
    frame_progress = (lambda done: progress("analyse", done, info.video.frames)) if progress else None
    layout = LayoutCheck(info, flat=config.motion.flat)
    with (
        analyser.open_reader(source=source) as reader,
        prefetch(reader, READ_AHEAD_FRAMES) as images,
        closing(analyser.estimate(layout.watch(images), frame_progress)) as frames,
    ):
        motion = analyser.collect(_report_pairs(frames, on_pair), on_frame)
    return motion, (*download_notes, *reader.report.warnings, *layout.notes, *analyser.warnings(motion))


def unmeasured_motion(info: MediaInfo) -> Motion:
    """Return a motion with the video's timestamps and no estimate in any pair. Raises InputError, MotionError."""
    geometry = one_eye(info.video).geometry
    timeline = make_timeline(read_timestamps(info), info.video.time_base)
    pairs = len(timeline) - 1
    return Motion(
        timeline,
        geometry,
        H_next_prev=np.tile(np.eye(3), (pairs, 1, 1)),
        mesh=spool.zeros((pairs, *mesh_shape(geometry.half_extent), 2), np.float16),
        status=np.full(pairs, PairStatus.NO_CONSENSUS, np.uint8),
        model=np.full(pairs, MotionModel.NONE, np.uint8),
        coverage=np.zeros(pairs, np.float32),
        residual=np.zeros(pairs, np.float32),
        error=np.zeros(pairs, np.float32),
    )


def measure_excerpt(info: MediaInfo, config: Config, timeline: Timeline, frames: slice) -> Motion | None:
    """Measure the motion of some frames of a timeline, for a run whose settings skip the analysis.

    The result is None if those frames cannot be decoded. The renderer reports such damage.
    """
    pts = timeline.pts[frames]
    logger.info("the log is checked from %.2f to %.2f s", *timeline.time_s[frames][[0, -1]])
    span = replace(info.span, start=int(pts[0]), stop=int(pts[-1]) + 1)
    excerpt = replace(info, span=span, video=replace(info.video, frames=len(pts)))
    long_side = min(config.motion.long_side, EXCERPT_LONG_SIDE_PX)
    tracking = replace(config.motion, flow=MotionConfig().flow, long_side=long_side, mesh=False)
    try:
        motion, _ = measure(excerpt, Config(motion=tracking, decode=config.decode))
    except (InputError, MotionError) as error:
        logger.info("these frames cannot be analysed: %s", error)
        return None
    return motion if np.array_equal(motion.timeline.pts, pts) else None


def _report_pairs(frames: Iterable[tuple[int, FrameMotion]], on_pair: PairCallback | None) -> Iterator[FrameMotion]:
    """Yield the frames without the numbers of their parts, and pass each to the callback."""
    for _, frame in frames:
        if on_pair is not None:
            on_pair(frame)
        yield frame


@dataclass(frozen=True, slots=True)
class Analyser:
    """The steps of the analysis of one video. Raises InputError or UsageError for an unsupported sphere."""

    info: MediaInfo
    config: Config
    matches: bool
    """Whether the matches are stored, for the synchronisation with a gyroscope log and for high quality."""
    parameters: MotionParameters = PARAMETERS
    """The thresholds of the estimate."""
    observed: bool = False
    """Whether each frame gets the details of `motion.observer`."""
    on_flow: FlowCallback | None = None
    """Called with the optical flow of each pair."""

    def __post_init__(self) -> None:
        require_analysis(self.config, "there is no motion to save or return")
        if not self.config.motion.flat:
            check_projection(self.info)
        if self.geometry.is_sphere:
            check_sphere_settings(self.config)
        elif not self.config.motion.flat:  # a caller that has not decided the projection expects flat video
            check_flat(self.info.path, self.info.video.marks)

    @property
    def geometry(self) -> FrameGeometry:
        """The geometry of the motion: that of one eye for stereo video."""
        return one_eye(self.info.video).geometry

    def open_reader(self, span: Span = WHOLE, source: MediaInfo | OpenInput | None = None) -> FrameReader[Shown]:
        """Return a reader of (pts, image) in the size and pixel format of the analysis."""
        read = READERS[SOURCES[self.config.motion.flow].needs.pixels]
        size = packed_size(picture_size(self.geometry, self.config.motion), self.info.video.stereo)
        logger.debug("frames are decoded at %dx%d px for the analysis", *size)
        return read(source or self.info, size, span)

    def estimate(
        self, images: Iterable[Shown], progress: FrameProgress | None, first_pts: int | None = None
    ) -> Generator[tuple[int, FrameMotion]]:
        """Yield the motion of each frame with the number of its part; see `estimate_frames`."""
        with ExitStack() as stack:
            regions = None
            if has_moving_regions(self.config.motion):
                regions = MovingRegions(self.info, self.geometry, self.config.motion, self.parameters)
                stack.callback(regions.close)
            yield from estimate_frames(
                images,
                self.geometry,
                self.info.video.time_base,
                self.config.motion,
                progress=progress,
                keep=sync_time_filter(duration_s(self.info)) if self.matches else None,
                look_ahead_max=motion_look_ahead(self.config),
                eyes=self.info.video.stereo,
                first_pts=first_pts,
                observed=self.observed,
                on_flow=self.on_flow,
                excluded_at=None if regions is None else regions.at,
                helpers=stack.enter_context(start_helpers(self._stage_process_count())),
                parameters=self.parameters,
            )

    def _stage_process_count(self) -> int:
        """Return the number of processes that take over stages; none in a program that uses the library."""
        motion = self.config.motion
        # Other routes pass pixels on, and sending those takes longer than it saves.
        is_default_route = motion.overlays == "auto" and not motion.reference and not self.geometry.is_sphere
        is_long = self.info.video.frames >= OFFLOADED_FRAMES_MIN
        pays = is_default_route and is_long and has_cores_alone() and motion_look_ahead(self.config) is None
        if not pays:
            return 0
        by_memory = total_memory_bytes() // MEMORY_PER_STAGE_PROCESS_BYTES
        return min(cores() // CORES_PER_STAGE_PROCESS, by_memory, STAGE_PROCESSES_MAX)

    def collect(self, frames: Iterable[FrameMotion], on_frame: FrameCallback | None = None) -> Motion:
        """Return the motion of the estimated frames."""
        causal = motion_look_ahead(self.config) is not None
        motion = collect(
            frames, self.geometry, self.info.video.time_base, on_frame, causal=causal, parameters=self.parameters
        )
        # Strips from other moments would have a false disparity, and the analysis does not see an alpha channel.
        is_plain = self.info.video.stereo is None and not self.info.video.layout.has_alpha
        edge_change = motion.edge_change if is_plain else None
        return replace(motion, has_key_frames=self.config.motion.reference, edge_change=edge_change)

    def warnings(self, motion: Motion) -> tuple[str, ...]:
        """Return the warnings that are not about the input."""
        _, absent = further_sources(self.config.motion.flow, self.config.motion.device)
        empty = (empty_mask(option, file.name) for option, file in empty_masks(self.config.motion))
        return (*absent, *empty, *spool.memory_warning(motion.mesh))


def analysis_key(
    info: MediaInfo, config: Config, matches: bool, *facts: object, parameters: MotionParameters = PARAMETERS
) -> str:
    """Return the key (`storage.keys`) of the motion that `measure` would return. Raises InputError, OSError."""
    inputs = fingerprint_inputs(config, ["motion"])
    libraries = [] if config.motion.flow in CLASSICAL_SOURCES else network_libraries()
    return result_key(info, inputs, libraries, parameters, motion_look_ahead(config), matches, facts)


def motion_look_ahead(config: Config) -> int | None:
    """Return how many later frames the motion estimate may use; None: no limit.

    The online solver is limited here too, so that its result on a file is what it would be live.
    """
    return split_look_ahead(config.path.look_ahead).motion if config.path.solver == "online" else None


def duration_s(info: MediaInfo) -> float:
    """Approximate duration of the video track; 0 if the file does not state it."""
    video = info.video
    return float(video.frames / video.average_rate) if video.frames and video.average_rate else info.duration_s
