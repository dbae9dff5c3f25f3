"""Read and write ICC profiles that consist of tone curves and a matrix (ICC.1:2022), as those of photographs do."""

import struct
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float

type Chromaticities = tuple[tuple[float, float], ...]
"""(x, y) of red, green, blue and white."""

SPACE = slice(16, 20)  # of a profile's header: b"RGB " or b"GRAY"
_HEADER_BYTES, _TAGS_MAX = 128, 256
_ONE = 1 << 16  # in the fixed-point numbers of a profile
_D50 = np.array([0.9642, 1.0, 0.8249])  # the white of the profile connection space
_BRADFORD = np.array([[0.8951, 0.2664, -0.1614], [-0.7502, 1.7135, 0.0367], [0.0389, -0.0685, 1.0296]])
_PARAMETER_COUNTS = {0: 1, 1: 3, 2: 4, 3: 5, 4: 7}  # by the function type of a parametric curve


@dataclass(frozen=True, slots=True)
class MatrixProfile:
    """The map from an image's values to linear light."""

    curves: Float
    """(channels, levels) linear light, from 0 to 1, at evenly spaced values from black to white."""
    xyz_from_rgb: Float | None
    """(3, 3) from linear RGB to XYZ under D50; None for grey."""


def read_matrix_profile(profile: bytes, levels: int) -> MatrixProfile | None:
    """Return the curves, each at this many values, and the matrix of a profile; None if it lacks them."""
    tags, values = _read_tags(profile), np.linspace(0, 1, levels)
    with suppress(KeyError, ValueError, struct.error):
        if profile[SPACE] == b"GRAY":
            return MatrixProfile(_read_curve(tags[b"kTRC"], values)[None], None)
        curves = np.array([_read_curve(tags[name], values) for name in (b"rTRC", b"gTRC", b"bTRC")])
        columns = [struct.unpack_from(">3i", tags[name], 8) for name in (b"rXYZ", b"gXYZ", b"bXYZ")]
        return MatrixProfile(curves, np.array(columns).T / _ONE)
    return None


def read_code_points(profile: bytes) -> tuple[int, int] | None:
    """Return the primaries and the transfer function (ITU-T H.273) that a profile states, as one for HDR does."""
    codes = _read_tags(profile).get(b"cicp", b"")[8:10]
    return (codes[0], codes[1]) if len(codes) == 2 else None


def _read_tags(profile: bytes) -> dict[bytes, bytes]:
    count = min(int.from_bytes(profile[_HEADER_BYTES : _HEADER_BYTES + 4]), _TAGS_MAX)
    table = profile[_HEADER_BYTES + 4 :][: 12 * count]
    entries = struct.iter_unpack(">4s2I", table[: len(table) // 12 * 12])
    is_used = (b"TRC", b"XYZ", b"cicp")
    return {name: profile[start : start + size] for name, start, size in entries if name.endswith(is_used)}


def _read_curve(tag: bytes, values: Float) -> Float:
    """Evaluate a `curv` or `para` tag. Raises KeyError, ValueError or struct.error for any other."""
    if tag.startswith(b"curv"):
        table = np.frombuffer(tag, ">u2", struct.unpack_from(">I", tag, 8)[0], 12)
        if len(table) > 1:
            return np.asarray(np.interp(values, np.linspace(0, 1, len(table)), table / 0xFFFF))
        return np.asarray(values ** (table[0] / 256 if len(table) else 1))  # one entry is a gamma
    if not tag.startswith(b"para"):
        raise ValueError("not a curve")
    function = struct.unpack_from(">H", tag, 8)[0]
    stated = [number / _ONE for number in struct.unpack_from(f">{_PARAMETER_COUNTS[function]}i", tag, 12)]
    gamma, a, b, c, d, e, f = stated + [1.0, 1.0, 0.0, 0.0, 0.0, 0.0, 0.0][len(stated) :]
    with np.errstate(all="ignore"):
        power = np.maximum(a * values + b, 0) ** gamma
    linear = power + c if function < 3 else np.where(values >= d, power + e, c * values + f)
    return np.asarray(np.nan_to_num(linear).clip(0, 1))


def xyz_from_rgb(chromaticities: Chromaticities) -> Float:
    """Return the matrix (3, 3) from linear RGB with these primaries to XYZ, adapted to D50."""
    columns = np.array([(x / y, 1, (1 - x - y) / y) for x, y in chromaticities]).T
    primaries, white = columns[:, :3], columns[:, 3]
    return np.asarray(_adaptation_to_d50(chromaticities[3]) @ (primaries * np.linalg.solve(primaries, white)))


def _adaptation_to_d50(white: tuple[float, float]) -> Float:
    x, y = white
    gains = (_BRADFORD @ _D50) / (_BRADFORD @ (x / y, 1, (1 - x - y) / y))
    return np.asarray(np.linalg.solve(_BRADFORD, gains[:, None] * _BRADFORD), np.float64)


def write_profile(
    name: str, chromaticities: Chromaticities, curve: Float, code_points: tuple[int, int] | None = None
) -> bytes:
    """Return a display profile for RGB.

    Args:
        name: Its description.
        chromaticities: Its primaries and its white.
        curve: (n,) linear light, from 0 to 1, at evenly spaced values.
        code_points: The primaries and the transfer function by ITU-T H.273, which viewers for HDR prefer.
    """
    table = b"curv" + bytes(4) + struct.pack(">I", len(curve)) + np.rint(curve * 0xFFFF).astype(">u2").tobytes()
    tags = {b"desc": _text(name), b"cprt": _text("No copyright"), b"wtpt": _numbers(b"XYZ ", _D50)}
    tags[b"chad"] = _numbers(b"sf32", _adaptation_to_d50(chromaticities[3]).ravel())
    for channel, column in zip((b"r", b"g", b"b"), xyz_from_rgb(chromaticities).T, strict=True):
        tags |= {channel + b"XYZ": _numbers(b"XYZ ", column), channel + b"TRC": table}
    if code_points:
        rgb_matrix, full_range = 0, 1
        tags[b"cicp"] = b"cicp" + bytes(4) + bytes([*code_points, rgb_matrix, full_range])
    body_start = _HEADER_BYTES + 4 + 12 * len(tags)
    body, starts = b"", {}
    for data in dict.fromkeys(tags.values()):  # the channels share their curve
        starts[data] = body_start + len(body)
        body += data + bytes(-len(data) % 4)
    entries = b"".join(struct.pack(">4s2I", tag, starts[data], len(data)) for tag, data in tags.items())
    version, date = b"\x04\x40\0\0", struct.pack(">6H", 2025, 1, 1, 0, 0, 0)  # fixed, so that outputs are reproducible
    header = struct.pack(">I4x", body_start + len(body)) + version + b"mntrRGB XYZ " + date + b"acsp" + bytes(28)
    header += _numbers(b"XYZ ", _D50)[8:]
    return header.ljust(_HEADER_BYTES, b"\0") + struct.pack(">I", len(tags)) + entries + body


def _numbers(kind: bytes, values: Float | Sequence[float]) -> bytes:
    return kind + bytes(4) + bytes(np.rint(np.asarray(values) * _ONE).astype(">i4").tobytes())


def _text(text: str) -> bytes:
    encoded, records, record_bytes, text_offset = text.encode("utf-16-be"), 1, 12, 28
    return struct.pack(">4s4x2I4s2I", b"mluc", records, record_bytes, b"enUS", len(encoded), text_offset) + encoded
