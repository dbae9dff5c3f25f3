"""The frame renderer: decode a video, place its frames on a path, and warp them into output frames."""

import logging
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace

from stabilize import kernels
from stabilize.core import StablePath, Timeline
from stabilize.core.stable_path import borrows
from stabilize.errors import MotionError
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.parameters import SkipParameters
from stabilize.notes import rendering as rendering_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.rendering.compose import COMPOSERS, Composer, filling_composer
from stabilize.rendering.fill.invented import InventedArea
from stabilize.rendering.fill.mask import OWN, with_masks
from stabilize.rendering.frames.matching import FrameMatcher, SourceFrame
from stabilize.rendering.frames.window import Window, frames_ahead, sliding_windows
from stabilize.rendering.overlays.bars import ActiveAreas, inside_bars, padded_mask
from stabilize.rendering.retiming.duplicates import drop_duplicates, frames_needed
from stabilize.rendering.retiming.schedule import (
    Schedule,
    Slot,
    constant_rate_schedule,
    hyperlapse_schedule,
    source_schedule,
    variable_rate_schedule,
)
from stabilize.rendering.retiming.skips import at_capture_times, skip_offsets_s
from stabilize.rendering.scaling import plan_scaling, size_with_margin
from stabilize.rendering.sphere_output import stabilised_pose, with_sphere_output
from stabilize.rendering.warp.backends import Warp, open_backend
from stabilize.rendering.warp.sphere_view import with_view
from stabilize.runtime.parallel import cores, map_in_order, prefetch
from stabilize.settings import RenderConfig
from stabilize.settings.deprecated import deprecation_warnings
from stabilize.settings.view import parse_view
from stabilize.video.analysed_video import check_video
from stabilize.video.buffers import new_frame
from stabilize.video.decode.active_area import align_bars
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.decode.reader import read_frames
from stabilize.video.frame import Frame
from stabilize.video.metadata.captions import CaptionRelay
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo
from stabilize.video.retiming import retimed
from stabilize.video.span import WHOLE, Span

logger = logging.getLogger(__name__)

MAX_WORKERS = 4  # composing threads, if frames are large or each thread needs much memory of its own
WORKER_PIXELS_MAX = 16 * 1920 * 1080  # in the frames of all threads, if there are more than MAX_WORKERS
FRAMES_AHEAD = 1  # frames decoded in advance; the composing threads already run ahead of the encoder


class FrameRenderer:
    """The output frames of a path, for any sink.

    With `masks`, each frame also has a mask (`rendering.fill.mask`), which the caller takes with `pop_mask`.
    Raises MotionError if the path belongs to another video.
    """

    def __init__(self, info: MediaInfo, path: StablePath, config: RenderConfig, *, masks: bool = False) -> None:
        self.info = _analysed_input(info, path, config)
        """The input as it is read."""
        output = with_sphere_output(retimed(self.info, config), config, path)
        self.output = replace(output, hides_content=config.hides_content(path.margin))
        """The input on the clock of the output, and with its colours."""
        scaled = plan_scaling(self.info, path, config)
        self.size, self.path, self._form, self._framing = scaled.size, scaled.path, scaled.form, scaled.framing
        self.warnings: tuple[str, ...] = (
            *(() if self.info is info else (rendering_notes.stereo_measured_as_flat(),)),
            *_rate_warnings(self.output, path, config),
            *deprecation_warnings(config.fill_net),
        )
        """Complete when `frames` has ended."""
        self._borrows = borrows(self.path)
        self.invented = InventedArea(self.path, borrows=self._borrows)
        """The invented area of the frames that were rendered so far."""
        self._config = config
        self._warped_size, self._filters = self.size, None
        if config.has_filters:
            from stabilize.rendering.filters.stage import FilterStage

            self._filters = FilterStage(self.output, self.size, config, masks=masks)
            self.output, self.size = self._filters.output, self._filters.size
            self.warnings += tuple(self._filters.notes)
        self._skip_offsets_s = skip_offsets_s(path, SkipParameters()) if config.has_new_pictures else None
        self._input: tuple[FrameReader[Frame], FrameMatcher | ActiveAreas] | None = None
        self._masks: list[dict[int, Frame]] = [{} for _ in range(2 if self.info.video.stereo else 1) if masks]

    def frames(self, part: slice | None = None, source: OpenInput | None = None) -> Generator[Frame]:
        """Yield the output frames in order. Decoding and warping run ahead in other threads.

        Args:
            part: Indices of the path's frames; the result is the same as that part of a whole pass.
            source: The open input, whose other tracks are passed on to a writer; by default it is opened here.
        """
        with closing(self.frames_with_source(part, source)) as frames:
            yield from (frame for _, frame in frames)

    def frames_with_source(
        self, part: slice | None = None, source: OpenInput | None = None, *, seek: bool = True
    ) -> Generator[tuple[int, Frame]]:
        """Like `frames`, each with the timestamp of the input frame to which it belongs.

        Without `seek`, the frames before the part are decoded too, so that the warnings and repaired timestamps are
        those of a whole pass.
        """
        return self._render(part, source, seek, lambda centre: centre.frame.pts)

    def frames_with_input(self, part: slice | None = None) -> Generator[tuple[SourceFrame, Frame]]:
        """Like `frames`, each with the decoded input frame to which it belongs."""
        return self._render(part, None, True, lambda centre: centre)

    def _render[T](
        self, part: slice | None, source: OpenInput | None, seek: bool, keep: Callable[[SourceFrame], T]
    ) -> Generator[tuple[T, Frame]]:
        """Yield each output frame with what `keep` returns for its input frame."""
        info, path, config = self.info, self.path, self._config
        size, filters = self._warped_size, self._filters
        backend = open_backend(config, info.video.colour.chroma_location)
        warp = with_view(backend, parse_view(config.view), stabilised_pose(info, path))
        composer = self._composer()
        schedule = _schedule(self.info.span, self.output, path, config)
        if part is None:
            own, around, reading = WHOLE, WHOLE, read_frames(source or info, form=self._form)
        else:
            own, around = self._spans(part, composer)
            reading = read_frames(info, around if seek else replace(around, start=info.span.start), self._form)
        kept: deque[T] = deque()

        def record_slots(centre: SourceFrame, following: SourceFrame | None) -> Sequence[Slot]:
            slots = schedule(centre, following)
            kept.extend([keep(centre)] * len(slots))
            return slots

        with prefetch(reading, FRAMES_AHEAD) as decoded:
            captions = CaptionRelay(info.video.time_base / self.output.video.time_base)
            is_retimed = not self.output.pace.is_as_filmed
            matching, sources = self._sources(decoded if is_retimed else captions.collect(decoded), around)
            if self._skip_offsets_s is not None:
                sources = at_capture_times(sources, self._skip_offsets_s)
            self._input = reading, matching
            workers = worker_count(config, size, (info.video.width, info.video.height))
            logger.info(
                "warping to %dx%d px at %.5g fps: backend %s, %s interpolation, border %s, %d threads",
                *size,
                self.output.video.average_rate,
                config.backend,
                config.interpolation,
                path.border,
                workers,
            )
            logger.debug("the compiled kernels are %s", "in use" if kernels.USED else "not in use")
            composed = output_frames(sources, path, warp, composer, record_slots, own, size, workers=workers)
            with closing(composed), closing(filters.apply(composed, workers) if filters else composed) as frames:
                yield from ((kept.popleft(), frame) for frame in captions.attach(frames))
        self.warnings = (*reading.report.warnings, *self.warnings, *matching.warnings, *composer.warnings())

    def input_defects(self) -> tuple[bool, bool]:
        """Return whether the input that was read so far causes a warning, and whether timestamps were repaired."""
        assert self._input is not None
        reading, matching = self._input
        return reading.has_defects() or bool(matching.warnings), reading.report.repaired_pts > 0

    def pop_mask(self, pts: int) -> Frame:
        """Return the mask of the output frame with this timestamp, and forget it."""
        eyes, stereo = [masks.pop(pts) for masks in self._masks], self.info.video.stereo
        if stereo is not None:
            return stereo.joined(eyes)
        return eyes[0] if self._framing is None else padded_mask(eyes[0], self._framing.output_bars, OWN)

    def _spans(self, part: slice, composer: Composer) -> tuple[Span, Span]:
        """Return the timestamps of a part of the path, and those of all frames that are needed to render it."""
        pts, span = self.path.timeline.pts, self.info.span
        before, after, reach = composer.extent(self.path)
        before = max(before, reach.before if reach else 1)  # at least one, for what changes at the border
        after = frames_ahead(after)
        if self._config.has_new_pictures:
            before, after = frames_needed(before), frames_needed(after)
        first, beyond = part.start - before, part.stop + after
        # A saved path may be longer than the part of the video that is used, and nothing else may be shown.
        around = Span(
            _clamped(int(pts[first]), span) if first > 0 else span.start,
            _clamped(int(pts[beyond]) + 1, span) if beyond < len(pts) else span.stop,
        )
        if part.start == part.stop:
            return Span(0, 0), around
        start, stop = (None if index in {0, len(pts)} else int(pts[index]) for index in (part.start, part.stop))
        return Span(start, stop), around

    def _sources(
        self, frames: Iterable[Frame], needed: Span = WHOLE
    ) -> tuple[FrameMatcher | ActiveAreas, Iterable[SourceFrame]]:
        """Return the matcher that places decoded frames on the path, and the source frames for the composer."""
        path, config = self.path, self._config
        frames = frames if config.hyperlapse is None else chosen_frames(frames, path.timeline)
        matching = FrameMatcher(frames, path.timeline, str(self.info.path))
        checked = matching if self._framing is None else ActiveAreas(matching, self._framing, config.pin_overlays)
        sources = (source for source in checked if needed.contains(source.frame.pts))
        return checked, drop_duplicates(sources, path.shots, path) if config.has_new_pictures else sources

    def _read_again(self, first: int, last: int) -> Generator[SourceFrame]:
        """Yield the source frames from one index to another, from a separate decoder."""
        pts = self.path.timeline.pts
        span = Span(int(pts[first]) if first else self.info.span.start, int(pts[last]) + 1)
        with read_frames(self.info, span, self._form) as reading:
            yield from self._sources(reading)[1]

    def _composer(self) -> Composer:
        """Return the composer of whole frames. It stores each eye's masks, if they are wanted."""
        path, config, stereo = self.path, self._config, self.info.video.stereo
        restores_stereo = config.restore == "nafssr"
        eye_config = replace(config, restore=None) if restores_stereo else config
        # Each eye has its own, because a composer caches data of its frames.
        eyes = [_eye_composer(path, eye_config, has_strips=self._borrows) for _ in range(2 if stereo else 1)]
        if stereo is None:
            eyes = [self._with_hold_mosaics(eyes[0])]
        if config.pin_overlays:
            from stabilize.rendering.overlays.pinning import with_pinned_overlays

            eyes = [with_pinned_overlays(eyes[0], path, self._read_again)]
        eyes = [self.invented.measure(eye) for eye in eyes]
        eyes = list(map(with_masks, eyes, self._masks, strict=False)) or eyes
        if stereo is None:
            return eyes[0] if self._framing is None else inside_bars(eyes[0], self._framing)
        from stabilize.rendering.stereo import stereo_composer, with_stereo_restoration

        composer = self._with_hold_mosaics(stereo_composer(eyes, stereo))
        return with_stereo_restoration(composer, stereo, config.device) if restores_stereo else composer

    def _with_hold_mosaics(self, composer: Composer) -> Composer:
        if self.path.border != "fill":
            return composer
        from stabilize.rendering.fill.holds import with_hold_mosaics  # imported late: most runs crop

        return with_hold_mosaics(composer, self.path, self._read_again)


def _clamped(pts: int, span: Span) -> int:
    """Return the nearest timestamp from a span's start to its stop."""
    pts = pts if span.start is None else max(pts, span.start)
    return pts if span.stop is None else min(pts, span.stop)


def _rate_warnings(output: MediaInfo, path: StablePath, config: RenderConfig) -> tuple[Note, ...]:
    """Warn if the frames of a hyperlapse were chosen for another frame rate than that of the output."""
    steps, length_s = len(path.timeline) - 1, path.timeline.time_at(len(path.timeline) - 1)
    if config.hyperlapse is None or abs(length_s * output.video.average_rate - steps) <= 2 + 0.03 * steps:
        return ()
    return (rendering_notes.hyperlapse_of_other_rate(steps / length_s),)


def _analysed_input(info: MediaInfo, path: StablePath, config: RenderConfig) -> MediaInfo:
    """Return the video as the path saw it: not as stereo if the path is of whole frames. Raises MotionError."""
    video, analysed = info.video, path.geometry.whole
    if video.stereo and (analysed.width, analysed.height) == (video.width, video.height):
        info = replace(info, video=replace(video, stereo=None))
    speed_up = video.time_base / path.timeline.time_base
    if config.hyperlapse not in (None, speed_up):
        raise MotionError(
            Message(
                "the path was not solved for ",
                Option("--hyperlapse", config.hyperlapse),
                ": render with ",
                Option("--motion"),
                " instead",
            )
        )
    eye = replace(one_eye(info.video), time_base=video.time_base / (config.hyperlapse or 1))
    check_video(replace(info, video=eye), path)
    if align_bars(bars := path.geometry.bars, (analysed.width, analysed.height), video.layout) != bars:
        raise MotionError(f"{info.path}: the saved active area does not fit its pixel format; analyse it again")
    return info


def chosen_frames(frames: Iterable[Frame], timeline: Timeline) -> Iterator[Frame]:
    """Yield only the frames that a hyperlapse has on its timeline."""
    return (frame for frame in frames if timeline.pts[timeline.nearest(frame.pts)] == frame.pts)


def _schedule(input_span: Span, output: MediaInfo, path: StablePath, config: RenderConfig) -> Schedule:
    if not config.has_own_times:
        return source_schedule
    if config.hyperlapse:
        first_index = int(input_span.contains_each(path.timeline.pts).argmax())
        return hyperlapse_schedule(output, path.timeline, first_index)
    schedule = variable_rate_schedule if config.variable_rate else constant_rate_schedule
    return schedule(output, path.timeline)


def _eye_composer(path: StablePath, config: RenderConfig, *, has_strips: bool) -> Composer:
    """Return the composer of one view. Optional steps are imported on demand, to keep the start of a run short."""
    composer = COMPOSERS[path.border]
    if has_strips:
        from stabilize.rendering.strips.borrowing import borrowing_composer

        composer = borrowing_composer(path.timeline.interval_s)
    # A network replaces the whole border, and that of an expanded canvas is too wide to stretch anything over it.
    if path.border == "fill" and (config.no_stretch or config.fill_net or max(path.margin) > 0):
        composer = filling_composer(stretches=False)
    if config.fill_net is not None:
        from stabilize.rendering.fill.networks import with_fill_network

        composer = with_fill_network(composer, config.fill_net, config.device)
    if config.deblur:
        from stabilize.rendering.restore.deblur import with_deblurring

        composer = with_deblurring(composer, rate_factor(path.timeline.interval_s))
    if config.restore is not None:
        from stabilize.rendering.restore.networks import with_restoration

        composer = with_restoration(composer, config.restore, config.device)
    if config.has_new_pictures:
        from stabilize.rendering.retiming.interpolation import with_interpolation

        composer = with_interpolation(composer, config)
    return composer


def worker_count(config: RenderConfig, *sizes: tuple[int, int]) -> int:
    """Return the number of threads that compose frames, given the (width, height) of the input and of the output.

    Each thread adds one input and one output frame to the memory. Networks, deblurring, frame interpolation, pinned
    overlays and other backends need much more per thread, or have caches of a fixed size, so they get MAX_WORKERS.
    """
    is_heavy = config.fill_net or config.restore or config.deblur or config.has_new_pictures or config.pin_overlays
    affordable = 0 if is_heavy or config.backend != "cpu" else WORKER_PIXELS_MAX // max(w * h for w, h in sizes)
    return min(cores(), max(MAX_WORKERS, affordable))


def output_frames(  # noqa: PLR0917
    sources: Iterable[SourceFrame],
    path: StablePath,
    warp: Warp,
    composer: Composer,
    schedule: Schedule = source_schedule,
    part: Span = WHOLE,
    size: tuple[int, int] | None = None,
    *,
    workers: int | None = None,
) -> Generator[Frame]:
    """Yield the output frames for a part of the source frames, in order; several are composed in parallel.

    `size` is their (width, height), by default that of the sources and the path's margin. Warp fields fit any size.
    `workers` is the number of threads, by default one per core up to MAX_WORKERS.
    """

    def allocate(window: Window, slot: Slot) -> tuple[Window, Slot, Frame]:
        """Allocate the frame in the thread that frees it, so that its memory is reused."""
        frame = window.centre.frame
        return (
            window,
            slot,
            new_frame(frame.layout, *(size or size_with_margin(frame.size, path)), slot.pts, slot.duration),
        )

    def compose(plan: tuple[Window, Slot, Frame]) -> Frame:
        window, slot, out = plan
        composer.fill(window, slot, path, out, warp)
        return out

    around = sliding_windows(sources, path.shots, *composer.extent(path))
    own = (window for window in around if part.contains(window.centre.frame.pts))
    plans = (allocate(window, slot) for window in own for slot in schedule(window.centre, window.following))
    return map_in_order(compose, plans, workers or min(MAX_WORKERS, cores()))
