"""Pictures of moments at which no frame was taken, from the frames before and after (`--slow`, `--fps`).

Both frames are laid over the output's pose, so that only what moves in the scene is left between them. That is found
once for all moments between two frames, as a camera would see it that stands still half way.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from threading import Lock

import numpy as np

from localfiles.old_names import keep_old_names
from stabilize.core import Float32, StablePath, UInt8, WarpField
from stabilize.rendering.compose import Composer, with_fields
from stabilize.rendering.fill.layers import locate_nodes, resample_nodes
from stabilize.rendering.frames.luma import downscaled_luma
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.network_view import NetworkView
from stabilize.rendering.frames.rgb import add_difference, frame_to_rgb, rgb_to_frame, signal_levels
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.scene_motion import SceneMotion, moving_at, scene_motion
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.extrapolated_field import ExtrapolatedField, sample_grid
from stabilize.rendering.warp.tiles import blend_frame, nodes_to_pixels
from stabilize.runtime.parallel import Shared
from stabilize.settings import Between, Device, RenderConfig
from stabilize.video.buffers import new_frame
from stabilize.video.frame import Frame

SAME_SHARE = 0.02  # of the time to the next frame, from either: the picture is still that frame's
PAUSE_INTERVALS = 4.0  # without a frame: what happened in between is not known, and the last one stands
FLOW_PX = 320  # long side of the pictures in which flow is found, at most
BEYOND = 1e-3  # weight of a frame beyond its edge, where the other one does not show a place either
SCENES_HELD = 4  # pairs of frames between which pictures are made at a time, at most


@dataclass(frozen=True, slots=True)
class Scene:
    """What moves between two frames; the same for all pictures in between."""

    fields: tuple[ExtrapolatedField, ExtrapolatedField]
    """Of both frames, in an output whose camera stands still half way."""
    motion: SceneMotion
    """In a small picture of that output."""


@dataclass(frozen=True, slots=True)
class Moment:
    """An output frame that lies between two source frames."""

    sides: tuple[Window, Window]
    """Around the frame before and the one after."""
    share: float
    """Of the time between them that has passed, 0 to 1."""
    slot: Slot
    path: StablePath


# Fills the planes of the frame, with what the composer makes of either side. Returns like `Composer.fill`.
Make = Callable[[Moment, Composer, Frame, Warp], Float32 | None]


def with_between(composer: Composer, config: RenderConfig) -> Composer:
    """The same composer, for output frames of any time: what lies between two frames of a shot is made of both."""
    make, reach = (_by_flow(), 1) if config.between == "flow" else _by_network(config.between, config.device)

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        here, there = window.centre.time_s, _next_time_s(window, path)
        if there is None:
            return composer.fill(window, replace(slot, time_s=here), path, out, warp)
        share, following = (slot.time_s - here) / (there - here), replace(window, position=window.position + 1)
        if SAME_SHARE < share < 1 - SAME_SHARE:
            return make(Moment((window, following), share, slot, path), composer, out, warp)
        return composer.fill(window if share < 0.5 else following, slot, path, out, warp)

    return replace(composer, fill=fill, before=max(composer.before, reach - 1), after=max(composer.after + 1, reach))


def _by_flow() -> Make:
    """Both frames, each moved by its share of the way, and blended by time where both show a place."""
    scenes = Shared[int, Scene](SCENES_HELD)

    def make(moment: Moment, composer: Composer, out: Frame, warp: Warp) -> Float32 | None:
        first, path = moment.sides[0].centre, moment.path
        scene = scenes.get(first.index, lambda: _scene(moment, out.size))
        grid = scene.motion[0].sure.shape[0] + 1, scene.motion[0].sure.shape[1] + 1
        own = resample_nodes(path.field(first.index, moment.slot.time_s).source_px, grid)
        places = scene.fields[0].places_px(own)
        pictures = out, new_frame(out.layout, *out.size, out.pts, out.duration)
        shown, seen = [], []
        way_px, later = _read_at(moving_at(scene.motion, moment.share), places, out.size)
        ends = (-moment.share, 1 - later), (1 - moment.share, later)
        for one, field, (part, weight), picture in zip(moment.sides, scene.fields, ends, pictures, strict=True):
            moved = WarpField(field.source_px(places + np.float32(part) * way_px))
            shown.append(composer.fill(one, moment.slot, _path_with(path, one, moved), picture, warp))
            seen.append(weight * (locate_nodes(one.centre, moved, grid).seen + BEYOND))
        blend_frame(pictures[1], seen[1] / (seen[0] + seen[1]), out)
        return shown[0]

    return make


def _scene(moment: Moment, size: tuple[int, int]) -> Scene:
    """What moves between two frames, as the output's camera would see it that stands still half way."""
    half_way_s = sum(one.centre.time_s for one in moment.sides) / 2
    fields = [moment.path.field(one.centre.index, half_way_s) for one in moment.sides]
    first, second = (_view(one.centre, field, size) for one, field in zip(moment.sides, fields, strict=True))
    return Scene(
        (ExtrapolatedField.of(fields[0], size), ExtrapolatedField.of(fields[1], size)), scene_motion(first, second)
    )


def _view(source: SourceFrame, field: WarpField, size: tuple[int, int]) -> UInt8:
    """The luma that a frame shows in a small picture of the output, in 8-bit levels."""
    small, factor = downscaled_luma(source.frame, FLOW_PX), max(1.0, max(size) / FLOW_PX)
    grid = nodes_to_pixels(field.source_px, (max(1, round(size[0] / factor)), max(1, round(size[1] / factor))))
    scale = np.array(small.shape[::-1], np.float32) / np.array(source.frame.size, np.float32)
    x, y = np.moveaxis((grid + np.float32(0.5)) * scale - np.float32(0.5), 2, 0)
    return np.asarray(sample_grid(small[..., None], x, y)[..., 0].clip(0, 255), np.uint8)


def _read_at(moving: Float32, places_px: Float32, size: tuple[int, int]) -> tuple[Float32, Float32]:
    """Way and weight of `moving_at` at places of an output of (width, height), and in its pixels."""
    rows, cols = moving.shape[:2]
    px_per_sample = np.array(size, np.float32) / np.array([cols, rows], np.float32)
    x, y = np.moveaxis((places_px + np.float32(0.5)) / px_per_sample - np.float32(0.5), 2, 0)
    found = sample_grid(moving, x, y)
    return np.asarray(found[..., :2] * px_per_sample, np.float32), found[..., 2]


def _by_network(name: Between, device: Device) -> tuple[Make, int]:
    """A network makes the picture, of frames as they lie over the output: so many on either side."""
    from stabilize.nets.interpolation.interpolator import FrameInterpolator  # imported late: it needs PyTorch

    interpolate, alone = FrameInterpolator(name, device), Lock()  # one frame at a time: each takes all cores

    def make(moment: Moment, composer: Composer, out: Frame, warp: Warp) -> Float32 | None:
        levels = signal_levels(moment.sides[0].centre.frame)
        frames = out, new_frame(out.layout, *out.size, out.pts, out.duration)
        shown = [
            composer.fill(one, moment.slot, moment.path, frame, warp)
            for one, frame in zip(moment.sides, frames, strict=True)
        ]
        first, second = (frame_to_rgb(frame, levels, out.size) for frame in frames)
        window, size = moment.sides[0], moment.sides[0].centre.frame.size
        view, last = NetworkView(window, moment.slot, moment.path, levels, size, first), len(window.frames) - 1
        own = {window.position: first, window.position + 1: second}
        around = (min(max(window.position + k, 0), last) for k in range(1 - interpolate.reach, interpolate.reach + 1))
        seen = [own[i] if i in own else view.with_frame(window.frames[i]) for i in around]
        with alone:
            made = interpolate(seen, moment.share)
        blended = rgb_to_frame(first * np.float32(1 - moment.share) + second * np.float32(moment.share), levels, out)
        blend_frame(frames[1], np.full((2, 2), moment.share, np.float32), out)
        add_difference(out, blended, rgb_to_frame(made, levels, out))
        return shown[0]

    return make, interpolate.reach


def _next_time_s(window: Window, path: StablePath) -> float | None:
    """When the next frame of the same shot was taken; None where there is none, or only after a pause."""
    if window.position + 1 == len(window.frames):
        return None
    here, there = window.frames[window.position : window.position + 2]
    usual_s = (there.index - here.index) * path.timeline.interval_s  # those in between were doubles
    return there.time_s if 0 < there.time_s - here.time_s <= PAUSE_INTERVALS * usual_s else None


def _path_with(path: StablePath, window: Window, field: WarpField) -> StablePath:
    """The path with another field for one frame."""
    return with_fields(path, lambda index, time_s: field if index == window.centre.index else path.field(index, time_s))


keep_old_names(__name__)
