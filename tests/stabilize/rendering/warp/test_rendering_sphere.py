"""A rotated sphere, or a view of it, shows a known function of the direction at every sample."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize import kernels
from stabilize.core.warp_field import SphereField
from stabilize.rendering.warp.cpu_backend import CpuWarp
from stabilize.rendering.warp.sphere import ViewField
from stabilize.settings import RenderConfig
from stabilize.video.buffers import new_frame
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.kernels.fallbacks import built, with_and_without

NODES = np.zeros((2, 2, 2), np.float32)
SIZE = 256, 128
WAVE = np.array([5.0, 3.0, 4.0])  # rad of phase per unit; it is steep at both poles
ROTATIONS_DEG = [(0.4, 0, 0), (170, 1, -2), (30, 25, 10), (0, 90, 0), (90, 0, 90), (-40, 3, 179)]
CHROMA_OFFSETS = {"left": (0, 0.5), "center": (0.5, 0.5), "topleft": (0, 0)}  # luma px


def rotation(angles_deg):
    return Rotation.from_euler("YXZ", angles_deg, degrees=True).as_matrix()


def scene(layout, size, R, siting, half_extent=None):
    """Yield the planes, from 0 to 1, of a plane wave on the sphere."""
    for plane in layout.planes:
        sides = zip(size, (plane.width_shift, plane.height_shift), CHROMA_OFFSETS[siting], strict=True)
        u, v = np.meshgrid(
            *(2 * (np.arange(0, n, 1 + half) + half * offset + 0.5) / n - 1 for n, half, offset in sides)
        )
        if half_extent is None:
            rays = np.dstack([np.sin(np.pi * u), np.tan(np.pi / 2 * v), np.cos(np.pi * u)])
        else:
            rays = np.dstack([u * half_extent[0], v * half_extent[1], np.ones_like(u)])
        wave = 0.5 + 0.4 * np.sin(rays @ R.T @ WAVE / np.linalg.norm(rays, axis=2))
        yield wave if plane.channels == 1 else np.dstack([wave, 1 - wave])


def worst_error(angles_deg, name="yuv420p", *, interpolation="bicubic", siting="left", size=SIZE, half_extent=None):
    """Return the largest error of any sample, as the shift in samples that causes it where the wave is steepest."""
    layout, R = LAYOUTS[name], rotation(angles_deg)
    planes = (
        np.rint(plane * layout.max_value).astype(layout.dtype) for plane in scene(layout, SIZE, np.eye(3), siting)
    )
    source, out = Frame(0, layout, tuple(planes)), new_frame(layout, *size, 0)
    field = SphereField(NODES, R) if half_extent is None else ViewField(NODES, R, half_extent)
    CpuWarp(RenderConfig(interpolation=interpolation), siting)(source, field, out)
    assert not any((plane % (1 << layout.lsb_shift)).any() for plane in out.planes)
    slopes = (0.4 * np.linalg.norm(WAVE) * 2 * np.pi / plane.shape[1] for plane in source.planes)
    pairs = zip(out.planes, scene(layout, size, R, siting, half_extent), slopes, strict=True)
    return max(np.abs(plane / layout.max_value - expected).max() / slope for plane, expected, slope in pairs)


@pytest.mark.parametrize("use_kernels", [True, False])
@pytest.mark.parametrize("interpolation", ["bilinear", "bicubic", "lanczos"])
@pytest.mark.parametrize("angles_deg", ROTATIONS_DEG)
def test_seam_and_poles_are_as_exact_as_the_rest(angles_deg, interpolation, use_kernels, monkeypatch):
    monkeypatch.setattr(kernels, "USED", kernels.USED and use_kernels)
    assert worst_error(angles_deg, "yuv420p10le", interpolation=interpolation) < 0.12


@pytest.mark.parametrize("name", LAYOUTS)
def test_every_pixel_layout(name):
    assert worst_error((100, 70, 20), name) < 0.15


@pytest.mark.parametrize("siting", CHROMA_OFFSETS)
def test_chroma_keeps_its_siting_upside_down(siting):
    """A wrong siting would be off by half a chroma sample."""
    assert worst_error((180, 0, 180), siting=siting, half_extent=(1, 1)) < 0.15


@pytest.mark.parametrize("size", [(2, 2), (33, 17), (300, 300)])
@pytest.mark.parametrize("half_extent", [None, (0.1, 0.1), (5, 2)])
def test_any_size_and_a_view_of_the_pole(size, half_extent):
    assert worst_error((20, 88, 0), size=size, half_extent=half_extent) < 0.15


@built
@pytest.mark.slow
@pytest.mark.parametrize("angles_deg", ROTATIONS_DEG[1:5])
@pytest.mark.ci_cases("angles_deg1", "angles_deg3")
def test_the_kernel_is_within_a_tenth_of_a_pixel_at_4k(angles_deg):
    gray, levels_per_px = LAYOUTS["gray10le"], 100
    for position in np.indices((1920, 3840), np.int16):
        triangles = Frame(0, gray, ((levels_per_px * np.abs(position % 20 - 10)).astype(np.uint16),))

        def warped(source=triangles):
            out = new_frame(gray, *source.size, 0)
            CpuWarp(RenderConfig(interpolation="bilinear"), "left")(
                source, SphereField(NODES, rotation(angles_deg)), out
            )
            return out.planes[0].astype(np.int16)

        compiled, exact = with_and_without(warped)
        assert np.abs(compiled - exact).max() <= 0.1 * levels_per_px
