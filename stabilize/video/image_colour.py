"""Translate between the colour descriptions of images, ICC profiles, and those of video, the code points of H.273.

Players ignore a profile in a video, so images that have one are converted to sRGB. JPEG and TIFF have no place for
code points, so they get an equivalent profile.
"""

import io
from collections.abc import Callable
from contextlib import suppress
from functools import cache, lru_cache, partial
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.files.exif import EXIF_DIRECTORY, INTEROP_DIRECTORY
from stabilize.files.image_headers import StoredMetadata
from stabilize.video.metadata import icc
from stabilize.video.metadata.colour import PRIMARIES_CODES, TRANSFER_CODES, UNSPECIFIED, Colour

type Conversion = Callable[[NDArray[Any]], NDArray[Any]]
"""Converts 8-bit or 16-bit pixels, grey (h, w) or in OpenCV's channel order."""

SRGB = PRIMARIES_CODES["bt709"], TRANSFER_CODES["iec61966-2-1"]
_D65, _P3 = (0.3127, 0.3290), ((0.680, 0.320), (0.265, 0.690), (0.150, 0.060))
_CHROMATICITIES = {
    "bt709": ((0.640, 0.330), (0.300, 0.600), (0.150, 0.060), _D65),
    "bt470m": ((0.67, 0.33), (0.21, 0.71), (0.14, 0.08), (0.310, 0.316)),
    "film": ((0.681, 0.319), (0.243, 0.692), (0.145, 0.049), (0.310, 0.316)),
    "bt2020": ((0.708, 0.292), (0.170, 0.797), (0.131, 0.046), _D65),
    "smpte431": (*_P3, (0.314, 0.351)),
    "smpte432": (*_P3, _D65),
}
_ADOBE_RGB, _ADOBE_GAMMA = ((0.64, 0.33), (0.21, 0.71), (0.15, 0.06), _D65), 563 / 256
_COLOUR_SPACE, _INTEROP_INDEX, _UNCALIBRATED = 0xA001, 1, 0xFFFF  # two Exif tags, and a value of the first
# Video with these tags is shown like an image without any, which viewers take for sRGB.
_ORDINARY_PRIMARIES = {"unknown", "bt709", "bt470bg", "smpte170m", "smpte240m", "ebu3213"}
_ORDINARY_TRANSFERS = {
    *("unknown", "bt709", "bt470m", "bt470bg", "smpte170m", "smpte240m"),
    *("iec61966-2-1", "iec61966-2-4", "bt1361e", "bt2020-10", "bt2020-12"),
}
_CURVE_POINTS = 1024
_DEEP_LEVELS = 1 << 16
_STRIP_PIXELS = 1 << 18  # that are converted at once, in floating point
_HDR_WHITE_NITS, _HLG_WHITE_LIGHT = 203, 0.265  # of diffuse white (ITU-R BT.2408); the second in scene light
_KNEE = 0.6  # the light, relative to diffuse white, above which HDR is compressed for an ordinary display


def stated_profile(stored: StoredMetadata) -> bytes:
    """Return the ICC profile by which a viewer shows an image; empty if there is none.

    Cameras mark Adobe RGB only in the Exif data. PNG's code points take precedence over a profile.
    """
    if any(kind == b"cICP" for kind, _ in stored.png_chunks):
        return b""
    space = stored.directories.get(EXIF_DIRECTORY, {}).get(_COLOUR_SPACE)
    index = stored.directories.get(INTEROP_DIRECTORY, {}).get(_INTEROP_INDEX)
    is_adobe = space and space.number == _UNCALIBRATED and index and index.data.startswith(b"R03")
    return stored.icc_profile or (_adobe_rgb_profile() if is_adobe else b"")


@cache
def _adobe_rgb_profile() -> bytes:
    return icc.write_profile("Adobe RGB", _ADOBE_RGB, np.linspace(0, 1, _CURVE_POINTS) ** _ADOBE_GAMMA)


@lru_cache(maxsize=4)
def srgb_conversion(profile: bytes) -> Conversion | None:
    """Return the conversion of pixels with this profile to sRGB; None if the profile cannot be used.

    Colours outside of sRGB are clipped. Little CMS, through Pillow, converts only 8 bits, so it is left with the rare
    profiles that have no matrix.
    """
    if matrix_profile := icc.read_matrix_profile(profile, _DEEP_LEVELS):
        return partial(_convert_by_matrix, matrix_profile)
    from PIL import ImageCms

    with suppress(ImageCms.PyCMSError, OSError):
        transform = ImageCms.buildTransform(io.BytesIO(profile), ImageCms.createProfile("sRGB"), "RGB", "RGB")
        return partial(_convert_by_tables, transform)
    return None


@lru_cache(maxsize=4)
def is_srgb(profile: bytes) -> bool:
    """Return whether a profile is one of the many for sRGB: its conversion changes no colour noticeably."""
    convert, steps = srgb_conversion(profile), np.arange(0, 256, 51, dtype=np.uint8)
    colours = np.stack(np.meshgrid(steps, steps, steps), axis=-1).reshape(1, -1, 3)
    if convert is None:
        return False
    linear_change = _srgb_to_linear(convert(colours) / 255) - _srgb_to_linear(colours / 255)
    return bool(np.abs(linear_change).max() < 0.01)


def _convert_by_matrix(profile: icc.MatrixProfile, pixels: NDArray[Any]) -> NDArray[Any]:
    white = np.iinfo(pixels.dtype).max
    curves = profile.curves[::-1, :: (_DEEP_LEVELS - 1) // white].astype(np.float32)  # blue first, at each level
    encoded = _srgb_levels(pixels.dtype.name)
    result = pixels.reshape(*pixels.shape[:2], -1).copy()
    channels = min(result.shape[2], 3)  # without alpha
    for strip in np.array_split(result[..., :channels], min(result[..., 0].size // _STRIP_PIXELS + 1, len(result))):
        linear = np.stack([curves[index % len(curves)][strip[..., index]] for index in range(channels)], axis=-1)
        if profile.xyz_from_rgb is not None and channels == 3:
            srgb_from_rgb = np.linalg.solve(icc.xyz_from_rgb(_CHROMATICITIES["bt709"]), profile.xyz_from_rgb)
            linear = cv2.transform(linear, srgb_from_rgb[::-1, ::-1].copy())
        strip[:] = encoded[np.rint(linear.clip(0, 1) * (_DEEP_LEVELS - 1)).astype(np.uint16)]
    return result.reshape(pixels.shape)


@cache
def _srgb_levels(dtype: str) -> NDArray[Any]:
    """Return the sRGB value for each 16-bit level of linear light."""
    values = np.linspace(0, 1, _DEEP_LEVELS)
    return np.asarray(np.rint(np.interp(values, _srgb_to_linear(values), values) * np.iinfo(dtype).max), dtype)


def _convert_by_tables(transform: Any, pixels: NDArray[Any]) -> NDArray[Any]:
    from PIL import Image

    if pixels.ndim == 2 or pixels.shape[2] < 3:
        return pixels
    step = np.iinfo(pixels.dtype).max // 255
    rgb = Image.fromarray(np.ascontiguousarray(pixels[..., 2::-1] // step, np.uint8))
    result = pixels.copy()
    result[..., 2::-1] = np.asarray(transform.apply(rgb), pixels.dtype) * step
    return result


def image_code_points(colour: Colour) -> tuple[int, int] | None:
    """Return the primaries and the transfer function that an image of this video must state; None if it need not."""
    if colour.primaries_name in _ORDINARY_PRIMARIES and colour.transfer_name in _ORDINARY_TRANSFERS:
        return None
    primaries = SRGB[0] if colour.primaries == UNSPECIFIED else colour.primaries
    return primaries, SRGB[1] if colour.transfer == UNSPECIFIED else colour.transfer


@lru_cache(maxsize=4)
def profile_for(code_points: tuple[int, int]) -> bytes:
    """Return an RGB profile that states these code points; empty for those that it cannot describe.

    Its curve shows HDR on an ordinary display, for viewers that do not read the code points.
    """
    colour, values = Colour(*code_points), np.linspace(0, 1, _CURVE_POINTS)
    primaries = "bt709" if colour.primaries_name in _ORDINARY_PRIMARIES else colour.primaries_name
    transfer = "iec61966-2-1" if colour.transfer_name in _ORDINARY_TRANSFERS else colour.transfer_name
    if primaries not in _CHROMATICITIES or transfer not in _CURVES:
        return b""
    name = f"{colour.primaries_name} primaries, {colour.transfer_name} transfer"
    return icc.write_profile(name, _CHROMATICITIES[primaries], _CURVES[transfer](values), code_points)


def _srgb_to_linear(values: Float) -> Float:
    """IEC 61966-2-1."""
    return np.asarray(np.where(values <= 0.04045, values / 12.92, ((values + 0.055) / 1.055) ** 2.4))


def _pq_to_linear(values: Float) -> Float:
    """ITU-R BT.2100, table 4."""
    m1, m2, c1, c2, c3 = 2610 / 16384, 2523 / 32, 3424 / 4096, 2413 / 128, 2392 / 128
    root = values ** (1 / m2)
    nits = 10_000 * (np.maximum(root - c1, 0) / (c2 - c3 * root)) ** (1 / m1)
    return _compress_highlights(nits / _HDR_WHITE_NITS)


def _hlg_to_linear(values: Float) -> Float:
    """ITU-R BT.2100, table 5."""
    a, b, c = 0.17883277, 0.28466892, 0.55991073
    scene_light = np.where(values <= 0.5, values**2 / 3, (np.exp((values - c) / a) + b) / 12)
    return _compress_highlights(scene_light / _HLG_WHITE_LIGHT)


def _compress_highlights(light: Float) -> Float:
    excess = np.maximum(light - _KNEE, 0)
    return np.asarray(np.minimum(light, _KNEE) + (1 - _KNEE) * excess / (excess + 1 - _KNEE))


_CURVES: dict[str, Callable[[Float], Float]] = {
    "iec61966-2-1": _srgb_to_linear,
    "linear": lambda values: values,
    "smpte428": lambda values: values**2.6,
    "smpte2084": _pq_to_linear,
    "arib-std-b67": _hlg_to_linear,
}
