"""The affine maps between YCbCr samples and RGB from 0 to 1 (ITU-T H.273)."""

from dataclasses import replace

import numpy as np

from stabilize.core import Float
from stabilize.errors import UsageError
from stabilize.video.metadata.colour import FULL_RANGE, LIMITED_RANGE, MATRIX_CODES, UNSPECIFIED, Colour

# FFmpeg's name of a matrix -> the weights of red and blue in luma.
LUMA_WEIGHTS = {
    "bt709": (0.2126, 0.0722),
    "fcc": (0.30, 0.11),
    "bt470bg": (0.299, 0.114),
    "smpte170m": (0.299, 0.114),
    "smpte240m": (0.212, 0.087),
    "bt2020nc": (0.2627, 0.0593),
}
_MATRIX_BY_PRIMARIES = {"bt709": "bt709", "bt2020": "bt2020nc", "bt470bg": "bt470bg", "smpte170m": "smpte170m"}
HD_WIDTH_MIN_PX, SD_HEIGHT_MAX_PX = 1280, 576


def with_assumed_matrix(colour: Colour, size: tuple[int, int]) -> Colour:
    """Fill in a missing matrix from the primaries or, as players do, from the size. A missing range is limited."""
    is_hd = size[0] >= HD_WIDTH_MIN_PX or size[1] > SD_HEIGHT_MAX_PX
    assumed = _MATRIX_BY_PRIMARIES.get(colour.primaries_name, "bt709" if is_hd else "smpte170m")
    matrix = MATRIX_CODES[assumed] if colour.matrix == UNSPECIFIED else colour.matrix
    return replace(colour, matrix=matrix, range=colour.range or LIMITED_RANGE)


def ycbcr_from_rgb(matrix_name: str) -> Float:
    """Return the (3, 3) matrix from RGB to Y from 0 to 1, and Cb and Cr from -0.5 to 0.5."""
    red, blue = LUMA_WEIGHTS[matrix_name]
    luma = np.array([red, 1 - red - blue, blue])
    blue_difference = (np.array([0, 0, 1]) - luma) / (2 * (1 - blue))
    red_difference = (np.array([1, 0, 0]) - luma) / (2 * (1 - red))
    return np.array([luma, blue_difference, red_difference])


def samples_from_rgb(colour: Colour, bits: int) -> Float:
    """Return the (4, 4) matrix from (R, G, B, 1) to (Y, Cb, Cr, 1). Raises UsageError for a nonlinear encoding."""
    if colour.matrix_name not in LUMA_WEIGHTS:
        raise UsageError(
            f"the colours of a video with the matrix {colour.matrix_name} cannot be converted: "
            f"convert it to one of {', '.join(LUMA_WEIGHTS)} first"
        )
    level = 1 << bits - 8  # one 8-bit level, in samples
    is_full = colour.range == FULL_RANGE
    spans = np.full(3, (1 << bits) - 1) if is_full else level * np.array([219, 224, 224])
    matrix = np.eye(4)
    matrix[:3, :3] = spans[:, None] * ycbcr_from_rgb(colour.matrix_name)
    matrix[:3, 3] = level * np.array([0 if is_full else 16, 128, 128])
    return matrix
