"""Encode a video in segments, possibly in several processes, and join them to one file without encoding again.

A segment is a file of packets with a header that holds the codec configuration. A standard container would change the
times of the packets (milliseconds in Matroska, frame numbers in AVI, edit lists in MP4).
"""

import io
import json
import os
import struct
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass
from itertools import pairwise
from pathlib import Path
from typing import Any, BinaryIO, get_args

import av
import numpy as np
from av.packet import PacketSideData, PktSideDataT
from numpy.typing import NDArray

from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files import pending_file
from stabilize.files.contexts import GeneratorContext
from stabilize.files.reading import PathLike, local_file
from stabilize.settings import EncodeConfig
from stabilize.video.encode.encoder import FrameEncoder
from stabilize.video.encode.mux import OutputFile, output_errors
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.streams import open_output
from stabilize.video.frame import Frame
from stabilize.video.probe import MediaInfo

_MAGIC = b"stabilize segment 1\n"
_HEAD_BYTES_MAX = 1 << 20  # more than the extradata of any encoder needs
_PACKET = struct.Struct("<qqqIBB")  # pts, dts, duration, bytes of data (0: end), is key frame, number of side data
_END = _PACKET.pack(0, 0, 0, 0, 0, 0)
_SIDE_DATA = struct.Struct("<HI")  # kind, bytes
_SIDE_DATA_KINDS: tuple[str, ...] = get_args(PktSideDataT)


@dataclass(frozen=True, slots=True)
class SegmentHead:
    """Header of a segment; the same for all segments of one file."""

    muxer: str
    """FFmpeg's name of the muxer for the joined file."""
    encoder: str
    """FFmpeg's name of the encoder."""
    pix_fmt: str
    """Pixel format of the encoded frames."""
    size: str
    """Size of the encoded frames in px, as "<width>x<height>"."""
    time_base: str
    """Time base of the packets, as a fraction."""
    extradata: str
    """Codec configuration, in hexadecimal."""


class SegmentWriter(GeneratorContext):
    """Encodes consecutive frames of an output to a segment file, as a context manager.

    `plan` is that of the joined file. Frames are passed as to `VideoWriter`. Raises `OutputError` if the file cannot be
    written.
    """

    def __init__(self, segment: PathLike, plan: OutputPlan) -> None:
        self._segment = Path(os.path.abspath(segment))
        self._plan = plan

    def _run(self) -> Iterator[None]:
        with (
            output_errors(self._segment),
            file_errors(),
            # A lost worker may have left the file.
            pending_file(self._segment, [self._plan.info.path], overwrite=True) as pending,
            pending.open("wb") as self._file,
            _open_encoder(self._plan) as self._encoder,
        ):
            try:
                head = json.dumps(asdict(_head(self._plan, self._encoder))).encode()
                self._file.write(_MAGIC + head + b"\n")
                yield
                self._write_packets(self._encoder.finish() if self._encoder.frames else ())
                self._file.write(_END)
            finally:
                del self._encoder  # before that of the next segment opens: a device has few sessions

    def write(self, frame: Frame) -> None:
        """Encode a frame. Raises `ValueError` like `VideoWriter.write`."""
        with output_errors(self._segment):
            self._write_packets(self._encoder.encode(frame))

    def _write_packets(self, packets: Iterable[Any]) -> None:
        for packet in packets:
            side_data = list(packet.iter_sidedata())
            head = packet.pts, packet.dts, packet.duration or 0, packet.size, packet.is_keyframe, len(side_data)
            self._file.write(_PACKET.pack(*head))
            for side in side_data:
                self._file.write(_SIDE_DATA.pack(_SIDE_DATA_KINDS.index(side.data_type), side.data_size) + bytes(side))
            self._file.write(bytes(packet))


def join_segments(
    info: MediaInfo,
    segments: Iterable[PathLike | SegmentFile],
    target: PathLike,
    config: EncodeConfig | None = None,
    size: tuple[int, int] | None = None,
    *,
    check_order: bool = True,
    on_segment: Callable[[SegmentFile], None] | None = None,
) -> tuple[str, ...]:
    """Join consecutive segments to one file, with the other tracks of the input, without encoding. Returns warnings.

    `config` and `size` must be those that the segments were planned with. Raises `UsageError` if a segment has other
    settings or does not follow the previous one, `InputError` if one cannot be read, `OutputError` if the file cannot
    be written. Without `check_order` timestamps may overlap, as they do where a coarse time base (AVI) has no tick of
    its own for each frame; such frames are delayed as by one encoder. `on_segment` is called after each is copied.
    """
    plan = plan_output(info, target, config, size)
    files = [file if isinstance(file, SegmentFile) else SegmentFile(file) for file in segments]
    result = OutputFile(info, plan)
    with _open_encoder(plan) as encoder:
        expected = _head(plan, encoder)
    del encoder  # a device has few sessions
    for file in files:
        _check_head(file, expected)
    if check_order:
        _check_order(files)
    times = iter(_joined_times(files))
    with result:
        for file in files:
            result.write(_with_times(file.packets(), times, result.encoder))
            if on_segment:
                on_segment(file)
    return result.warnings


def _with_times(packets: Iterable[Any], times: Iterator[NDArray[np.int64]], encoder: FrameEncoder) -> Iterator[Any]:
    for packet, (pts, dts) in zip(packets, times, strict=False):
        packet.stream = encoder.stream
        packet.time_base = encoder.time_base
        packet.pts, packet.dts = int(pts), int(dts)
        yield packet


def _check_head(file: SegmentFile, expected: SegmentHead) -> None:
    for name, value in asdict(expected).items():
        actual = getattr(file.head, name)
        if actual != value:
            difference = "" if name == "extradata" else f" ({actual}, not {value})"
            raise UsageError(
                f"{file.path}: its {name} differs from that of the joined file{difference}; encode all "
                "segments with the same settings and the same version of the encoder"
            )


def _check_order(files: list[SegmentFile]) -> None:
    for before, file in pairwise(file for file in files if len(file.times)):
        if file.times[:, 0].min() <= before.times[:, 0].max():
            raise UsageError(f"{file.path}: begins before the end of the previous segment; give the segments in order")


def _joined_times(files: list[SegmentFile]) -> NDArray[np.int64]:
    """Return (pts, dts) (n, 2) of all packets as one encoder would set them.

    The pts increase strictly in display order. The dts are the sorted pts, delayed by reordering: those of the
    segments' own encoders may overlap. MP4 also derives the durations of frames from them.
    """
    delay = max((_reorder_delay(file.times) for file in files), default=0)
    own = np.concatenate([np.zeros(0, np.int64), *(file.times[:, 0] for file in files)])
    segment = np.repeat(np.arange(len(files)), [len(file.times) for file in files])
    display_order, index = np.lexsort((own, segment)), np.arange(len(own))
    pts = np.maximum.accumulate(own[display_order] - index) + index
    before = pts[:delay] - (pts[delay] - pts[0]) if delay else pts[:0]
    return np.column_stack([pts[np.argsort(display_order)], np.concatenate([before, pts[: len(pts) - delay]])])


def _reorder_delay(times: NDArray[np.int64]) -> int:
    """Return the delay in frames between decoding and display, from (pts, dts) (n, 2) of an encoder's packets."""
    if not len(times):
        return 0
    pts = np.sort(times[:, 0])
    required = int(np.max(np.arange(len(times)) - np.searchsorted(pts, times[:, 0])))
    first = int(np.searchsorted(pts - pts[0], times[0, 0] - times[0, 1]))
    return max(required, min(first, len(times) - 1))


@contextmanager
def _open_encoder(plan: OutputPlan) -> Iterator[FrameEncoder]:
    """Open the encoder of a plan without a file."""
    with open_output(io.BytesIO(), plan.info, plan.container) as output:
        encoder = FrameEncoder(output, plan)
        encoder.open_device(same_headers=True)
        yield encoder


def _head(plan: OutputPlan, encoder: FrameEncoder) -> SegmentHead:
    encoding = plan.encoding
    return SegmentHead(
        muxer=plan.container.muxer,
        encoder=encoding.encoder.library,
        pix_fmt=encoding.pix_fmt,
        size="{}x{}".format(*encoding.size),
        time_base=str(encoder.time_base),
        extradata=encoder.extradata.hex(),
    )


class SegmentFile:
    """A segment file. Raises `InputError` if it is not one, or is truncated."""

    def __init__(self, path: PathLike) -> None:
        with file_errors():
            self.path = local_file(path)
        with self.path.open("rb") as file:
            self.head = self._read_head(file)
            self._start = file.tell()
        self.times: NDArray[np.int64] = np.array([(p.pts, p.dts) for p in self.packets()], np.int64).reshape(-1, 2)
        """(pts, dts) of the packets (n, 2), in decoding order."""

    def packets(self) -> Iterator[Any]:
        """Yield the packets, in decoding order."""
        with self.path.open("rb") as file:
            file.seek(self._start)
            while (head := self._read(file, _PACKET.size)) != _END:
                pts, dts, duration, size, is_keyframe, count = _PACKET.unpack(head)
                side_data = [self._read_side_data(file) for _ in range(count)]
                packet = av.Packet(self._read(file, size))
                packet.pts, packet.dts, packet.duration = pts, dts, duration
                packet.is_keyframe = bool(is_keyframe)
                for side in side_data:
                    packet.set_sidedata(side)
                yield packet

    def _read_head(self, file: BinaryIO) -> SegmentHead:
        if file.readline(len(_MAGIC)) == _MAGIC:
            with suppress(ValueError, TypeError):
                return SegmentHead(**json.loads(file.readline(_HEAD_BYTES_MAX)))
        raise InputError(f"{self.path}: is not a segment written by `SegmentWriter`")

    def _read_side_data(self, file: BinaryIO) -> PacketSideData:
        kind, size = _SIDE_DATA.unpack(self._read(file, _SIDE_DATA.size))
        data = self._read(file, size)
        side = PacketSideData(kind, len(data))  # type: ignore[call-arg]  # missing in PyAV's stub
        side.update(data)
        return side

    def _read(self, file: BinaryIO, size: int) -> bytes:
        left = os.fstat(file.fileno()).st_size - file.tell()
        if size > left:
            raise InputError(f"{self.path}: is truncated or damaged; encode this segment again")
        return file.read(size)
