"""Read videos and image sequences: upright gray frames with their times, streamed, from local files only."""

import heapq
import struct
from collections import deque
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.files.clock_repair import SENDER_CLOCK_DEMUXERS, ClockRepair, may_restart
from stabilize.files.clock_samples import may_have_jumps
from stabilize.files.orientation import PixelOrientation, orientation_in_sequence
from stabilize.metrics.errors import MetricsError, VideoReadError, file_errors
from stabilize.runtime.parallel import prefetch

type Gray = NDArray[np.uint8]
type Size = tuple[int, int]  # width, height in pixels, upright

MIN_SIDE_PX = 16  # smaller frames have nothing to track
FULL_RANGE = frozenset({"gray", "yuvj420p", "yuvj422p", "yuvj444p"})
LUMA_FIRST = FULL_RANGE | {"yuv420p", "yuv422p", "yuv444p", "nv12"}
LIMITED_TO_FULL = np.clip(np.round((np.arange(256) - 16) * 255 / 219), 0, 255).astype(np.uint8)
REORDER_WINDOW_FRAMES = 6  # how far timestamps may be out of order
TIE_S = 1e-4  # from a frame to the next where both have the same timestamp
FRAMES_AHEAD = 4  # that a decoder prepares: key frames take longer than the others
MAX_DAMAGED_PACKETS = 1000  # stop reading a file that is nothing but damage
DEFAULT_FPS = 30.0  # of frames without timestamps
DEEP_GRAY = "gray16le"
EQUIRECT = "equirect"
# By AVSphericalProjection; 4 is rectilinear.
PROJECTIONS = {0: EQUIRECT, 1: "cube map", 2: "part of a sphere", 3: "half a sphere", 4: "", 5: "fisheye"}
STEREO_TYPES = 1, 2  # AVStereo3DType: side by side, and top and bottom


@dataclass(frozen=True)
class VideoInfo:
    """Properties of a video, as its container states them."""

    path: Path
    size: Size
    """Upright: rotation tag applied."""
    fps: float
    frames: int
    """0 if the container does not state it."""
    duration_s: float
    """0 if the container does not state it."""
    rotation_deg: int
    projection: str = ""
    """From the spherical metadata: "equirect", or a description of another layout; empty if there is none."""
    images: tuple[Path, ...] = field(default=(), repr=False)
    """The files of an image sequence, whose `fps` is given or assumed; empty for a video file."""
    bits: int = field(default=8, repr=False)
    """Bit depth of the first component."""


@dataclass(frozen=True)
class GrayFrame:
    """One upright frame."""

    index: int
    """Position in display order."""
    t_s: float
    """Seconds since the first frame."""
    gray: Gray
    """8 bits, full range, (H, W)."""


type FramePair = tuple[GrayFrame, GrayFrame | None]
"""An output frame with its input frame or None."""
type FramePairs = Iterable[FramePair]


@contextmanager
def _opened(path: Path) -> Iterator[tuple[Any, Any]]:
    """Open the container and its video stream. FFmpeg errors in the body become `VideoReadError`."""
    import av

    from stabilize.files.videos import open_video, pick_video

    with file_errors(), open_video(path) as container:
        stream = pick_video(container, path)
        _check_size(stream.codec_context.width, stream.codec_context.height, path)
        # Frame threads can hang when decoding stops before the end of the file; slices cannot.
        stream.codec_context.thread_type = "SLICE"
        if _may_be_joined(container, path):  # FFmpeg's guesses for missing presentation times reach across a jump
            container.flags &= ~av.container.Flags.gen_pts.value
        try:
            yield container, stream
        except av.FFmpegError as error:
            raise VideoReadError(
                f"{path}: reading failed midway ({error.strerror}); the file may be incomplete"
            ) from error


def _may_be_joined(container: Any, path: Path) -> bool:
    """Return whether an open file may consist of recordings with clocks of their own."""
    return container.format.name in SENDER_CLOCK_DEMUXERS and may_have_jumps(path)


def image_files(path: Path) -> tuple[Path, ...]:
    """Return the images of a folder or a pattern; none for any other path. Raises `VideoReadError`."""
    from stabilize.files.images import sequence_at

    with file_errors():
        return sequence.files if (sequence := sequence_at(path)) else ()


def files_of(video: Path) -> tuple[Path, ...]:
    """Return the files that make up a video or an image sequence."""
    try:
        return image_files(video) or (video,)
    except VideoReadError:  # reported when it is measured
        return (video,)


def _decode_images(files: Sequence[Path], log: ReadLog) -> Iterator[tuple[Any, PixelOrientation]]:
    """Yield the images as frames, with their indices as timestamps, and how each is shown."""
    from stabilize.files import read_bytes
    from stabilize.files.image_decoding import PICTURE_BYTES_MAX, decode_checked
    from stabilize.files.image_headers import read_stored_metadata

    first: tuple[PixelOrientation, Size] | None = None
    for index, file in enumerate(files):
        with file_errors():
            data = read_bytes(file, PICTURE_BYTES_MAX, "image")
            frame, is_intact = decode_checked(data, file)
        if not is_intact:
            log.concealed |= {file.name}
        _check_size(frame.width, frame.height, file)
        stated, size = read_stored_metadata(data).orientation, (frame.width, frame.height)
        first = first or (stated, size)
        orientation = orientation_in_sequence(stated, size, *first)
        if orientation.size(size) != first[0].size(first[1]):
            raise VideoReadError(f"{file}: has another size than {files[0].name}; all images must have the same one")
        frame.pts = index
        yield frame, orientation


def _check_size(width: int, height: int, path: Path) -> None:
    if min(width, height) < MIN_SIDE_PX:
        raise VideoReadError(
            f"{path}: frames of {width}x{height} px are too small to measure (minimum {MIN_SIDE_PX} px per side)"
        )


def probe(path: Path, fps: float | None = None) -> VideoInfo:
    """Return size, rate and length of `path`. `fps` is the rate of an image sequence. Raises `VideoReadError`."""
    if images := image_files(path):
        (first, orientation), fps = next(_decode_images(images, ReadLog())), fps or DEFAULT_FPS
        rotation = _quarter_turns(first) * 90  # from Exif data
        bits = first.format.components[0].bits
        size = orientation.size((first.width, first.height))
        return VideoInfo(path, size, fps, len(images), len(images) / fps, rotation, images=images, bits=bits)
    with _opened(path) as (container, stream):
        frame = next(_decoded(container, stream, ReadLog()), None)
        if frame is None:
            raise VideoReadError(f"{path}: no frame could be decoded; the file is empty or damaged")
        rotation = _quarter_turns(frame) * 90
        size = (frame.height, frame.width) if rotation % 180 else (frame.width, frame.height)
        rate = stream.average_rate or stream.guessed_rate
        duration = stream.duration * stream.time_base if stream.duration else (container.duration or 0) / 1e6
        # PyAV frees the name of a PNG's ICC profile twice once the frame's side data has been read.
        projection = "" if stream.codec_context.name in ("png", "apng") else _projection(frame)
        bits = frame.format.components[0].bits
        info = VideoInfo(path, size, float(rate or 0), stream.frames, float(duration), rotation, projection, bits=bits)
        is_duration_unsafe = _may_be_joined(container, path)
    return _with_measured_length(info) if is_duration_unsafe else info


def _with_measured_length(info: VideoInfo) -> VideoInfo:
    """Measure joined recordings, for which FFmpeg subtracts two timestamps of different clocks."""
    times_s = frame_times(info)
    last_frame_s = 1 / info.fps if info.fps else 0.0
    return replace(info, frames=len(times_s), duration_s=float(times_s.max(initial=0)) + last_frame_s)


def _projection(frame: Any) -> str:
    """Return the projection in the side data of a decoded frame. Both structures start with their type."""
    try:
        spherical, stereo = (frame.side_data.get(kind) for kind in ("SPHERICAL", "STEREO3D"))
    except ValueError:  # PyAV refuses all side data if one kind is newer than itself
        return ""
    if spherical is None:
        return ""
    projection = PROJECTIONS.get(struct.unpack_from("=i", bytes(spherical))[0], "another projection")
    is_stereo = stereo is not None and struct.unpack_from("=i", bytes(stereo))[0] in STEREO_TYPES
    return "stereo" if projection and is_stereo else projection


def expected_frames(info: VideoInfo) -> int:
    """Return the number of frames that the container states or implies; 0 if it does neither."""
    return info.frames or max(0, round(info.duration_s * info.fps))


def frame_times(info: VideoInfo) -> NDArray[np.float64]:
    """Return the time (N,) of every frame since the first, in seconds. Reads the file without decoding it."""
    import av

    if info.images:
        return np.arange(info.frames) / info.fps
    times_s = []
    with _opened(info.path) as (container, stream), suppress(av.FFmpegError):  # damaged: take the packets before
        for packet in _packets(container, stream):
            if packet.size > 0 and not packet.is_discard:
                times_s.append(float(((packet.dts or 0) if packet.pts is None else packet.pts) * stream.time_base))
    return np.asarray(np.sort(times_s) - min(times_s, default=0))


def with_frame_count(info: VideoInfo) -> VideoInfo:
    """Count the frames of a video whose container states none, such as Matroska."""
    return info if info.frames else replace(info, frames=len(frame_times(info)))


@contextmanager
def unchanged(*paths: Path | None) -> Iterator[None]:
    """Raise `VideoReadError` if one of the files is replaced, removed or written to during the body."""
    stamps = {path: stamp(path) for path in paths if path is not None}
    try:
        yield
        _check_unchanged(stamps)
    except MetricsError:
        raise
    except Exception:
        _check_unchanged(stamps)  # the likely cause of the error
        raise


def stamp(path: Path) -> tuple[int, ...]:
    """Return what identifies the current state of a file (device, inode, size, mtime); empty if it is missing."""
    try:
        status = path.stat()
    except (OSError, ValueError):
        return ()
    return status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns


def _check_unchanged(stamps: dict[Path, tuple[int, ...]]) -> None:
    changed = [str(path) for path, state in stamps.items() if stamp(path) != state]
    if changed:
        raise VideoReadError(f"{', '.join(changed)}: changed while it was being measured; run the measurement again")


@dataclass
class ReadLog:
    """Counts of read errors, filled by `read_gray`. Mutable."""

    damaged: int = 0  # packets that could not be decoded
    untimed: int = 0  # skipped frames: no timestamp, or an earlier one than the frame before
    concealed: frozenset[str] = frozenset()  # names of the images that were decoded only in part


def _packets(container: Any, stream: Any) -> Iterator[Any]:
    """Yield the packets of a video, with the timestamps that its stabilised copy has, and an empty one at the end."""
    import av

    if not may_restart(container):
        yield from container.demux(stream)
        return
    yield from (one for one in ClockRepair(stream).repair(container.demux()) if one.stream_index == stream.index)
    end = av.Packet()
    end.stream, end.time_base = stream, stream.time_base
    yield end


def _decoded(container: Any, stream: Any, log: ReadLog) -> Iterator[Any]:
    import av

    try:
        for packet in _packets(container, stream):
            try:
                yield from packet.decode()
            except av.FFmpegError:
                log.damaged += 1
            if log.damaged >= MAX_DAMAGED_PACKETS:
                return
    except av.FFmpegError:  # a damaged container: keep the frames read so far
        log.damaged += 1


def _quarter_turns(frame: Any) -> int:
    """Return the number of counter-clockwise quarter turns that make the decoded frame upright."""
    return round(float(frame.rotation) / 90) % 4


def working_size(size: Size, long_side: int) -> Size:
    """Scale `size` down so that its long side is at most `long_side`. Both sides are at least 16 px."""
    scale = min(1.0, long_side / max(size))
    return max(MIN_SIDE_PX, round(size[0] * scale)), max(MIN_SIDE_PX, round(size[1] * scale))


def _gray(frame: Any, size: Size) -> Gray:
    """Return the luma (H, W) in 8 bits and full range, at a size."""
    from stabilize.metrics.opencv import cv2

    if frame.format.name not in LUMA_FIRST:
        gray: Gray = frame.reformat(*size, format="gray", interpolation="AREA").to_ndarray()
        return gray
    plane = frame.planes[0]
    luma = np.frombuffer(plane, np.uint8).reshape(-1, plane.line_size)[: frame.height, : frame.width]
    if frame.format.name not in FULL_RANGE and int(frame.color_range) != 2:  # 2: AVCOL_RANGE_JPEG
        luma = cv2.LUT(luma, LIMITED_TO_FULL)
    return np.asarray(cv2.resize(luma, size, interpolation=cv2.INTER_AREA))  # a copy, also at the same size


def _upright(frame: Any, orientation: PixelOrientation, size: Size | None, form: str) -> Gray:
    width, height = orientation.size(size) if size else (frame.width, frame.height)
    if form == "gray":
        pixels = _gray(frame, (width, height))
    else:
        from av.video.reformatter import Interpolation

        # Without the last two flags, swscale's RGB is up to 3 levels too dark.
        flags = Interpolation.AREA | Interpolation.ACCURATE_RND | Interpolation.FULL_CHR_H_INT
        pixels = frame.reformat(width, height, format=form, interpolation=flags).to_ndarray()
    return np.ascontiguousarray(orientation.upright(pixels))


def read_gray(
    path: Path, size: Size | None = None, log: ReadLog | None = None, fps: float = DEFAULT_FPS, form: str = "gray"
) -> Generator[GrayFrame]:
    """Yield the upright gray frames of `path` in order of time, scaled to `size` (width, height; None: unscaled).

    Frames that cannot be decoded are skipped and counted in `log`. `fps` is the rate of an image sequence.
    With the `form` `DEEP_GRAY`, they have 16 bits. Raises `VideoReadError`.
    """
    for index, (t_s, gray) in enumerate(_timed(path, size, form, log or ReadLog(), fps)):
        yield GrayFrame(index, t_s, gray)


def ahead[T](frames: Iterator[T]) -> Generator[T]:
    """Yield the same frames, decoding the next ones in another thread while the current one is in use."""
    with prefetch(frames, FRAMES_AHEAD) as decoded:
        yield from decoded


def read_rgb(path: Path, size: Size, fps: float = DEFAULT_FPS) -> Iterator[tuple[float, Gray]]:
    """Yield time in s and upright RGB frame (H, W, 3), for the same frames as `read_gray`."""
    return _timed(path, size, "rgb24", ReadLog(), fps)


def _timed(path: Path, size: Size | None, form: str, log: ReadLog, fps: float) -> Iterator[tuple[float, Gray]]:
    if images := image_files(path):
        for frame, orientation in _decode_images(images, log):
            yield frame.pts / fps, _upright(frame, orientation, size, form)
        return
    with _opened(path) as (container, stream):
        first_pts, last_t = None, -1.0
        frames = _decoded(container, stream, log)
        for pts, pixels in _in_order(frames, stream.codec_context.name, size, form, log):
            first_pts = pts if first_pts is None else first_pts
            t_s = float((pts - first_pts) * stream.time_base)
            if last_t - TIE_S < t_s <= last_t:  # two frames with one timestamp are two frames
                t_s = last_t + TIE_S
            if t_s <= last_t:
                log.untimed += 1
                continue
            yield t_s, pixels
            last_t = t_s


def _in_order(
    frames: Iterator[Any], codec: str, size: Size | None, form: str, log: ReadLog
) -> Iterator[tuple[int, Gray]]:
    """Yield frames in decoder order with their timestamps sorted.

    Some files store decoding times as presentation times; the order of the decoder is then the right one.
    """
    times: list[int] = []
    waiting: deque[Gray] = deque()
    first: tuple[PixelOrientation, Size] | None = None
    for frame in frames:
        if first is None or codec == "mjpeg":  # only that has an orientation for each frame
            stated, stored_size = PixelOrientation.from_frame(frame, codec), (frame.width, frame.height)
            first = first or (stated, stored_size)
            orientation = orientation_in_sequence(stated, stored_size, *first)
        pts = frame.dts if frame.pts is None else frame.pts  # a program stream omits many PTS
        if pts is None:
            log.untimed += 1
            continue
        heapq.heappush(times, pts)
        waiting.append(_upright(frame, orientation, size, form))
        if len(waiting) > REORDER_WINDOW_FRAMES:
            yield heapq.heappop(times), waiting.popleft()
    while waiting:
        yield heapq.heappop(times), waiting.popleft()


def pair_by_time(
    out: Iterable[GrayFrame], ref: Iterable[GrayFrame], tolerance_s: float
) -> Iterator[tuple[GrayFrame, GrayFrame | None]]:
    """Pair every output frame with the input frame nearest in time, or with None if none is within `tolerance_s`."""
    source = iter(ref)
    current, following = next(source, None), next(source, None)
    for frame in out:
        while following is not None and current is not None:
            if abs(following.t_s - frame.t_s) > abs(current.t_s - frame.t_s):
                break
            current, following = following, next(source, None)
        near = current is not None and abs(current.t_s - frame.t_s) <= tolerance_s
        yield frame, current if near else None


def pairing_tolerance_s(ref: VideoInfo) -> float:
    """Return the largest time difference of two frames that show the same moment: 0.6 input frames."""
    return 0.6 / ref.fps if ref.fps > 0 else 0.04


def mismatches(out: VideoInfo, ref: VideoInfo, compare_lengths: bool = True) -> tuple[str, ...]:
    """Describe differences between output and input that matter for reading the scores."""
    notes = []
    if out.size != ref.size:
        notes.append(f"frame size differs: output {out.size[0]}x{out.size[1]}, input {ref.size[0]}x{ref.size[1]}")
    if out.fps > 0 and ref.fps > 0 and abs(out.fps / ref.fps - 1) > 0.01:
        notes.append(f"frame rate differs: output {out.fps:.3f} fps, input {ref.fps:.3f} fps")
    if not compare_lengths:
        return tuple(notes)
    if out.frames and ref.frames and out.frames != ref.frames:
        notes.append(f"length differs: output {out.frames} frames, input {ref.frames} frames")
    elif abs(out.duration_s - ref.duration_s) > 0.1 and out.duration_s and ref.duration_s:
        notes.append(f"length differs: output {out.duration_s:.2f} s, input {ref.duration_s:.2f} s")
    return tuple(notes)
