"""Open a video safely: a local file in an allowed container, which cannot open other files or the network."""

import hashlib
import os
import re
from pathlib import Path
from typing import Any, BinaryIO

import av

from stabilize.files.boxes import find_box, header_number, movie_box
from stabilize.files.errors import LocalFileError, ReadError
from stabilize.files.reading import PathLike, local_file

MAX_SIDE = 16384  # px
MAX_PIXELS = MAX_SIDE * MAX_SIDE // 2

# Single-file containers only: playlists and sequences (hls, dash, concat, sdp, rtsp, image2, ...) open further files.
DEMUXERS = (
    "mov,mp4,m4a,3gp,3g2,mj2,matroska,webm,avi,mpegts,mpeg,mpegvideo,m4v,flv,asf,mxf,ogg,nut,ivf,obu,av1,h261,h263,h264,"
    "hevc,vvc,vc1,vc1test,dv,yuv4mpegpipe,mjpeg,mpjpeg,gxf,lxf,wtv,rm,bink,smk,swf,nsv,nuv,dirac,gif,ser,"
    "mp3,wav,w64,flac,aac,ac3,eac3,aiff,caf,au,amr"  # audio only: for a helpful message
)
# Of the files that `batch`, `score` and `metrics` take from a folder. Cameras' proxies, such as .lrv, are left out.
FOOTAGE_SUFFIXES = frozenset(
    {".mp4", ".m4v", ".mov", ".qt", ".3gp", ".mkv", ".webm", ".avi", ".wmv", ".flv", ".nut", ".ogv"}
    | {".ts", ".mts", ".m2ts", ".mpg", ".mpeg", ".vob", ".mxf", ".dv"}
)
FINGERPRINT_KEY = "stabilize_source_fingerprint"  # the tag with the `source_fingerprint` of an output's input
SOURCE_KEY = "stabilize_source"  # the tag in which outputs up to 0.8.0 name their input; Matroska has both in capitals
OWN_ENCODER = "stabilize"  # the first word of the encoder's name in the video track of an output
FINGERPRINT_BYTES = 1 << 16
_PLAYLISTS = (b"#EXTM3U", b"ffconcat", b"v=0", b"[playlist]", b"<MPD", b"<smil", b"<asx")
_Y4M_SIZE = re.compile(rb"YUV4MPEG2(?= )(?=.*? W(?P<width>\d+))(?=.*? H(?P<height>\d+))")  # in either order


def open_video(path: PathLike, more: dict[str, str] | None = None) -> Any:
    """Open the local file `path` as a PyAV input container, with `more` of FFmpeg's options.

    Raises `ReadError` if it is not a video container.
    """
    file = local_file(path)
    options = {"protocol_whitelist": "file", "format_whitelist": DEMUXERS, "max_pixels": str(MAX_PIXELS)}
    try:
        return av.open(os.fspath(file), options=options | (more or {}))
    except (av.FFmpegError, ValueError) as error:
        _check_head(file, path)
        cause = getattr(error, "strerror", None) or error
        raise ReadError(
            f"{path}: not a readable video file (damaged, truncated or of an unknown format: {cause})"
        ) from error


def _check_head(file: Path, shown: PathLike) -> None:
    """Raise `ReadError` if the start of a file explains why FFmpeg has refused it."""
    with file.open("rb") as stream:
        head = stream.read(512)
    if head.lstrip(b"\xef\xbb\xbf \t\r\n").startswith(_PLAYLISTS) or b"<MPD" in head:
        raise ReadError(f"{shown}: is a playlist, which is not supported; give the video file itself")
    if size := _Y4M_SIZE.match(head):  # FFmpeg refuses oversized frames with an unrelated error code
        check_size(int(size["width"]), int(size["height"]), shown)


def hash_of_ends(file: BinaryIO, size: int, sample_bytes: int) -> str:
    """Return the SHA-256 of a size, and of both ends of that many bytes of a file, in hexadecimal."""
    digest = hashlib.sha256(size.to_bytes(8, "big"))
    for start in (0, max(0, size - sample_bytes)):
        file.seek(start)
        digest.update(file.read(min(sample_bytes, size)))
    return digest.hexdigest()


def source_fingerprint(path: Path) -> str:
    """Return a short hash of a file's size and of its start and end; empty if it cannot be read."""
    try:
        with path.open("rb") as file:
            return hash_of_ends(file, file.seek(0, os.SEEK_END), FINGERPRINT_BYTES)[:16]
    except OSError:
        return ""


def is_own_output(path: PathLike) -> bool:
    """Return whether a video was written by this program. Its camera's metadata then describes the input's frames."""
    try:
        with open_video(path) as container:
            encoders = [_lower_keys(stream.metadata).get("encoder", "") for stream in container.streams.video]
            tags = _lower_keys(container.metadata)
    except LocalFileError:
        return False
    if any(name.startswith(OWN_ENCODER) for name in encoders) or SOURCE_KEY in tags or FINGERPRINT_KEY in tags:
        return True
    is_unnamed = encoders == [""] and tags.get("encoder", "").startswith("Lavf62")
    return is_unnamed and _has_fine_movie_clock(local_file(path))


def _lower_keys(tags: dict[str, str]) -> dict[str, str]:
    return {key.lower(): text for key, text in tags.items()}


def _has_fine_movie_clock(path: Path) -> bool:
    """Recognise the outputs up to 0.8.0 that have no tag, such as those of joined chapters.

    Their movie has at least 24,000 ticks per second, where FFmpeg 8 by itself writes 1,000.
    """
    with path.open("rb") as file:
        return header_number(file, find_box(file, movie_box(file), (b"mvhd",))) >= 24_000


def pick_video(container: Any, path: PathLike) -> Any:
    """Return FFmpeg's best video stream that is not a cover image.

    Raises `ReadError` if there is none or its frame size is not supported.
    """
    streams = [s for s in container.streams.video if not is_cover(s) and s.codec_context is not None]
    if not streams:
        raise ReadError(f"{path}: has no video track that can be decoded")
    streams = [s for s in streams if s.discard != av.stream.Discard.all] or streams  # other renditions of a playlist
    best = container.streams.best("video")
    stream = best if best in streams else streams[0]
    check_size(stream.codec_context.width, stream.codec_context.height, path)
    return stream


def is_cover(stream: Any) -> bool:
    """Whether the stream is an image attached to the file, and not a video."""
    return bool(stream.disposition & av.stream.Disposition.attached_pic)


def check_size(width: int, height: int, path: PathLike) -> None:
    """Raise `ReadError` if frames of this size must not be allocated."""
    if not (0 < width <= MAX_SIDE and 0 < height <= MAX_SIDE and width * height <= MAX_PIXELS):
        limit = f"{MAX_SIDE} px per side and {MAX_PIXELS >> 20} megapixels"
        raise ReadError(f"{path}: the frame size {width}x{height} is not supported (the limit is {limit})")


def is_mp4_truncated(file: BinaryIO, size: int) -> bool:
    """Return whether an MP4 of `size` bytes ends inside its media data. A trailer, such as a phone's, may follow."""
    position = 0
    while len(header := file.read(16)) >= 8:
        length = int.from_bytes(header[:4], "big")
        length = int.from_bytes(header[8:], "big") if length == 1 else length
        if length < 8:  # 0: the box extends to the end of the file
            return False
        if position + length > size:
            return header[4:8] in (b"mdat", b"moof")
        position = file.seek(position + length)
    return False
