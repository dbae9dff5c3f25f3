"""The part of the frame that the rectangles and mask images of `--ignore` and `--track-region` exclude."""

from pathlib import Path

import cv2
import numpy as np

from stabilize.core import Float, Float32, FrameGeometry
from stabilize.errors import UsageError
from stabilize.geometry.coherence import BLOCK_PX, block_grid
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.view import Mask
from stabilize.notes.messages import Message, Option
from stabilize.notes.rectangles import Rectangle
from stabilize.settings import MotionConfig
from stabilize.settings.regions import is_mask, parse_regions, split_regions
from stabilize.video.decode.mask_frames import is_single_image
from stabilize.video.decode.mask_image import read_mask_image

VISIBLE_MIN = 0.02  # fraction of the frame that must be left to track
EXCLUDED_MIN = 0.5  # from which a soft mask excludes a block, in the steps that do not weigh their tracks by it
ASPECT_TOLERANCE = 0.02  # of a mask: it may have been scaled


def excluded_blocks(
    geometry: FrameGeometry, size: tuple[int, int], config: MotionConfig, parameters: MotionParameters = PARAMETERS
) -> Mask | None:
    """Return the blocks (rows, cols) that are excluded in all frames, if those are analysed at `size` (width, height).

    The result is None without such regions. Masks that change from frame to frame are left to `moving_regions`.

    Raises UsageError for a region that does not fit the frame or leaves nothing, InputError for an unreadable image.
    """
    if config.ignore is None and config.track_region is None:
        return None
    canvas = RegionCanvas(geometry, size, parameters)
    ignored, tracked = canvas.draw(config.ignore, Option("--ignore")), None
    if config.track_region is not None:
        tracked = canvas.draw(config.track_region, Option("--track-region"))
    blocks = canvas.excluded(ignored, None if moving_masks(config.track_region) else tracked) > 0
    if blocks.mean() > 1 - VISIBLE_MIN:
        problem = f"less than {100 * VISIBLE_MIN:g} % of the frame is left to track"
        if config.ignore is None:
            raise UsageError(Message(f"{problem}: give a larger ", Option("--track-region")))
        raise UsageError(f"{problem}: ignore less (white in a mask is ignored)")
    return blocks


def moving_masks(text: str | None) -> list[Path]:
    """Return the videos and image sequences among the regions of a setting."""
    return [Path(part) for part in split_regions(text) if is_mask(part) and not is_single_image(Path(part))]


class RegionCanvas:
    """The displayed frame at the scale of the analysis, whose frames have the `analysis_size` (width, height)."""

    def __init__(self, geometry: FrameGeometry, analysis_size: tuple[int, int], parameters: MotionParameters) -> None:
        self._geometry, self._shown = geometry, geometry.displayed_size
        self._scale = max(analysis_size) / (2 * geometry.half_long_px)
        width, height = (max(round(side * self._scale), 1) for side in self._shown)
        self.size = width, height
        """(width, height) of the canvas."""
        self._margin = np.ones((2 * parameters.overlays.excluded_margin_px + 1,) * 2, np.uint8)
        centres = (_block_centres(geometry, analysis_size) + 0.5) * self._scale
        self._block_centres = centres.astype(np.intp).clip(0, np.array(self.size) - 1)

    def draw(self, text: str | None, option: Option) -> Float32:
        """Return an image (h, w) that is 1 inside the rectangles and single mask images of a setting, else 0."""
        canvas, shown, scale = np.zeros(self.size[::-1], np.float32), self._shown, self._scale
        for region in parse_regions(text, option):
            if isinstance(region, Rectangle):
                left, top, width, height = region.in_pixels(shown)
                if left >= shown[0] or top >= shown[1]:
                    frame = f"{shown[0]:.0f}x{shown[1]:.0f}"
                    raise UsageError(Message(option, f" {region} lies outside the frame, which is {frame}"))
                right, bottom = np.ceil(np.array([left + width, top + height]) * scale).astype(int)
                canvas[int(top * scale) : bottom, int(left * scale) : right] = 1
            elif is_single_image(region):
                canvas[self._read_image(region, option)] = 1
        return canvas

    def excluded(self, ignored: Float32 | None, tracked: Float32 | None) -> Float32:
        """Return how far each block (rows, cols) is excluded, from how far each pixel (h, w) of the canvas is selected.

        None stands for an option that is not given. A margin is added, because a tracking window has an extent.
        """
        excluded = np.zeros(self.size[::-1], np.float32) if ignored is None else ignored
        if tracked is not None:
            excluded = np.maximum(excluded, 1 - tracked)
        grown = cv2.dilate(excluded, self._margin)
        return np.asarray(grown[self._block_centres[..., 1], self._block_centres[..., 0]], np.float32)

    def check_aspect_ratio(self, size: tuple[float, float], option: Option, file: Path) -> None:
        """Raise UsageError unless a mask of this (width, height) has the shape of the frame, or of its pixel grid."""
        whole, shown = self._geometry.whole, self._shown
        pixel_grid = (whole.height, whole.width) if whole.lies_on_its_side else (whole.width, whole.height)
        error = min(abs(size[0] / size[1] * height / width - 1) for width, height in (shown, pixel_grid))
        if error > ASPECT_TOLERANCE:
            raise UsageError(
                Message(
                    option,
                    f" {file}: the mask is {size[0]:.0f}x{size[1]:.0f} and the frame {shown[0]:.0f}x{shown[1]:.0f}; "
                    "draw it on a frame of this video, in its display orientation",
                )
            )

    def _read_image(self, file: Path, option: Option) -> Mask:
        selected = read_mask_image(file)
        self.check_aspect_ratio((selected.shape[1], selected.shape[0]), option, file)
        if not selected.any():
            raise UsageError(Message(option, f" {file}: the mask selects nothing; paint the region white"))
        return np.asarray(cv2.resize(selected.astype(np.uint8) * 255, self.size, interpolation=cv2.INTER_AREA) > 0)


def _block_centres(geometry: FrameGeometry, size: tuple[int, int]) -> Float:
    """(rows, cols, 2) in pixels of the displayed frame."""
    centres_px = (np.moveaxis(np.indices(block_grid(size[::-1]))[::-1], 0, -1) + 0.5) * BLOCK_PX
    return displayed_px(geometry, centres_px / size)


def displayed_px(geometry: FrameGeometry, fractions: Float) -> Float:
    """Points (..., 2), as fractions of the analysed frame's width and height, in pixels of the displayed frame."""
    points_unit = (2 * fractions - 1) * geometry.half_extent
    origin, *axes = geometry.displayed_to_unit(np.array([[0.0, 0], [1, 0], [0, 1]]))
    return np.asarray((points_unit - origin) @ np.linalg.inv(np.array(axes) - origin))
