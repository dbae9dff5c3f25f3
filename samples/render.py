"""Renderer: every line of a frame uses the camera pose at its own time (rolling shutter)."""

from collections.abc import Iterator
from dataclasses import replace

import cv2
import numpy as np
from numpy.typing import NDArray

from .camera import centre_px, lens_at, lens_shift_px, line_times, rays
from .motion import CameraTrack, camera_track, frame_times, image_indices, timestamps
from .spec import ClipSpec
from .textures import Float32, per_channel
from .world import Backdrop, Surface, World, shots

type Float = NDArray[np.float64]
type UInt8 = NDArray[np.uint8]
type Pose = tuple[Float, Float]  # of a surface: axes (n, 3, 3) and position (n, 3)
SEARCH_CELL_PX = 8  # grid on which the bounding box of a surface is searched
NEAR_PLANE_M = 0.15


def plane_map(pose: Pose, R_world_cam: Float, position_m: Float) -> Float:
    """(n, 3, 3) maps of camera rays to (s w, t w, w) on a plane of this pose: s, t in metres on it, w = 1 / distance
    along the ray.
    """
    axes, _ = pose
    turned = axes.swapaxes(1, 2) @ R_world_cam
    x, y, z = np.moveaxis(_seen_from(pose, position_m), -1, 0)
    shear = np.zeros_like(turned)
    shear[:, 0, 0] = shear[:, 1, 1] = 1
    shear[:, 0, 2], shear[:, 1, 2], shear[:, 2, 2] = -x / z, -y / z, -1 / z
    return np.asarray(shear @ turned)


def _seen_from(pose: Pose, position_m: Float) -> Float:
    """Positions (n, 3) in the axes of a surface."""
    axes, origin_m = pose
    return np.asarray(((position_m - origin_m)[:, None] @ axes)[:, 0])


class _View:
    """Rays of one frame with the pose of each line; regions are (row, column) slices."""

    def __init__(self, spec: ClipSpec, track: CameraTrack, fixed_rays: Float32 | None, time_s: float) -> None:
        self.spec, self.time_s = spec, time_s
        self.lines_s = line_times(spec, time_s)
        self.R_world_cam = track.rotation_world_cam(self.lines_s).as_matrix()
        self.position_m = track.position_m(self.lines_s)
        self.rays = fixed_rays if fixed_rays is not None else self._shifted_rays()

    def _shifted_rays(self) -> Float32:
        shift = lens_shift_px(self.spec, self.lines_s)
        shift = shift[:, None] if self.spec.shutter.lines == "rows" else shift[None]
        return _rays(self.spec, centre_px(self.spec) + shift)

    def mapped(self, maps: Float, region: tuple[slice, slice]) -> tuple[Float32, Float32, Float32]:
        """The three coordinates of maps (lines, 3, 3) applied to the rays of a region."""
        x, y, z = (plane[region] for plane in self.rays)
        lines = maps.astype(np.float32)
        if len(lines) > 1:
            lines = lines[region[0], None] if self.spec.shutter.lines == "rows" else lines[None, region[1]]
        out = [lines[..., i, 0] * x + lines[..., i, 1] * y + lines[..., i, 2] * z for i in range(3)]
        return out[0], out[1], out[2]


def _rays(spec: ClipSpec, centre: Float) -> Float32:
    """Return the ray of every pixel, (3, height, width)."""
    y, x = np.mgrid[: spec.height, : spec.width].astype(float)
    return np.ascontiguousarray(np.moveaxis(rays(spec.lens, np.stack([x, y], axis=-1), centre), -1, 0), np.float32)


WHOLE = (slice(None), slice(None))


def _paint_backdrop(view: _View, backdrop: Backdrop) -> Float32:
    x, y, z = view.mapped(view.R_world_cam, WHOLE)
    texture = backdrop.texture
    u = np.arctan2(x, z) * np.float32(backdrop.texels_per_rad) + np.float32(texture.width / 2)
    v = np.arctan2(y, np.hypot(x, z)) * np.float32(backdrop.texels_per_rad) + np.float32(texture.height / 2)
    # a panorama does not go on beyond its top and bottom
    v = np.clip(v, 0, texture.height - 1) if texture.width != texture.height else v
    level = np.full_like(u, np.log2(backdrop.texels_per_rad / view.spec.lens.f_px))
    return texture.sample(u, v, level)[..., :3]


def _region(view: _View, surface: Surface, maps: Float) -> tuple[slice, slice] | None:
    """Return the bounding box of a surface, from a coarse grid and enlarged by a cell; None if it is not visible."""
    coarse = (slice(None, None, SEARCH_CELL_PX), slice(None, None, SEARCH_CELL_PX))
    s, t, w = view.mapped(maps, coarse)
    distance = 1 / np.maximum(w, 1e-6)
    reach = 2 * SEARCH_CELL_PX * distance / view.spec.lens.f_px
    inside = (w > 0) & (distance > NEAR_PLANE_M)
    inside &= (np.abs(s * distance) < surface.half_m[0] + reach) & (np.abs(t * distance) < surface.half_m[1] + reach)
    rows, columns = np.flatnonzero(inside.any(1)), np.flatnonzero(inside.any(0))
    if not len(rows):
        return None
    return tuple(slice(max(0, (i[0] - 1) * SEARCH_CELL_PX), (i[-1] + 2) * SEARCH_CELL_PX) for i in (rows, columns))  # type: ignore[return-value]


def _paint(view: _View, image: Float32, surface: Surface) -> None:
    """Paint one surface over the image, anti-aliased at its edge."""
    pose = surface.pose(view.lines_s)
    if not _seen_from(pose, view.position_m)[:, 2].all():  # the camera is in its plane
        return
    maps = plane_map(pose, view.R_world_cam, view.position_m)
    region = _region(view, surface, maps)
    if region is None:
        return
    s, t, w = view.mapped(maps, region)
    distance = np.reciprocal(np.maximum(w, np.float32(1e-6)))
    s, t = s * distance, t * distance
    pixel_m = distance / np.float32(view.spec.lens.f_px)
    cover = ((w > 0) & (distance > NEAR_PLANE_M)).astype(np.float32)
    for coordinate, half in ((s, surface.half_m[0]), (t, surface.half_m[1])):
        if np.isfinite(half):
            cover *= np.clip((np.float32(half) - np.abs(coordinate)) / pixel_m + np.float32(0.5), 0, 1)
    colour = _colour(view, surface, (s, t, distance), pose)
    alpha = covered = per_channel(cover, 3)
    if colour.shape[2] == 4:
        alpha = per_channel(cover * colour[..., 3] / np.float32(255), 3)
        colour = np.asarray(cv2.merge(cv2.split(colour)[:3]))
    under = image[region]
    colour *= covered
    colour -= alpha * under
    under += colour


def _colour(view: _View, surface: Surface, place: tuple[Float32, Float32, Float32], pose: Pose) -> Float32:
    s, t, distance = place
    texture = surface.texture_at(view.time_s)
    x_per_m, y_per_m = surface.texels_per_m
    height = abs(float(_seen_from(pose, view.position_m)[:, 2].mean()))
    # one pixel is distance / f across and, on a plane seen aslant, distance / height times longer: between the two,
    # nearer the longer
    slant = np.maximum(distance / np.float32(height), 1) ** np.float32(0.85)
    level = np.log2(
        np.maximum(np.float32(min(x_per_m, y_per_m) / view.spec.lens.f_px) * distance * slant, np.float32(1))
    )
    half = np.float32(0.5)
    u = s * np.float32(x_per_m) + np.float32(texture.width) * half - half
    v = t * np.float32(y_per_m) + np.float32(texture.height) * half - half
    return texture.sample(u, v, level)


def _world_at(worlds: list[tuple[float, World]], time_s: float) -> World:
    return next(world for start, world in reversed(worlds) if time_s >= start)


def _gain(spec: ClipSpec, time_s: float) -> float:
    if not spec.gain_keys:
        return 1.0
    times, gains = zip(*spec.gain_keys, strict=True)
    return float(np.interp(time_s, np.array(times), np.array(gains)))


def _exposures(spec: ClipSpec, time_s: float) -> Float:
    count = max(1, spec.shutter.blur_samples)
    return np.asarray(time_s + spec.shutter.exposure_s * ((np.arange(count) + 0.5) / count - 0.5))


def generate(spec: ClipSpec) -> Iterator[tuple[float, UInt8]]:
    """Yield (timestamp in s, RGB uint8 frame (height, width, 3)) in order. Deterministic for a specification."""
    track, worlds = camera_track(spec), shots(spec)
    fixed_rays = None if spec.ois or spec.lens.zoom != 1 else _rays(spec, centre_px(spec))
    indices, first, copies = np.unique(image_indices(spec), return_index=True, return_counts=True)
    stamps = iter(timestamps(spec).tolist())
    for index, time_s, count in zip(indices.tolist(), frame_times(spec)[first].tolist(), copies, strict=True):
        world = _world_at(worlds, time_s)
        exposures = _exposures(spec, time_s)
        of_frame = replace(spec, lens=lens_at(spec, time_s))
        pictures = (_render(_View(of_frame, track, fixed_rays, t), world) for t in exposures)
        light = sum(pictures) / np.float32(len(exposures))
        image = light * np.float32(_gain(spec, time_s))
        if spec.noise:
            rng = np.random.default_rng((spec.seed, 20, index))
            image += np.float32(spec.noise) * rng.standard_normal(image.shape, dtype=np.float32)
        for _ in range(count):
            yield next(stamps), np.asarray(np.clip(image + np.float32(0.5), 0, 255), np.uint8)


def render_frame(spec: ClipSpec, track: CameraTrack, time_s: float, shift_px: Float) -> UInt8:
    """Return one RGB frame of a clip's scene, for any camera track and any lens shift (height, 2) of its rows."""
    view = _View(spec, track, _rays(spec, centre_px(spec) + shift_px[:, None]), time_s)
    return np.asarray(np.clip(_render(view, _world_at(shots(spec), time_s)) + np.float32(0.5), 0, 255), np.uint8)


def _render(view: _View, world: World) -> Float32:
    covered = world.single_plane is not None
    shape = (view.spec.height, view.spec.width, 3)
    image = np.zeros(shape, np.float32) if covered else _paint_backdrop(view, world.backdrop)
    for surface in world.surfaces:
        _paint(view, image, surface)
    return image
