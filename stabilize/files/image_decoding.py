"""Decode one untrusted image, within the size limits of a video frame."""

import io
import warnings
from contextlib import suppress
from pathlib import Path
from typing import Any

import av

from stabilize.files.errors import ReadError
from stabilize.files.videos import MAX_PIXELS, check_size

FORMAT_NAMES = "PNG, JPEG, TIFF, DPX, JPEG 2000, BMP, PGM, PPM or WebP"
# The first bytes of a file, by FFmpeg's decoder. Probing with a demuxer takes as long as decoding a PNG.
SIGNATURES = {
    "png": (b"\x89PNG",),
    "mjpeg": (b"\xff\xd8",),
    "tiff": (b"II*\0", b"MM\0*"),
    "dpx": (b"SDPX", b"XPDS"),
    "jpeg2000": (b"\0\0\0\x0cjP", b"\xff\x4f\xff\x51"),
    "bmp": (b"BM",),
    "pgm": (b"P2", b"P5"),
    "ppm": (b"P3", b"P6"),
    "webp": (b"RIFF",),
}
DEMUXERS = "png_pipe,jpeg_pipe,tiff_pipe,dpx_pipe,j2k_pipe,bmp_pipe,pgm_pipe,ppm_pipe,webp_pipe"
DECODE_OPTIONS = {"format_whitelist": DEMUXERS, "max_pixels": str(MAX_PIXELS)}
PICTURE_BYTES_MAX = 1 << 30


class UndecodableImageError(ReadError):
    """An image is damaged, or of a kind that FFmpeg does not decode."""

    @classmethod
    def of(cls, file: Path) -> UndecodableImageError:
        """Return the error that names a file."""
        return cls(
            f"{file}: cannot be read as an image; it is damaged, or not {FORMAT_NAMES} with 8 or 16 bits per sample"
        )


def image_codec(data: bytes) -> str:
    """Return the name of FFmpeg's decoder for the content of an image file; empty for an unknown format."""
    return next((codec for codec, starts in SIGNATURES.items() if data.startswith(starts)), "")


def decode_image(data: bytes, file: Path, *, conceal_damage: bool = True) -> Any:
    """Return the PyAV frame of `data`, the content of `file`. With `conceal_damage`, a JPEG may lack some blocks.

    Raises ReadError for an image that is too large, and UndecodableImageError.
    """
    codec = image_codec(data)
    try:
        decoder: Any = av.CodecContext.create(codec, "r")
        is_strict = codec == "mjpeg" and not conceal_damage  # a strict TIFF decoder refuses unknown tags
        decoder.options = {"max_pixels": str(MAX_PIXELS), "err_detect": "explode" if is_strict else "0"}
        decoder.thread_type = "SLICE"
        packet = av.Packet(len(data))  # with the padding that decoders need
        packet.update(data)
        frame = (decoder.decode(packet) or decoder.decode(None))[0]
    except (av.FFmpegError, ValueError, IndexError) as error:
        if isinstance(error, MemoryError):
            raise
        _check_stated_size(data, file)
        raise UndecodableImageError.of(file) from error
    check_size(frame.width, frame.height, file)
    return frame


def decode_checked(data: bytes, file: Path) -> tuple[Any, bool]:
    """Return the frame of `decode_image`, and whether it is intact, so that no damage had to be concealed."""
    with suppress(UndecodableImageError):
        return decode_image(data, file, conceal_damage=False), True
    return decode_image(data, file), False


def _check_stated_size(data: bytes, file: Path) -> None:
    """Raise ReadError if the header states a size above the limit, which FFmpeg reports like any invalid data."""
    from PIL import Image

    with suppress(KeyError, OSError, SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        kind = Image.registered_extensions()[file.suffix.lower()]
        read_header, _ = Image.OPEN[kind]  # `Image.open` has a limit of its own, and does not tell the size
        check_size(*read_header(io.BytesIO(data), "").size, file)
