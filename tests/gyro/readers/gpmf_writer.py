"""Write GoPro's GPMF elements, payloads and tracks. This shares no code with the reader."""

import struct
from pathlib import Path

import numpy as np

GYRO_SCALE, RATE_HZ = 939, 200.0


def element(key: str, kind: str, size: int, data: bytes) -> bytes:
    """Written after the format's description: key, type, size of a sample, big-endian count, data to a multiple of
    four."""
    head = key.encode() + (kind.encode() or b"\0") + bytes([size]) + struct.pack(">H", len(data) // size)
    return head + data + b"\0" * (-len(data) % 4)


def nest(key: str, *children: bytes) -> bytes:
    data = b"".join(children)
    assert len(data) < 1 << 16
    return key.encode() + b"\0\1" + struct.pack(">H", len(data)) + data


def gyro_stream(counts: np.ndarray, total: int, *extra: bytes, key: str = "GYRO") -> bytes:
    return nest(
        "STRM",
        element("TSMP", "L", 4, struct.pack(">L", total)),
        *extra,
        element("SIUN", "c", 1, b"rad/s"),
        element("SCAL", "s", 2, struct.pack(">h", GYRO_SCALE)),
        element(key, "s", 6, counts.astype(">i2").tobytes()),
    )


def payload(*streams: bytes, model: bytes = b"HERO9 Black") -> bytes:
    return nest("DEVC", element("DVNM", "c", 1, model), *streams)


def bursts(seconds: int, stamped: bool, skip: int | None = None) -> list[bytes]:
    """Payloads of a 200 Hz sensor that is read late: samples per payload jitter, the sample rate does not.

    Channel 0 holds the true number of the sample. `skip` leaves out one payload.
    """
    ends = (np.arange(1, seconds + 1) * 200 - np.random.default_rng(3).integers(0, 25, seconds)).tolist()
    payloads, start = [], 0
    for i, end in enumerate(ends):
        number = np.arange(start, end)
        counts = np.stack([number, number % 7, -number % 5], axis=1)
        stamp = [element("STMP", "J", 8, struct.pack(">Q", round(5e6 + start / RATE_HZ * 1e6)))] if stamped else []
        if i != skip:
            payloads.append(payload(gyro_stream(counts, end, *stamp)))
        start = end
    return payloads


def remux(source: Path, target: Path, payloads: list[bytes]) -> None:
    """An MP4 that holds nothing but a GPMF track: that of `source` with other payloads."""
    import av

    with av.open(str(source)) as inside, av.open(str(target), "w") as outside:
        track = next(s for s in inside.streams if "MET" in s.metadata.get("handler_name", ""))
        copy = outside.add_stream_from_template(track)
        for packet, data in zip(inside.demux(track), payloads, strict=False):
            other = av.Packet(data)
            other.pts = other.dts = packet.pts
            other.duration, other.time_base, other.stream = packet.duration, packet.time_base, copy
            outside.mux(other)
