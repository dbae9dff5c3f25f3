"""The filter stage of every entry point: the LUT, then the FFmpeg chain, then the stated matrix and range."""

from collections.abc import Generator, Iterable
from contextlib import ExitStack, closing
from dataclasses import replace

from stabilize.notes import filters as notes
from stabilize.notes.messages import Option
from stabilize.notes.note import Note
from stabilize.rendering.filters.catalogue import LUT_FILTERS, changes_projection, colour_chain
from stabilize.rendering.filters.colour_transform import ColourTransform
from stabilize.rendering.filters.cube import Lut, read_cube
from stabilize.rendering.filters.graph import FilterFormat, FilterGraph
from stabilize.rendering.filters.syntax import chain_error, parse_chain
from stabilize.rendering.filters.tags import (
    check_lut_output_is_known,
    is_lut_output_unknown,
    stated_colour,
    with_output_colour,
)
from stabilize.runtime.parallel import map_in_order
from stabilize.settings import RenderConfig
from stabilize.video.buffers import in_layout
from stabilize.video.frame import Frame, PixelLayout
from stabilize.video.metadata.colour import FULL_RANGE, UNSPECIFIED, Colour
from stabilize.video.probe import MediaInfo
from stabilize.video.ycbcr import with_assumed_matrix


class FilterStage:
    """The validated filters for warped frames, and the description of their result.

    Args:
        info: The video on the clock of the output.
        size: (width, height) of the warped frames in stored px.
        config: Settings for which `has_filters` is true.
        masks: Whether masks are written too. They are not filtered.

    Raises:
        InputError: The LUT cannot be read.
        UsageError: The chain fails or changes the timing, or the output's colours are unknown or contradictory.
    """

    def __init__(self, info: MediaInfo, size: tuple[int, int], config: RenderConfig, *, masks: bool = False) -> None:
        video = info.video
        self.input_size = size
        self.notes: list[Note] = []
        self._video_size = video.width, video.height
        self._steps: list[ColourTransform | tuple[FilterGraph, FilterFormat]] = []
        form = FilterFormat(size, video.layout, video.colour, video.sample_aspect_ratio)
        if config.lut is not None:
            lut = read_cube(config.lut)
            check_lut_output_is_known(video.colour, config)
            form = self._add_transform(form, config, lut)
        if config.vf is not None:
            if video.projection and config.view is None and changes_projection(config.vf):
                reason = "v360 changes the projection, but the output is tagged as equirectangular: use "
                raise chain_error(reason, Option("--view"), " for a flat view")
            form = replace(form, colour=replace(form.colour, matrix=self._assume_matrix(form.colour).matrix))
            graph = FilterGraph(config.vf, form, video.rotation, video.time_base, video.average_rate)
            form = graph.output_format()
            self._steps.append((graph, form))
            if losses := graph.losses(form.layout):
                self.notes.append(notes.filter_loses(losses))
            names = {spec.name for spec in parse_chain(config.vf)}
            if names & LUT_FILTERS and is_lut_output_unknown(form.colour, config):
                self.notes.append(notes.tags_kept_after_lut(form.colour.primaries_name, form.colour.transfer_name))
            if "v360" in names and any(track.ambisonics for track in info.tracks):
                self.notes.append(notes.audio_ignores_v360())
        if form.size != size and (video.stereo or (video.projection and config.view is None)):
            raise chain_error("filters cannot resize 3-D or 360-degree video: use ", Option("--scale"), " instead")
        if form.size != size and masks:
            raise chain_error("the chain resizes the video, but not its ", Option("--mask"), ": remove one of them")
        stated = stated_colour(form.colour, config)
        if self._encoding(stated) != self._encoding(form.colour):
            form = self._add_transform(form, config)
        video, colour_notes = with_output_colour(video, stated_colour(form.colour, config), config)
        self.notes += colour_notes
        self.size = form.size
        """(width, height) of the filtered frames in stored px."""
        self.output = replace(info, video=replace(video, layout=form.layout, sample_aspect_ratio=form.pixel_aspect))
        """The video with the pixel format, pixel aspect, colour tags and HDR metadata of the filtered frames."""

    def apply(self, frames: Iterable[Frame], workers: int = 0) -> Generator[Frame]:
        """Yield each frame filtered. `workers` threads convert the colours of as many frames in advance."""
        with ExitStack() as stack:
            for step in self._steps:
                if isinstance(step, tuple):
                    graph, target = step
                    frames = stack.enter_context(closing(graph.apply(frames, target, self.output.origin)))
                elif workers:
                    frames = stack.enter_context(closing(map_in_order(step, frames, workers)))
                else:
                    frames = map(step, frames)
            yield from frames

    def convert(self, frame: Frame, layout: PixelLayout, colour: Colour) -> Frame:
        """Return a filtered frame in a given pixel format, matrix and range."""
        own = self.output.video.colour
        if self._encoding(own) != self._encoding(colour):
            source, target = (with_assumed_matrix(tags, self._video_size) for tags in (own, colour))
            frame = ColourTransform(frame.layout, source, target)(frame)
        return in_layout(frame, layout, colour.range == FULL_RANGE)

    def _encoding(self, colour: Colour) -> tuple[int, int]:
        """Return the matrix and the range with which players decode such frames."""
        assumed = with_assumed_matrix(colour, self._video_size)
        return assumed.matrix, assumed.range

    def _assume_matrix(self, colour: Colour) -> Colour:
        """Return the tags with the matrix and range that players assume, and add a note if the matrix is missing."""
        assumed = with_assumed_matrix(colour, self._video_size)
        if colour.matrix == UNSPECIFIED:
            self.notes.append(notes.matrix_assumed(assumed.matrix_name))
        return assumed

    def _add_transform(self, form: FilterFormat, config: RenderConfig, lut: Lut | None = None) -> FilterFormat:
        """Add a conversion to the stated matrix and range, and return the format of its result."""
        source = self._assume_matrix(form.colour)
        target = stated_colour(source, config)
        transform = ColourTransform(form.layout, source, target, lut)
        self._steps.append(transform)
        return replace(form, layout=transform.layout, colour=target)


def colour_settings(config: RenderConfig) -> RenderConfig:
    """Return the settings without the filters that move or mix pixels, for views whose geometry must not change."""
    return replace(config, vf=config.vf and colour_chain(config.vf), master_display=None, max_cll=None)
