"""Resample an equirectangular plane along a rotation, into another one or into a flat view."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.core.warp_field import SphereField
from stabilize.geometry.sphere import FULL_ANGLES_RAD
from stabilize.rendering.warp.sampling import BAND_SAMPLES, Band, Sampler
from stabilize.rendering.warp.siting import chroma_siting, first_sample
from stabilize.video.frame import Plane, PlaneLayout

PADDING_SAMPLES = 6  # how far the widest sampler, lanczos, reads beyond an edge


@dataclass(frozen=True, slots=True)
class ViewField(SphereField):
    """The backward map from a flat view, which looks along z, to an equirectangular frame."""

    half_extent: tuple[float, float]
    """Half the view's width and height in focal lengths: the tangents of half its fields of view."""


class SphereMap(NamedTuple):
    """Where each sample of an output plane lies in the source plane.

    In both projections, the ray of a sample in the source's axes is `of_rows[3, row] * of_columns[:, column] +
    of_rows[:3, row]`. Its longitude and latitude give the position.
    """

    of_columns: Float32
    """(3, width) the part of the rays that varies along a row."""
    of_rows: Float32
    """(4, height) the part that is constant in a row, and the factor of the other part."""
    samples_per_rad: tuple[float, float]
    """The source's resolution along x and y."""
    centre: tuple[float, float]
    """The position of longitude and latitude 0 in the source, in samples."""


def sphere_map(
    field: SphereField, source_size: tuple[int, int], out_size: tuple[int, int], plane: PlaneLayout, siting: str
) -> SphereMap:
    """Return the map of one plane between frames of these (width, height) in luma pixels."""
    shifts = plane.width_shift, plane.height_shift
    step_px = 1 << np.array(shifts)
    first_px = np.array(list(map(first_sample, shifts, chroma_siting(siting), strict=True)))
    from_edge_px = first_px + 0.5
    across, down = (
        (np.arange(0, length, step) + first) / length - 0.5
        for length, step, first in zip(out_size, step_px, from_edge_px, strict=True)
    )
    x, y, z, radius = _output_rays(field, across, down)
    x_axis, y_axis, z_axis = field.R_source_output.T
    of_columns = np.outer(x_axis, x) + np.outer(z_axis, z)
    of_rows = np.vstack([np.outer(y_axis, y), radius])
    samples_per_rad = source_size / step_px / FULL_ANGLES_RAD
    centre = (np.divide(source_size, 2) - from_edge_px) / step_px
    return SphereMap(
        of_columns.astype(np.float32),
        of_rows.astype(np.float32),
        tuple(samples_per_rad.tolist()),
        tuple(centre.tolist()),
    )


def _output_rays(field: SphereField, across: Float, down: Float) -> tuple[Float, Float, Float, Float]:
    """Return x, y, z and r of the rays (r x, y, r z) at columns and rows that run from -0.5 to 0.5."""
    if isinstance(field, ViewField):
        half_width, half_height = field.half_extent
        return 2 * half_width * across, 2 * half_height * down, np.ones_like(across), np.ones_like(down)
    longitude, latitude = across * FULL_ANGLES_RAD[0], down * FULL_ANGLES_RAD[1]
    return np.sin(longitude), np.sin(latitude), np.cos(longitude), np.cos(latitude)


def sample_sphere(source: Plane, where: SphereMap, out: Plane, sample: Sampler) -> None:
    """Fill an output plane with one of OpenCV's samplers."""
    sample(_pad_sphere(source), _bands(where), out)


def _pad_sphere(plane: Plane) -> Plane:
    """Continue a plane across its seam, and across each pole to the opposite longitude."""
    pad, (rows, cols) = PADDING_SAMPLES, plane.shape[:2]
    padded = cv2.copyMakeBorder(plane, pad, pad, pad, pad, cv2.BORDER_WRAP)
    opposite = (np.arange(-pad, cols + pad) + cols // 2) % cols
    from_pole = np.minimum(np.arange(pad), rows - 1)
    padded[:pad] = plane[from_pole[::-1]][:, opposite]
    padded[-pad:] = plane[rows - 1 - from_pole][:, opposite]
    return padded


def _bands(where: SphereMap) -> Iterator[Band]:
    """Yield the exact position of each output sample in the padded source."""
    count = max(1, BAND_SAMPLES // where.of_columns.shape[1])
    scale_x, scale_y = where.samples_per_rad
    centre_x, centre_y = (position + PADDING_SAMPLES for position in where.centre)
    for start in range(0, where.of_rows.shape[1], count):
        rows = slice(start, start + count)
        rays = where.of_rows[3, rows, None] * where.of_columns[:, None]
        rays += where.of_rows[:3, rows, None]
        x, y, z = rays
        longitude, latitude = np.arctan2(x, z), np.arctan2(y, np.sqrt(x * x + z * z))
        yield Band(rows, longitude * scale_x + centre_x, latitude * scale_y + centre_y)
