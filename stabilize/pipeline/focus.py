"""Read the video again to find what the window should keep in view, where the analysis found no subject."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from stabilize.core import Float, Motion, UInt8
from stabilize.geometry.warp import window_margin
from stabilize.motion.layers.focus import find_focus, sample_frames, searched_parts
from stabilize.motion.layers.focus_parameters import FocusParameters
from stabilize.motion.layers.moving_regions import excluded_in_frames
from stabilize.motion.layers.saliency import LONG_SIDE_PX, SHORT_SIDE_MIN_PX
from stabilize.motion.stream import picture_size
from stabilize.nets.person_segmentation import people_net
from stabilize.notes.path import GIVE_VIDEO, INSTALL_SEGMENTATION
from stabilize.path.prepare.framing import is_narrow
from stabilize.path.solvers import is_default_or_plugin
from stabilize.pipeline.parameters import DEFAULT_PARAMETERS, Parameters
from stabilize.rendering.warp.size import with_output_aspect
from stabilize.runtime.progress import StageProgress
from stabilize.settings import MotionConfig
from stabilize.settings.config import Config
from stabilize.video.analysed_video import is_of_whole_frames
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.reader import read_rgb
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span
from stabilize.video.stereo_packing import packed_size


def needs_focus(motion: Motion, config: Config, *, parameters: Parameters = DEFAULT_PARAMETERS) -> bool:
    """Return whether the window is free to move and without a subject for some time, and a search could help.

    A narrow window always needs the search. Any other gets it with person segmentation, for people who stand still.
    The online solver must not use later frames, and an object that the user chose is not replaced by another.
    """
    if motion.geometry.is_sphere:
        return False
    path, geometry = with_output_aspect(config.path, config.render, motion.geometry), motion.geometry
    can_follow = is_default_or_plugin(path.solver) and not path.tripod and not config.render.hyperlapse
    if not can_follow or config.motion.subject is not None or config.motion.is_log_only:
        return False
    margin = window_margin(geometry, path.width_over_height)
    could_help = is_narrow(geometry, margin, parameters=parameters.path) or people_net() is not None
    return could_help and bool(searched_parts(motion, parameters.focus))


def with_focus(
    motion: Motion,
    config: Config,
    video: MediaInfo | None,
    progress: StageProgress | None = None,
    *,
    parameters: Parameters = DEFAULT_PARAMETERS,
) -> Motion:
    """Return the motion with a `focus` if the settings need one, and otherwise without. An existing one is reused.

    Raises InputError, and MotionError if the motion is not that of the video.
    """
    if not needs_focus(motion, config, parameters=parameters):
        return motion if motion.focus is None else replace(motion, focus=None)
    if motion.focus is not None or video is None:
        return motion
    return replace(motion, focus=_search(motion, config.motion, video, progress, parameters.focus))


def focus_remedies(motion: Motion, config: Config, *, parameters: Parameters = DEFAULT_PARAMETERS) -> tuple[str, ...]:
    """Return what would help to find something to follow in a result of `with_focus`, apart from --subject."""
    if not needs_focus(motion, config, parameters=parameters):
        return ()
    if motion.focus is None:
        return (GIVE_VIDEO,)
    return (INSTALL_SEGMENTATION,) if people_net() is None else ()


def _search(
    motion: Motion, config: MotionConfig, video: MediaInfo, progress: StageProgress | None, parameters: FocusParameters
) -> Float:
    from stabilize.fusion.depth.structure.video import analysis_images  # imported late: it loads SciPy

    small, frames = MotionConfig(long_side=LONG_SIDE_PX), len(motion.timeline)
    stereo = None if is_of_whole_frames(motion, video) else video.video.stereo
    size = picture_size(motion.geometry, small)
    if min(size) < SHORT_SIDE_MIN_PX:
        return find_focus(motion, (), parameters)
    excluded = excluded_in_frames(video, motion, config)

    def read(info: MediaInfo, size: tuple[int, int], span: Span) -> FrameReader[tuple[int, UInt8]]:
        return read_rgb(info, packed_size(size, stereo), span)

    def of_one_eye(images: Iterable[UInt8]) -> Iterator[UInt8]:
        for done, image in enumerate(images):
            if progress:
                progress("reframe", done, frames)
            yield image if stereo is None else stereo.halves(image)[0]

    with analysis_images(video, motion, small, read) as images:
        samples = sample_frames(motion, of_one_eye(images), people_net(), excluded, parameters=parameters)
        focus = find_focus(motion, samples, parameters)
    if progress:
        progress("reframe", frames, frames)
    return focus
