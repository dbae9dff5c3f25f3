"""Apply a LUT and FFmpeg filters to the RGB or greyscale images of `live`."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import groupby

import cv2
import numpy as np

from stabilize.core import UInt8
from stabilize.rendering.filters.stage import FilterStage
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo
from stabilize.video.rgb_planes import COLOUR, PIX_FMT, planes_to_rgb, rgb_to_planes


def as_yuv(info: MediaInfo) -> MediaInfo:
    """Describe a video of images as the filters get it, for the plan and for `filter_images`."""
    return replace(info, video=replace(info.video, layout=LAYOUTS[PIX_FMT], colour=COLOUR))


def filter_images(frames: Iterable[Frame], info: MediaInfo, config: RenderConfig) -> Iterator[UInt8]:
    """Yield the filtered image of frames whose only plane is an image. A new size starts the filters again."""
    for (height, width, *channels), alike in groupby(frames, lambda frame: frame.planes[0].shape):
        filters = FilterStage(info, (width, height), config)
        for frame in filters.apply(map(_to_yuv, alike)):
            rgb = planes_to_rgb(filters.convert(frame, info.video.layout, COLOUR).planes)
            image = rgb if channels == [3] else cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY)
            yield np.asarray(cv2.convertScaleAbs(image, alpha=255), np.uint8)


def _to_yuv(frame: Frame) -> Frame:
    image = frame.planes[0]
    rgb = image if image.shape[2:] == (3,) else cv2.cvtColor(image, cv2.COLOR_GRAY2RGB)
    return Frame(frame.pts, LAYOUTS[PIX_FMT], tuple(rgb_to_planes(np.divide(rgb, 255, dtype=np.float32))))
