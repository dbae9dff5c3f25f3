"""Frame interpolation for `--slow` and `--fps`: synthesise output frames between two source frames.

Both frames are warped to the output's pose, so that only the scene's own motion remains between them. That motion is
estimated once per pair of frames, in the view of a static camera at the time midway between them.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float32, StablePath, UInt8, WarpField
from stabilize.rendering.compose import Composer, with_fields
from stabilize.rendering.fill.layers import locate_nodes, resample_nodes
from stabilize.rendering.frames.luma import downscaled_luma
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.network_view import NetworkView
from stabilize.rendering.frames.rgb import add_rgb_difference, frame_to_rgb, signal_levels
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.duplicates import path_time_between, path_times_s
from stabilize.rendering.retiming.scene_motion import SceneMotion, estimate_scene_motion, motion_at
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.extrapolated_field import ExtrapolatedField, sample_scaled
from stabilize.rendering.warp.tiles import blend_frame, nodes_to_pixels
from stabilize.runtime.parallel import Shared
from stabilize.settings import Between, Device, RenderConfig
from stabilize.video.buffers import new_frame
from stabilize.video.frame import Frame

SNAP_FRACTION = 0.02  # within this fraction of the interval from a source frame, that frame is used alone
PAUSE_INTERVALS = 4.0  # a gap of more frame intervals is not interpolated: the last frame is held
FLOW_PX = 480  # the long side of the images in which flow is measured
OUTSIDE_WEIGHT = 1e-3  # the weight of a frame beyond its edge, which matters only where the other is not valid either
PAIRS_HELD = 4  # cached pairs of frames: the most that are interpolated at the same time


@dataclass(frozen=True, slots=True)
class PairMotion:
    """The scene's motion between two source frames, shared by all output frames between them."""

    fields: tuple[ExtrapolatedField, ExtrapolatedField]
    """The warp fields of both frames, for the output at the time midway between them."""
    motion: SceneMotion
    """The flow in a resized image of that output."""


@dataclass(frozen=True, slots=True)
class IntermediateFrame:
    """An output frame that lies between two source frames."""

    sides: tuple[Window, Window]
    """The windows of the previous and of the next source frame."""
    share: float
    """The fraction of the time between them that has passed, from 0 to 1."""
    slot: Slot
    path: StablePath


# Fills the frame's planes from the composer's results for both sides, and returns weights like `Composer.fill`.
type Interpolator = Callable[[IntermediateFrame, Composer, Frame, Warp], Float32 | None]


def with_interpolation(composer: Composer, config: RenderConfig) -> Composer:
    """Wrap a composer so that it renders any timestamp, interpolating between two frames of the same shot."""
    interpolate, reach = (
        (_flow_interpolator(), 1) if config.between == "flow" else _network_interpolator(config.between, config.device)
    )

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        here, there = window.centre.time_s, _next_time_s(window, path)
        if there is None:
            return composer.fill(window, replace(slot, time_s=path_times_s(window.centre)[0]), path, out, warp)
        fraction, following = (slot.time_s - here) / (there - here), replace(window, position=window.position + 1)
        slot = replace(slot, time_s=path_time_between(window.centre, following.centre, slot.time_s))
        if SNAP_FRACTION < fraction < 1 - SNAP_FRACTION:
            return interpolate(IntermediateFrame((window, following), fraction, slot, path), composer, out, warp)
        return composer.fill(window if fraction < 0.5 else following, slot, path, out, warp)

    return replace(composer, fill=fill, before=max(composer.before, reach - 1), after=max(composer.after + 1, reach))


def _flow_interpolator() -> Interpolator:
    """Return an interpolator that warps both frames along the flow and blends them by time and visibility."""
    pairs = Shared[int, PairMotion](PAIRS_HELD)

    def interpolate(moment: IntermediateFrame, composer: Composer, out: Frame, warp: Warp) -> Float32 | None:
        first, path = moment.sides[0].centre, moment.path
        pair = pairs.get(first.index, lambda: _pair_motion(moment, out.size))
        grid = pair.motion[0].sure.shape[0] + 1, pair.motion[0].sure.shape[1] + 1
        own = resample_nodes(path.field(first.index, moment.slot.time_s).source_px, grid)
        output_px = pair.fields[0].places_px(own)
        frames = out, new_frame(out.layout, *out.size, out.pts, out.duration)
        weights, visibility = [], []
        flow_px, second_weight = _sample_motion(motion_at(pair.motion, moment.share), output_px, out.size)
        ends = (-moment.share, 1 - second_weight), (1 - moment.share, second_weight)
        for one, field, (part, weight), frame in zip(moment.sides, pair.fields, ends, frames, strict=True):
            displaced = WarpField(field.source_px(output_px + np.float32(part) * flow_px))
            weights.append(composer.fill(one, moment.slot, _replace_field(path, one, displaced), frame, warp))
            visibility.append(weight * (locate_nodes(one.centre, displaced, grid).seen + OUTSIDE_WEIGHT))
        blend_frame(frames[1], visibility[1] / (visibility[0] + visibility[1]), out)
        return weights[0]

    return interpolate


def _pair_motion(moment: IntermediateFrame, size: tuple[int, int]) -> PairMotion:
    """Estimate the scene's motion between two frames, in the output's view at the time midway between them."""
    earlier, later = (one.centre for one in moment.sides)
    half_way_s = path_time_between(earlier, later, (earlier.time_s + later.time_s) / 2)
    fields = [moment.path.field(one.centre.index, half_way_s) for one in moment.sides]
    first, second = (_warp_luma(one.centre, field, size) for one, field in zip(moment.sides, fields, strict=True))
    return PairMotion(
        (ExtrapolatedField.of(fields[0], size), ExtrapolatedField.of(fields[1], size)),
        estimate_scene_motion(first, second),
    )


def _warp_luma(source: SourceFrame, field: WarpField, size: tuple[int, int]) -> UInt8:
    """Return a frame's luma, warped into a resized image of the output, in 8-bit levels."""
    small, factor = downscaled_luma(source.frame, FLOW_PX), max(size) / FLOW_PX
    grid = nodes_to_pixels(field.source_px, (max(1, round(size[0] / factor)), max(1, round(size[1] / factor))))
    return np.asarray(sample_scaled(small[..., None], grid, source.frame.size)[..., 0].clip(0, 255), np.uint8)


def _sample_motion(motion: Float32, output_px: Float32, size: tuple[int, int]) -> tuple[Float32, Float32]:
    """Sample the result of `motion_at` at positions in an output of (width, height). Return flow in px and weight."""
    px_per_sample = np.divide(size, motion.shape[1::-1], dtype=np.float32)
    sampled = sample_scaled(motion, output_px, size)
    return np.asarray(sampled[..., :2] * px_per_sample, np.float32), sampled[..., 2]


def _network_interpolator(name: Between, device: Device) -> tuple[Interpolator, int]:
    """Return an interpolator that runs a network on warped frames, and how many frames it needs on either side."""
    from stabilize.nets.interpolation.interpolator import FrameInterpolator  # imported late: it needs PyTorch

    network = FrameInterpolator(name, device)

    def interpolate(moment: IntermediateFrame, composer: Composer, out: Frame, warp: Warp) -> Float32 | None:
        levels = signal_levels(moment.sides[0].centre.frame)
        frames = out, new_frame(out.layout, *out.size, out.pts, out.duration)
        weights = [
            composer.fill(one, moment.slot, moment.path, frame, warp)
            for one, frame in zip(moment.sides, frames, strict=True)
        ]
        first, second = (frame_to_rgb(frame, levels, out.size) for frame in frames)
        window, size = moment.sides[0], moment.sides[0].centre.frame.size
        view = NetworkView(window, moment.slot, moment.path, levels, size, first)
        own = {window.position: first, window.position + 1: second}
        around = window.positions(range(1 - network.reach, network.reach + 1))
        inputs = [own[i] if i in own else view.with_frame(window.frames[i]) for i in around]
        blend_frame(frames[1], np.full((2, 2), moment.share, np.float32), out)
        blended = first * np.float32(1 - moment.share) + second * np.float32(moment.share)
        add_rgb_difference(out, blended, network(inputs, moment.share), levels)
        return weights[0]

    return interpolate, network.reach


def _next_time_s(window: Window, path: StablePath) -> float | None:
    """Return the capture time of the shot's next frame, or None if there is none or it follows a pause."""
    if window.position + 1 == len(window.frames):
        return None
    here, there = window.frames[window.position : window.position + 2]
    usual_s = (there.index - here.index) * path.timeline.interval_s  # the frames in between were duplicates
    return there.time_s if 0 < there.time_s - here.time_s <= PAUSE_INTERVALS * usual_s else None


def _replace_field(path: StablePath, window: Window, field: WarpField) -> StablePath:
    """Return the path with another field for the window's centre frame."""
    return with_fields(path, lambda index, time_s: field if index == window.centre.index else path.field(index, time_s))
