"""The torch backend: warp native planes with `grid_sample`, on any PyTorch device."""

from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from stabilize.core import WarpField
from stabilize.errors import UsageError
from stabilize.nets.devices import device_lock, device_of, torch_for
from stabilize.rendering.warp.siting import chroma_siting, node_intervals, plane_nodes
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame, PixelLayout, Plane, PlaneLayout

KERNELS = ("bilinear", "bicubic")  # torch's bicubic is Keys' kernel with a = -0.75, like OpenCV's


class TorchWarp:
    """Warp native planes with `grid_sample`. See `backends.Warp`.

    Raises UsageError if PyTorch, the device or the interpolation kernel is unavailable.
    """

    def __init__(self, config: RenderConfig, siting: str) -> None:
        if config.interpolation not in KERNELS:
            raise UsageError(f"the torch backend has no {config.interpolation} kernel; choose {', '.join(KERNELS)}")
        self._torch = torch_for("the torch backend")
        self._device = device_of(config.device)
        self._tensor = partial(self._torch.tensor, device=self._device)
        self._kernel = config.interpolation
        self._siting = siting

    def __call__(self, source: Frame, field: WarpField, out: Frame) -> None:
        with device_lock(self._device), self._torch.inference_mode():
            for layout, plane, target in zip(source.layout.planes, source.planes, out.planes, strict=True):
                grid = self._sampling_grid(field, out.size, layout, plane)
                sampled = self._torch.nn.functional.grid_sample(
                    self._upload(plane), grid, mode=self._kernel, padding_mode="border", align_corners=False
                )
                _download(self._torch, sampled[0], target, source.layout)

    def _upload(self, plane: Plane) -> Any:
        """Copy a plane to the device as a float32 tensor (1, channels, rows, cols)."""
        samples = self._tensor(plane).float()
        return (samples.permute(2, 0, 1) if samples.ndim == 3 else samples[None])[None]

    def _sampling_grid(self, field: WarpField, out_size: tuple[int, int], layout: PlaneLayout, plane: Plane) -> Any:
        """Return the source coordinates (1, rows, cols, 2) of each sample of an output plane.

        They run from -1 to 1 between the outer edges of the source plane, and are interpolated bilinearly between the
        nodes, as in `cpu_backend.plane_map`.
        """
        shifts, siting = (layout.width_shift, layout.height_shift), chroma_siting(self._siting)
        in_samples = np.dstack([plane_nodes(field.source_px, shifts, siting, axis) for axis in (0, 1)])
        nodes = self._tensor(np.divide(2 * in_samples + 1, plane.shape[1::-1], dtype=np.float32) - 1)
        for axis in (1, 0):  # columns, then rows
            xy = 1 - axis
            intervals = node_intervals(field.source_px.shape[axis], out_size[xy], shifts[xy], siting[xy])
            before, fraction = map(self._tensor, intervals)
            first, second = nodes.index_select(axis, before), nodes.index_select(axis, before + 1)
            nodes = first + (fraction[:, None] if axis else fraction[:, None, None]) * (second - first)
        return nodes[None]


def cuda_warp(config: RenderConfig, siting: str) -> TorchWarp:
    """Open the torch backend on CUDA. Without CUDA it fails instead of running slowly on the CPU."""
    return TorchWarp(replace(config, device="cuda"), siting)


def _download(torch: Any, sampled: Any, target: Plane, layout: PixelLayout) -> None:
    """Copy samples (channels, rows, cols) into `target`, rounded and clamped to the layout's code values."""
    unit = 1 << layout.lsb_shift
    codes = (sampled / unit).round().clamp(0, layout.max_value // unit).to(torch.int32) * unit
    samples = codes.permute(1, 2, 0) if target.ndim == 3 else codes[0]
    narrow = samples.to(torch.uint8 if target.itemsize == 1 else torch.int16)  # the same bits, but less to transfer
    np.copyto(target, narrow.cpu().numpy(), casting="unsafe")
