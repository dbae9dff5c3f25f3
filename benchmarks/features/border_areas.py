"""Score the invented part of a border apart from the part that other frames fill, because PSNR alone rewards blur."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from .held_out import Bool, Truth, UInt8, gradient_energy, sum_of_squares

FILLED, INVENTED = 128, 0  # levels of `--mask`
AREA_MIN = 0.0005  # mean fraction of the output below which an area is too small to be scored
RING_MIN = 0.005  # fraction of a frame that its border must have to count as the worst


@dataclass(frozen=True, slots=True)
class BorderAreas:
    """Results for the luma of one clip; NaN where an area is too small."""

    most_invented_percent: float
    """The largest invented part of any frame."""
    worst_psnr_db: float
    """The lowest PSNR of any frame's border."""
    filled_gradient: float
    """Gradient energy of the filled areas over that of the ground truth."""
    invented_gradient: float
    """The same for invented areas."""
    filled_flicker: float
    """RMS change of filled areas between frames, along the optical flow of the ground truth, in gray levels."""
    invented_flicker: float
    """The same for invented areas."""


def judge_areas(outputs: Sequence[UInt8], masks: Sequence[UInt8], truth: Sequence[Truth]) -> BorderAreas:
    """Compare output frames with the ground truth, in the areas that their masks mark."""
    filled, invented = (
        [frame.ring & (mask == level) for mask, frame in zip(masks, truth, strict=True)] for level in (FILLED, INVENTED)
    )
    errors = [
        sum_of_squares(out, frame.luma, frame.ring) / frame.ring.sum()
        for out, frame in zip(outputs, truth, strict=True)
        if frame.ring.mean() >= RING_MIN
    ]
    lumas = [frame.luma for frame in truth]
    previous = _previous_along_flow(outputs, masks, lumas)

    def gradient(areas: list[Bool]) -> float:
        return float(gradient_energy(outputs, areas) / gradient_energy(lumas, areas)) if _is_large(areas) else math.nan

    def flicker(areas: list[Bool], level: int) -> float:
        lasting = [area & (mask == level) for area, (_, mask) in zip(areas[1:], previous, strict=True)]
        total = sum(map(sum_of_squares, outputs[1:], (luma for luma, _ in previous), lasting, strict=True))
        return math.sqrt(total / sum(area.sum() for area in lasting)) if _is_large(lasting) else math.nan

    return BorderAreas(
        most_invented_percent=100 * max(float((mask == INVENTED).mean()) for mask in masks),
        worst_psnr_db=10 * math.log10(255**2 / max(errors, default=math.nan)),
        filled_gradient=gradient(filled),
        invented_gradient=gradient(invented),
        filled_flicker=flicker(filled, FILLED),
        invented_flicker=flicker(invented, INVENTED),
    )


def _is_large(areas: Sequence[Bool]) -> bool:
    return bool(np.mean([area.mean() for area in areas]) >= AREA_MIN)


def _previous_along_flow(
    outputs: Sequence[UInt8], masks: Sequence[UInt8], lumas: Sequence[UInt8]
) -> list[tuple[UInt8, UInt8]]:
    """For each frame but the first, return the previous output and its mask, warped by the flow of the true `lumas`."""
    dis, (y, x) = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST), np.indices(lumas[0].shape, np.float32)
    warped = []
    for output, mask, earlier, later in zip(outputs, masks, lumas, lumas[1:], strict=False):
        flow = dis.calc(later, earlier, None)  # type: ignore[call-overload]
        place = x + flow[..., 0], y + flow[..., 1]
        moved = cv2.remap(output, *place, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
        moved_mask = cv2.remap(mask, *place, cv2.INTER_NEAREST, borderValue=255)
        warped.append((np.asarray(moved, np.uint8), np.asarray(moved_mask, np.uint8)))
    return warped
