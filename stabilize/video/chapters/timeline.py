"""Place the packets of all chapters on one timeline.

The video decides: each chapter's first frame follows the last frame of the one before. Every other track keeps its
offset to the video of its own chapter, so errors do not accumulate.
"""

import math
import zlib
from array import array
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from stabilize.errors import InputError
from stabilize.video.chapters.compatibility import ChapterFile
from stabilize.video.decode.container import read_packets
from stabilize.video.decode.open_input import reopen
from stabilize.video.decode.timestamps import nominal_step
from stabilize.video.decode.truncation import is_truncated

type Ticks = NDArray[np.int64]
CONTINUOUS_S_MAX = 1  # a chapter whose timestamps go on within this time keeps the interval
REORDER_FRAMES_MAX = 64  # a packet that is displayed earlier than this shows that the clock restarted
TICK_RATE_MAX = 30_000_000  # ticks/s: muxers store durations in 31 bits
STATED_OFFSET_ERROR_S = Fraction(2, 1000)  # edit lists and Matroska round to milliseconds
# A camera that splits its audio between two packets, and starts both tracks at 0, is off by less than one packet.
UNSTATED_OFFSET_S_MIN, UNSTATED_OFFSET_S_MAX = Fraction(20, 1000), Fraction(70, 1000)


@dataclass(frozen=True, slots=True)
class AudioExtent:
    """The packets of an audio track, including priming and padding, on the clock of their chapter."""

    start_s: Fraction
    end_s: Fraction
    packet_s: Fraction


@dataclass(frozen=True, slots=True)
class Scan:
    """The packets of a chapter. Arrays are (n,), for the video packets in decoding order."""

    chapter: ChapterFile
    pts: Ticks
    """In the time base of the joined video."""
    end: int
    """When the last frame ends."""
    checksums: Ticks
    is_key: NDArray[np.bool_]
    is_hidden: NDArray[np.bool_]
    """Whether an edit list hides the frame."""
    audio: dict[int, AudioExtent]
    """By stream index; a track without packets is missing."""
    is_truncated: bool


@dataclass(frozen=True, slots=True)
class Placement:
    """Where a chapter lies in the joined video."""

    scan: Scan
    offset_s: Fraction
    """Added to its timestamps."""
    start_s: Fraction
    """Joined time of its first frame."""
    end_s: Fraction
    """Joined time at which its last frame ends."""
    packets: range
    """The video packets that are copied."""
    pts: Ticks
    """Their joined timestamps."""


@dataclass(frozen=True, slots=True)
class AudioPlan:
    """How one audio track is joined. The lists have one entry for each chapter."""

    offsets_s: list[Fraction]
    """Added to the timestamps."""
    stops_s: list[Fraction | float] | None
    """Joined times at which the decoded audio is spliced; None: it is gapless, so its packets are copied."""


def common_time_base(chapters: Sequence[ChapterFile]) -> Fraction:
    """Return a time base that holds the timestamps of all chapters exactly, or else the finest of theirs."""
    bases = {one.info.video.time_base for one in chapters}
    rate = math.lcm(*(base.denominator for base in bases))
    return Fraction(1, rate) if len(bases) > 1 and rate <= TICK_RATE_MAX else min(bases)


def scan_chapter(chapter: ChapterFile, time_base: Fraction, on_frame: Callable[[], None]) -> Scan:
    """Read the timestamps of all packets of a chapter, without decoding. Raises InputError."""
    info, rows = chapter.info, array("q")
    starts: dict[int, int] = {}
    lasts: dict[int, tuple[int, int]] = {}
    with reopen(info) as source:
        streams = source.container.streams
        step, expected = nominal_step(streams[info.video.index]), 0
        for packet in read_packets(source.container):
            if packet.stream_index == info.video.index:
                stamp = packet.dts if info.container == "avi" else packet.pts  # AVI stores only the decoding order
                stamp = expected if stamp is None else stamp
                rows.extend((stamp, packet.duration or 0, zlib.crc32(packet), packet.is_keyframe, packet.is_discard))
                expected = stamp + (packet.duration or step)
                on_frame()
            elif packet.pts is not None:
                starts.setdefault(packet.stream_index, packet.pts)
                lasts[packet.stream_index] = packet.pts, packet.duration or 0
        audio = {}
        for track in (one for one in chapter.tracks if one.kind == "audio" and one.index in starts):
            unit, (last, duration) = Fraction(streams[track.index].time_base), lasts[track.index]
            packet_s = max(track.packet_s, duration * unit)  # the stated duration of the last one excludes its padding
            audio[track.index] = AudioExtent(starts[track.index] * unit, last * unit + packet_s, packet_s)
    table = np.array(rows, np.int64).reshape(-1, 5)
    shown = np.flatnonzero(table[:, 4] == 0)
    if not len(shown):
        raise InputError(f"{info.path}: has no visible frames; leave this chapter out")
    pts, durations, checksums, is_key, is_hidden = table[: shown[-1] + 1].T
    if _reorder_delay(pts) > REORDER_FRAMES_MAX:
        raise InputError(f"{info.path}: its timestamps jump back, so it cannot be joined; stabilise it separately")
    usual = int(np.median(np.diff(np.sort(pts)))) if len(pts) > 1 else step
    last_duration = int(durations[pts.argmax()])
    end = int(pts.max()) + max(last_duration if 4 * last_duration > usual else usual, 1)
    scale = info.video.time_base / time_base
    pts = pts * scale.numerator // scale.denominator
    is_cut = is_truncated(info.path, info.container)
    return Scan(chapter, pts, round(end * scale), checksums, is_key > 0, is_hidden > 0, audio, is_cut)


def place_video(scans: Sequence[Scan], time_base: Fraction) -> list[Placement]:
    """Return the place of each chapter. The joined clock is that of the first one, from its origin."""
    offset = -round(scans[0].chapter.info.origin_s / time_base)
    placements = [_placement(scans[0], offset, 0, time_base)]
    for before, scan in pairwise(scans):
        if 0 < (int(scan.pts.min()) - int(before.pts.max())) * time_base <= CONTINUOUS_S_MAX:
            skipped = 0
        elif skipped := _repeated_packets(before, scan):
            offset += int(before.pts[-skipped] - scan.pts[0])
        else:
            skipped = int(scan.is_key.argmax())  # packets before a key frame cannot be decoded
            offset += before.end - int(scan.pts[skipped:].min())
        placements.append(_placement(scan, offset, skipped, time_base))
    return placements


def _placement(scan: Scan, offset: int, skipped: int, time_base: Fraction) -> Placement:
    start, end = int(scan.pts[~scan.is_hidden].min()) + offset, scan.end + offset
    packets, pts = range(skipped, len(scan.pts)), scan.pts[skipped:] + offset
    return Placement(scan, offset * time_base, start * time_base, end * time_base, packets, pts)


def _repeated_packets(before: Scan, scan: Scan) -> int:
    """Count the packets at the start of a chapter that repeat the end of the one before.

    Dash cameras overlap their files, and a cut by stream copy starts at an earlier key frame. A first packet that
    occurs more often belongs to a static image, and proves nothing.
    """
    found = np.flatnonzero(before.checksums == scan.checksums[0])
    if len(found) != 1 or np.count_nonzero(scan.checksums == scan.checksums[0]) > 1:
        return 0
    tail = before.checksums[found[0] :]
    return len(tail) if len(tail) < len(scan.checksums) and np.array_equal(tail, scan.checksums[: len(tail)]) else 0


def decoding_times(placements: Sequence[Placement]) -> Ticks:
    """Return increasing DTS for all copied packets. The chapters' own ones overlap if their B-frame delays differ."""
    pts = np.concatenate([one.pts for one in placements])
    delay, ordered, index = _reorder_delay(pts), np.sort(pts), np.arange(len(pts))
    dts = np.concatenate([ordered[:delay] - (ordered[delay] - ordered[0]), ordered[: len(pts) - delay]])
    return np.asarray(np.minimum.accumulate((dts - index)[::-1])[::-1] + index, np.int64)  # despite repeated PTS


def _reorder_delay(pts: Ticks) -> int:
    """Return by how many frames decoding has to run ahead of display."""
    return int(np.max(np.arange(len(pts)) - np.argsort(np.argsort(pts, kind="stable"))))


def place_audio(placements: Sequence[Placement], number: int, time_base: Fraction) -> AudioPlan:
    """Plan the audio track that is `ChapterFile.tracks[number]` in each chapter."""
    indices = [one.scan.chapter.tracks[number].index for one in placements]
    parameters = {one.scan.chapter.extradata[index] for one, index in zip(placements, indices, strict=True)}
    tracks = [(one, one.scan.audio.get(index)) for one, index in zip(placements, indices, strict=True)]
    if len(parameters) == 1 and (offsets_s := _gapless_offsets_s(tracks, time_base)):
        return AudioPlan(offsets_s, None)
    stops_s: list[Fraction | float] = []
    for (before, earlier), (place, later) in pairwise(tracks):
        # Where both chapters have audio, padding lies after the video's join and priming before it.
        stop_s = place.start_s if later is None else max(place.start_s, later.start_s + place.offset_s)
        stops_s.append(stop_s if earlier is None else min(stop_s, earlier.end_s + before.offset_s))
    return AudioPlan([one.offset_s for one in placements], [*stops_s, math.inf])


def _gapless_offsets_s(tracks: Sequence[tuple[Placement, AudioExtent | None]], time_base: Fraction) -> list[Fraction]:
    """Return the offsets at which each chapter's packets follow those before; none if that would break the sync."""
    offsets_s: list[Fraction] = []
    end_s: Fraction | None = None
    for place, extent in tracks:
        if extent is None:
            return []
        offset_s = place.offset_s if end_s is None else end_s - extent.start_s
        if abs(offset_s - place.offset_s) >= _tolerance_s(place.scan, extent, time_base):
            return []
        offsets_s.append(offset_s)
        end_s = extent.end_s + offset_s
    return offsets_s


def _tolerance_s(scan: Scan, extent: AudioExtent, time_base: Fraction) -> Fraction:
    """Return how far audio that continues the previous chapter's may be from its stated time."""
    if extent.start_s != int(scan.pts.min()) * time_base:
        return STATED_OFFSET_ERROR_S
    return min(max(extent.packet_s, UNSTATED_OFFSET_S_MIN), UNSTATED_OFFSET_S_MAX)
