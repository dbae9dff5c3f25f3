"""Add SEI messages to encoded H.264 and HEVC frames. Encoders take them from side data, which PyAV cannot set."""

import re

# Codec -> the start of a slice in Annex B, and the header of a (prefix) SEI NAL unit.
_NAL_UNITS = {
    "h264": (re.compile(b"\0?\0\0\1[\x01\x21\x41\x61\x25\x45\x65]"), b"\x06"),
    "hevc": (re.compile(b"\0?\0\0\1[\x00-\x3f]"), b"\x4e\x01"),
}
SEI_CODECS = frozenset(_NAL_UNITS)
TRAILING_BITS = b"\x80"


def add_sei(frame: bytes, codec: str, payloads: dict[int, bytes]) -> bytes:
    """Return a frame in Annex B with payloads, by type and each under 255 bytes. Another codec's is unchanged."""
    if codec not in _NAL_UNITS or not (first := _NAL_UNITS[codec][0].search(frame)):
        return frame
    messages = (bytes([kind, len(payload)]) + payload + TRAILING_BITS for kind, payload in payloads.items())
    escaped = (re.sub(b"\0\0(?=[\0-\3])", b"\0\0\3", message) for message in messages)
    units = b"".join(b"\0\0\0\1" + _NAL_UNITS[codec][1] + message for message in escaped)
    return frame[: first.start()] + units + frame[first.start() :]
