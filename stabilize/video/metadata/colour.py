"""Colour tags of a video, and FFmpeg's names of them."""

from dataclasses import dataclass

UNSPECIFIED = 2  # of primaries, transfer and matrix
LIMITED_RANGE, FULL_RANGE = 1, 2  # AVColorRange
_COMMON_NAMES = {1: "bt709", 2: "unknown", 4: "bt470m", 5: "bt470bg", 6: "smpte170m", 7: "smpte240m"}
_PRIMARIES = _COMMON_NAMES | {
    8: "film",
    9: "bt2020",
    10: "smpte428",
    11: "smpte431",
    12: "smpte432",
    22: "ebu3213",
    256: "vgamut",
}
_TRANSFERS = _COMMON_NAMES | {
    8: "linear",
    9: "log100",
    10: "log316",
    11: "iec61966-2-4",
    12: "bt1361e",
    13: "iec61966-2-1",
    14: "bt2020-10",
    15: "bt2020-12",
    16: "smpte2084",
    17: "smpte428",
    18: "arib-std-b67",
    256: "vlog",
}
_MATRICES = _COMMON_NAMES | {
    0: "gbr",
    4: "fcc",
    8: "ycgco",
    9: "bt2020nc",
    10: "bt2020c",
    11: "smpte2085",
    12: "chroma-derived-nc",
    13: "chroma-derived-c",
    14: "ictcp",
    15: "ipt-c2",
    16: "ycgco-re",
    17: "ycgco-ro",
}
PRIMARIES_CODES = {name: code for code, name in _PRIMARIES.items()}
TRANSFER_CODES = {name: code for code, name in _TRANSFERS.items()}
MATRIX_CODES = {name: code for code, name in _MATRICES.items()}


@dataclass(frozen=True, slots=True)
class Colour:
    """Colour tags as FFmpeg's numbers."""

    primaries: int = 2
    """AVColorPrimaries; 2: unspecified."""
    transfer: int = 2
    """AVColorTransferCharacteristic; 2: unspecified."""
    matrix: int = 2
    """AVColorSpace; 2: unspecified."""
    range: int = 0
    """0: unspecified, 1: limited, 2: full."""
    chroma_location: str = "unspecified"
    """FFmpeg's name of the chroma siting."""

    @property
    def primaries_name(self) -> str:
        """FFmpeg's name."""
        return _PRIMARIES.get(self.primaries, f"number {self.primaries}")

    @property
    def transfer_name(self) -> str:
        """FFmpeg's name."""
        return _TRANSFERS.get(self.transfer, f"number {self.transfer}")

    @property
    def matrix_name(self) -> str:
        """FFmpeg's name."""
        return _MATRICES.get(self.matrix, f"number {self.matrix}")
