"""Write HDR10 metadata into key frames. Hardware encoders take it only from side data, which PyAV cannot set."""

import struct

from stabilize.video.metadata.sei import TRAILING_BITS, add_sei
from stabilize.video.metadata.side_data import Hdr

_SEI_DISPLAY, _SEI_LIGHT = 137, 144  # H.264 and H.265, annex D
_OBU_METADATA, _OBU_FRAMES = 5, (3, 6)  # AV1, section 6.2.2: a frame starts with either of these
_OBU_HAS_SIZE, _OBU_HAS_EXTENSION = 2, 4
_METADATA_LIGHT, _METADATA_DISPLAY = 1, 2
_DISPLAY_FIELDS = "HHHHHHHHII"  # four chromaticities, maximum and minimum luminance


def add_hdr10(key_frame: bytes, codec: str, hdr: Hdr) -> bytes:
    """Return an H.264 or HEVC (Annex B) or AV1 key frame with the metadata; one of another codec is unchanged."""
    if codec != "av1":
        return add_sei(key_frame, codec, _sei_payloads(hdr))
    at = _first_frame_obu(key_frame)
    return key_frame if at is None else key_frame[:at] + _metadata_obus(hdr) + key_frame[at:]


def _sei_payloads(hdr: Hdr) -> dict[int, bytes]:
    payloads = {}
    if len(hdr.primaries) == 4 and hdr.luminance:
        red, green, blue, white = hdr.primaries
        payloads[_SEI_DISPLAY] = _pack(_DISPLAY_FIELDS, *green, *blue, *red, *white, *hdr.luminance)
    if hdr.light_level:
        payloads[_SEI_LIGHT] = _pack("HH", *hdr.light_level)
    return payloads


def _metadata_obus(hdr: Hdr) -> bytes:
    payloads = {}
    if len(hdr.primaries) == 4 and hdr.luminance:  # in 0.16, 24.8 and 18.14 fixed point
        xy = (round(value / 50000 * 2**16) for point in hdr.primaries for value in point)
        top, bottom = (value / 10000 for value in hdr.luminance)
        payloads[_METADATA_DISPLAY] = _pack(_DISPLAY_FIELDS, *xy, round(top * 2**8), round(bottom * 2**14))
    if hdr.light_level:
        payloads[_METADATA_LIGHT] = _pack("HH", *hdr.light_level)
    header = _OBU_METADATA << 3 | _OBU_HAS_SIZE
    return b"".join(bytes([header, len(data) + 2, kind]) + data + TRAILING_BITS for kind, data in payloads.items())


def _pack(kinds: str, *values: int) -> bytes:
    """Pack big-endian integers, limited to their range: a container can state larger ones than a bitstream."""
    limits = (256 ** struct.calcsize(">" + kind) - 1 for kind in kinds)
    return struct.pack(">" + kinds, *(min(max(value, 0), limit) for value, limit in zip(values, limits, strict=True)))


def _first_frame_obu(data: bytes) -> int | None:
    """Return the offset of the first frame in a temporal unit; None if it has none."""
    at = 0
    while at < len(data):
        if data[at] >> 3 in _OBU_FRAMES:
            return at
        if not data[at] & _OBU_HAS_SIZE:
            break
        at += 2 if data[at] & _OBU_HAS_EXTENSION else 1
        size = 0
        for shift, byte in enumerate(data[at : at + 8]):  # LEB128
            size, at = size | (byte & 0x7F) << 7 * shift, at + 1
            if byte < 0x80:
                break
        at += size
    return None
