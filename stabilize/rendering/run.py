"""From video to video: decoding, composing and encoding side by side."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from functools import partial

from localfiles.reading import PathLike
from stabilize.core import StablePath
from stabilize.errors import MotionError
from stabilize.rendering.backends import Warp, open_backend
from stabilize.rendering.bars import ActiveAreas, BarLayout, bar_layout, inside_bars, padded_mask
from stabilize.rendering.between import check_between, with_between
from stabilize.rendering.compose import COMPOSERS, Composer
from stabilize.rendering.deblur import deblurred
from stabilize.rendering.doubles import without_doubles
from stabilize.rendering.mask import OWN, mask_writer, with_masks
from stabilize.rendering.matching import Matching, SourceFrame, check_video
from stabilize.rendering.network_fill import check_fill_net, with_network
from stabilize.rendering.pin import check_pinning, with_pinned_overlays
from stabilize.rendering.restore import check_restore, restored
from stabilize.rendering.schedule import Schedule, Slot, as_filmed, at_even_times, at_own_times, one_after_another
from stabilize.rendering.size import keeps_bars, kept_size, scaled_geometry, scaled_size, shown_part, window_size
from stabilize.rendering.stereo import both_eyes, check_eyes, restored_together
from stabilize.rendering.window import Window, frames_ahead, windows
from stabilize.runtime.parallel import cores, map_in_order, prefetch
from stabilize.runtime.progress import FrameProgress
from stabilize.settings import Border, EncodeConfig, RenderConfig
from stabilize.video.buffers import crop_frame, new_frame
from stabilize.video.decode.active_area import aligned, within
from stabilize.video.decode.open_input import reopen
from stabilize.video.decode.reader import FrameFormat, read_frames
from stabilize.video.encode.plan import OutputPlan
from stabilize.video.encode.segments import SegmentWriter
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.retiming import retimed
from stabilize.video.span import WHOLE, Span
from stabilize.video.stereo_packing import packed_size

MAX_WORKERS = 4  # threads that compose: each holds an output frame and its window
FRAMES_AHEAD = 1  # decoded before they are needed: the threads that compose are ahead of the encoder as it is
ONE_PICTURE = "the motion was measured on whole frames, so both eyes are moved as one picture: analyse with --stereo"


def render_video(
    info: MediaInfo,
    path: StablePath,
    target: PathLike,
    config: RenderConfig,
    encode: EncodeConfig,
    *,
    mask: PathLike | None = None,
    progress: FrameProgress | None = None,
) -> tuple[str, ...]:
    """Write the steady video; everything else of the file is kept. Returns warnings.

    `mask` is a file for the masks of its frames (`rendering.mask`).
    Raises MotionError where the path was made for another video, UsageError for a backend that is not there.
    """
    measured = _as_measured(info, path, config)
    info, notes = measured, () if measured is info else (ONE_PICTURE,)
    scaled = _scaled(info, path, config)
    size, path, form, framing = scaled.size, scaled.path, scaled.form, scaled.framing
    warp = open_backend(config, info.video.colour.chroma_location)
    stereo = info.video.stereo
    masks: list[dict[int, Frame]] = [] if mask is None else [{}, {}] if stereo else [{}]
    composer = _composer(info, path, config, framing, masks)
    shown = retimed(info, config)
    with ExitStack() as stack:
        source = stack.enter_context(reopen(info))
        writer = stack.enter_context(VideoWriter(replace(source, info=shown), target, encode, size))
        coded_size, overwrite = writer.plan.encoding.size, encode.overwrite
        of_masks = None if mask is None else stack.enter_context(mask_writer(shown, mask, coded_size, overwrite))
        reading = read_frames(source, form=form)
        with prefetch(reading, FRAMES_AHEAD) as frames:
            matching, sources = _sources(frames, info, path, config, framing)
            made = output_frames(sources, path, warp, composer, _schedule(info, path, config), size=size)
            with closing(made):
                for done, frame in enumerate(made, start=1):
                    writer.write(frame)
                    if of_masks is not None:
                        eyes = [one.pop(frame.pts) for one in masks]
                        eyes = eyes if framing is None else [padded_mask(eyes[0], framing.output_bars, OWN)]
                        of_masks.write(crop_frame(stereo.joined(eyes) if stereo else eyes[0], coded_size))
                    if progress:
                        progress(done)
    return (*reading.report.warnings, *notes, *matching.warnings, *composer.warnings(), *writer.warnings)


def steady_frames(info: MediaInfo, path: StablePath, config: RenderConfig) -> Iterator[Frame]:
    """The frames that `render_video` would encode. Raises like it."""
    info = _as_measured(info, path, config)
    scaled = _scaled(info, path, config)
    size, path, form, framing = scaled.size, scaled.path, scaled.form, scaled.framing
    warp, composer = open_backend(config, info.video.colour.chroma_location), _composer(info, path, config, framing)
    with read_frames(info, form=form) as reading:
        _, sources = _sources(reading, info, path, config, framing)
        yield from output_frames(sources, path, warp, composer, _schedule(info, path, config), size=size)


def render_part(
    path: StablePath, part: slice, segment: PathLike, plan: OutputPlan, config: RenderConfig
) -> tuple[str, ...]:
    """Write the frames `part` of the path to a segment of the output, the same as in one pass. Returns warnings.

    `plan` is that of the whole output. Raises like `render_video`.
    """
    info, pts = plan.info, path.timeline.pts
    scaled = _scaled(info, path, config)
    size, path, form, framing = scaled.size, scaled.path, scaled.form, scaled.framing
    warp, composer = open_backend(config, info.video.colour.chroma_location), _composer(info, path, config, framing)
    # Those around the part are needed for its first and last frames.
    first = max(part.start - composer.before, 0)
    beyond = min(part.stop + frames_ahead(composer.after), len(pts) - 1)
    start, stop = (None if index in {0, len(pts)} else int(pts[index]) for index in (part.start, part.stop))
    own = Span(start, stop)
    around = Span(
        int(pts[first]) if first else info.span.start, info.span.stop if stop is None else int(pts[beyond]) + 1
    )
    with read_frames(info, around, form) as reading, SegmentWriter(segment, plan) as writer:
        matching, sources = _sources(reading, info, path, config, framing)
        schedule = _schedule(info, path, config)
        for frame in output_frames(sources, path, warp, composer, schedule, own, size):
            writer.write(frame)
        return (*reading.report.warnings, *matching.warnings, *composer.warnings())


def _as_measured(info: MediaInfo, path: StablePath, config: RenderConfig) -> MediaInfo:
    """The video that a path is of: without its eyes, if it is of whole frames. Raises MotionError for another one's."""
    video, made = info.video, path.geometry.whole
    if video.stereo and (made.width, made.height) == (video.width, video.height):
        info = replace(info, video=replace(video, stereo=None))
    times = video.time_base / path.timeline.time_base
    if config.hyperlapse not in (None, times):
        raise MotionError(f"the path was not solved for --hyperlapse {config.hyperlapse}: render with --motion instead")
    shown = replace(one_eye(info.video), time_base=video.time_base / (config.hyperlapse or 1))
    check_video(replace(info, video=shown), path)
    if aligned(bars := path.geometry.bars, (made.width, made.height), video.layout) != bars:
        raise MotionError(f"{info.path}: the saved active area does not fit its pixel format; analyse it again")
    return info


def _sources(
    frames: Iterable[Frame], info: MediaInfo, path: StablePath, config: RenderConfig, framing: BarLayout | None
) -> tuple[Matching | ActiveAreas, Iterable[SourceFrame]]:
    """What places frames on the path, and those that the output is made of."""
    timeline = path.timeline
    if config.hyperlapse is not None:
        frames = (frame for frame in frames if timeline.pts[timeline.nearest(frame.pts)] == frame.pts)
    matching = Matching(frames, timeline, str(info.path))
    sources = matching if framing is None else ActiveAreas(matching, framing, config.pin_overlays)
    return sources, without_doubles(sources, path.shots) if config.has_new_pictures else sources


def _read_again(  # noqa: PLR0917
    info: MediaInfo, path: StablePath, config: RenderConfig, framing: BarLayout | None, first: int, last: int
) -> Generator[SourceFrame]:
    """The frames from one index to another, as the composer gets them, from a decoder of their own."""
    pts, size = path.timeline.pts, (path.geometry.width, path.geometry.height)
    form = None if framing or size == (info.video.width, info.video.height) else (*size, info.video.layout)
    with read_frames(info, Span(int(pts[first]) if first else info.span.start, int(pts[last]) + 1), form) as reading:
        yield from _sources(reading, info, path, config, framing)[1]


def _schedule(info: MediaInfo, path: StablePath, config: RenderConfig) -> Schedule:
    if not config.has_own_times:
        return as_filmed
    schedule = one_after_another if config.hyperlapse else at_own_times if config.variable_rate else at_even_times
    return schedule(retimed(info, config), path.timeline)


def check_networks(config: RenderConfig, border: Border, video: VideoInfo) -> None:
    """Raises UsageError for a network of the settings that has nothing to do, or cannot run here."""
    check_fill_net(config, border)
    check_eyes(config, video)
    check_restore(config)
    check_between(config)


def _composer(
    info: MediaInfo,
    path: StablePath,
    config: RenderConfig,
    framing: BarLayout | None,
    masks: Sequence[dict[int, Frame]] = (),
) -> Composer:
    """Of whole frames. It leaves the masks of each eye in `masks`, if there are any."""
    check_eyes(config, info.video)
    stereo, together = info.video.stereo, config.restore == "nafssr"
    alone = replace(config, restore=None) if together else config
    eyes = [_of_one_eye(path, alone) for _ in range(2 if stereo else 1)]  # each remembers things of its own frames
    if config.pin_overlays:
        check_pinning(config, info.video, any(path.margin))
        eyes = [with_pinned_overlays(eyes[0], path, partial(_read_again, info, path, config, framing))]
    eyes = list(map(with_masks, eyes, masks)) or eyes
    if stereo is None:
        return eyes[0] if framing is None else inside_bars(eyes[0], framing)
    composer = both_eyes(eyes, stereo)
    return restored_together(composer, stereo, config.device) if together else composer


def _of_one_eye(path: StablePath, config: RenderConfig) -> Composer:
    composer = COMPOSERS[path.border]
    if config.fill_net is not None:
        composer = with_network(composer, config.fill_net, config.device)
    composer = deblurred(composer, len(path.timeline)) if config.deblur else composer
    if config.restore is not None:
        composer = restored(composer, config.restore, config.device)
    return with_between(composer, config) if config.has_new_pictures else composer


def output_size(info: MediaInfo, path: StablePath, config: RenderConfig) -> tuple[int, int]:
    """(width, height) of the output."""
    return _scaled(info, path, config).size


@dataclass(frozen=True, slots=True)
class _Scaled:
    """How frames get to the size of the output."""

    size: tuple[int, int]
    """(width, height) of the output."""
    path: StablePath
    """For frames of that scale."""
    form: FrameFormat | None = None
    """In which frames are read; None: that of the video."""
    framing: BarLayout | None = None
    """How their active area is cropped and scaled; None: they have no bars."""


def _scaled(info: MediaInfo, path: StablePath, config: RenderConfig) -> _Scaled:
    geometry, stereo = path.geometry, info.video.stereo
    with_bars = keeps_bars(geometry, config) and not any(path.margin)
    video = shown_part(within(info, geometry.bars).video, with_bars)
    window = path.margin if min(path.margin) < 0 else (0, 0)
    size, shown = scaled_size(video, config, window), window_size(video, config, window)
    framing = bar_layout(geometry, video.layout, size, with_bars) if geometry.bars else None
    area_size, form = size if framing is None else framing.area_size, None
    if area_size != (geometry.width, geometry.height):
        path = path.resized(scaled_geometry(geometry, area_size))
        form = (*packed_size(size, stereo), video.layout) if framing is None else None
    if config.no_enlarge and path.border == "crop":
        shown = kept_size(shown, float(path.width_share.min()))
    elif not any(window):
        shown = _with_margin(size, path)
    return _Scaled(packed_size(shown, stereo), path, form, framing)


def _with_margin(size: tuple[int, int], path: StablePath) -> tuple[int, int]:
    """(width, height) of the output for frames of a size."""
    return size[0] + 2 * path.margin[0], size[1] + 2 * path.margin[1]


def output_frames(  # noqa: PLR0917
    sources: Iterable[SourceFrame],
    path: StablePath,
    warp: Warp,
    composer: Composer,
    schedule: Schedule = as_filmed,
    part: Span = WHOLE,
    size: tuple[int, int] | None = None,
) -> Generator[Frame]:
    """The frames of the output in order, of a part of the sources, several in the making at a time.

    `size` is their (width, height), by default that of the sources and the path's margin. A field spans any.
    """

    def planned(window: Window, slot: Slot) -> tuple[Window, Slot, Frame]:
        """The empty frame is made by the thread that frees it, whose memory is then used again."""
        frame = window.centre.frame
        return window, slot, new_frame(frame.layout, *(size or _with_margin(frame.size, path)), slot.pts, slot.duration)

    def made(plan: tuple[Window, Slot, Frame]) -> Frame:
        window, slot, out = plan
        composer.fill(window, slot, path, out, warp)
        return out

    around = windows(sources, path.shots, composer.before, composer.after)
    own = (window for window in around if part.contains(window.centre.frame.pts))
    plans = (planned(window, slot) for window in own for slot in schedule(window.centre, window.following))
    return map_in_order(made, plans, min(MAX_WORKERS, cores()))
