"""Put the packets of all tracks on one timeline, where the clock of a recording restarts or jumps.

Transport and program streams that were joined, spliced or recorded across a restart of the sender consist of *sections*
with clocks of their own. The video decides where a section lies: its first frame follows the last frame of the section
before. All tracks of a section get the same offset, so they stay in step however many sections there are.

A gap is no jump if another track plays through it, or if a live source has really paused for that long.
"""

import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

# These keep the clock of their sender. In other files, a step forward is a pause of the video.
SENDER_CLOCK_DEMUXERS = ("mpegts", "mpeg")
# These store the duration of each packet, or count the frames, so their timestamps cannot restart.
_COUNTING_DEMUXERS = ("mov", "avi", "mxf", "dv", "yuv4mpegpipe", "ser", "gif")
JUMP_S_MIN = 10.0  # of a step forward; FFmpeg's `dts_delta_threshold`
PAUSE_S_MAX = 600.0  # a longer one is taken for a jump without further evidence
REORDER_FRAMES_MAX = 16  # of H.264 and HEVC: badly written decoding times step back by up to so many frames
STRAY_FRAMES_MAX = 4  # wrong timestamps in a row, after which the video returns to its clock
INTERLEAVE_S_MAX = 2.0  # between the places at which two tracks enter a section
# Of priming and padding, which overlap at every join. For more audio than this, the next section is delayed.
AUDIO_OVERLAP_S_MAX = 0.1
LOOK_AHEAD_PACKETS_MAX, LOOK_AHEAD_BYTES_MAX = 1000, 64 << 20
_SECTIONS_KEPT = 3  # in which a track that lags behind the video may still be
_DEFAULT_RATE = 25


def may_restart(container: Any) -> bool:
    """Return whether the timestamps of an open container need `ClockRepair`."""
    return container.format.name.partition(",")[0] not in _COUNTING_DEMUXERS


def stated_rate(stream: Any) -> Any:
    """Return the frame rate of a stream, or None. The average that FFmpeg gives for raw DV is the rate of its clock."""
    return (stream.container.format.name != "dv" and stream.average_rate) or stream.guessed_rate


@dataclass(slots=True)
class _Track:
    """The state of one track. Times are in seconds, and those of the input unless stated otherwise."""

    kind: str
    """"video" for the main video, "audio", or "other" for a track that may pause at any time."""
    unit_s: float
    """Of its timestamps."""
    section: int
    offset_s: Fraction
    """That of its section, unless the track has left the clock of the others."""
    last_s: float = math.nan
    """The decoding time of its last packet."""
    duration_s: float = 0.0
    """Of its last packet."""
    end_s: float = -math.inf
    """Until when it is presented."""
    seen_at_s: float = math.nan
    """The repaired time of all tracks at its last packet."""
    waited_s: float = 0.0
    """How long the source had been waited for, in total, at its last packet."""
    has_dts: bool = False
    """Whether its last packet had one. The first packets of reordered video in Matroska have none."""
    lacks_pts: bool = False
    is_joining: bool = False
    """Whether it is audio whose packets still overlap those of the previous section, which end at `joined_end_s`."""
    joined_end_s: float = 0.0
    excess_s: float = 0.0
    """By how much the audio that was kept is longer than the timeline. The next join makes up for it."""

    def time_of(self, packet: Any) -> float | None:
        """Return the decoding time of a packet, or else its presentation time."""
        stamp = packet.pts if packet.dts is None else packet.dts
        return None if stamp is None else float(stamp * self.unit_s)

    def continues_at(self, time_s: float) -> bool:
        """Return whether a time is on the clock of the last packet."""
        return 0 < time_s - self.last_s < JUMP_S_MIN

    def advance(self, packet: Any, time_s: float, default_duration_s: float) -> None:
        """Take note of the next packet."""
        self.last_s, self.duration_s = time_s, (packet.duration or 0) * self.unit_s or default_duration_s
        self.has_dts = packet.dts is not None
        self.lacks_pts |= packet.pts is None
        shown_s = time_s if packet.pts is None else packet.pts * self.unit_s
        self.end_s = max(self.end_s, shown_s + self.duration_s)


class ClockRepair:
    """Shifts the timestamps of packets in place. Those of an intact recording are neither changed nor delayed.

    Args:
        video: PyAV's stream of the main video.
        is_sent: Whether the clock is that of a network sender, whatever the container.
        clock: The time in seconds, for a source that is read while it is recorded.
    """

    def __init__(self, video: Any, *, is_sent: bool = False, clock: Callable[[], float] = lambda: 0.0) -> None:
        self.jumps = 0
        """How often the video has left its clock so far."""
        self._video_index, self._time_base = video.index, Fraction(video.time_base)
        self._interval_s = float(1 / Fraction(stated_rate(video) or _DEFAULT_RATE))
        self._may_jump_forward = is_sent or video.container.format.name in SENDER_CLOCK_DEMUXERS
        self._clock, self._waited_s = clock, 0.0
        self._offsets_s = {0: Fraction(0)}  # of the latest sections, by their number
        self._section = 0
        self._tracks: dict[int, _Track] = {}
        self._now_s = math.nan  # the repaired time that the video or an audio track has reached
        self._source: Iterator[Any] = iter(())
        self._ahead: deque[Any] = deque()
        self._error: Exception | None = None

    def repair(self, packets: Iterable[Any]) -> Iterator[Any]:
        """Yield the non-empty packets of all tracks, in their order, without the audio that overlaps at a join.

        An error of `packets` is raised after all packets before it.
        """
        self._source = (packet for packet in packets if packet.size)
        while self._ahead or self._read():
            packet = self._ahead.popleft()
            if self._place(packet):
                yield packet
        if self._error is not None:
            raise self._error

    def _read(self) -> bool:
        """Append a packet to the look-ahead. Return False if there is none."""
        start_s = self._clock()
        try:
            packet = next(self._source, None)
        except Exception as error:  # noqa: BLE001 - raised again by `repair`
            packet, self._error = None, error
        self._waited_s += self._clock() - start_s
        if packet is not None:
            self._ahead.append(packet)
        return packet is not None

    def _look_ahead(self, current: Any) -> Iterator[Any]:
        """Yield the current packet, and those within which all tracks would enter a section that begins here."""
        yield current
        frames_left = INTERLEAVE_S_MAX / self._interval_s + 2 * STRAY_FRAMES_MAX
        bytes_left = LOOK_AHEAD_BYTES_MAX
        for position in range(LOOK_AHEAD_PACKETS_MAX):
            if min(frames_left, bytes_left) <= 0 or (position == len(self._ahead) and not self._read()):
                return
            packet = self._ahead[position]
            frames_left -= packet.stream_index == self._video_index
            bytes_left -= packet.size
            yield packet

    def _place(self, packet: Any) -> bool:
        """Shift a packet to the repaired timeline, and return whether it is kept."""
        track = self._tracks.get(packet.stream_index) or self._add_track(packet)
        time_s = track.time_of(packet)
        if time_s is None:
            return True
        offset_s = self._choose_offset(track, packet, time_s)
        if offset_s is not track.offset_s:
            self.jumps += track.kind == "video"
            track.is_joining, track.joined_end_s = track.kind == "audio", track.end_s + track.offset_s + track.excess_s
            track.offset_s, track.end_s = offset_s, -math.inf
        track.advance(packet, time_s, self._interval_s if track.kind == "video" else 0.0)
        repaired_s = time_s + offset_s if offset_s else time_s
        if track.kind != "other" and not repaired_s <= self._now_s:
            self._now_s = repaired_s
        track.seen_at_s, track.waited_s = self._now_s, self._waited_s
        if offset_s:
            ticks = round(offset_s / Fraction(packet.time_base))
            packet.pts, packet.dts = (None if stamp is None else stamp + ticks for stamp in (packet.pts, packet.dts))
        if track.is_joining:
            overlap_s = track.joined_end_s - repaired_s
            track.is_joining = overlap_s > track.duration_s / 2
            track.excess_s = overlap_s if abs(overlap_s) <= track.duration_s / 2 else 0.0
        return not track.is_joining

    def _add_track(self, packet: Any) -> _Track:
        is_video = packet.stream_index == self._video_index
        kind = "video" if is_video else "audio" if packet.stream.type == "audio" else "other"
        section = min(self._offsets_s)
        track = _Track(kind, float(packet.time_base or 0), section, self._offsets_s[section])
        return self._tracks.setdefault(packet.stream_index, track)

    def _choose_offset(self, track: _Track, packet: Any, time_s: float) -> Fraction:
        """Return the offset of a packet, and move its track to the section that it belongs to."""
        is_jump = self._is_jump(track, packet, time_s, self._now_s)
        if not is_jump and track.section == self._section:
            return track.offset_s
        if is_jump and track.section == self._section and not self._is_return(track, time_s):
            self._open_section(packet)
        if track.kind == "video" and not is_jump:
            return track.offset_s
        is_running = track.kind != "other" and self._now_s - track.seen_at_s < INTERLEAVE_S_MAX
        expected_s = track.last_s + track.duration_s + track.offset_s if is_running else self._now_s

        def distance_s(section: int) -> float:
            is_left = section == track.section and time_s < track.last_s and self._offsets_s[section] is track.offset_s
            return math.inf if is_left else abs(time_s + self._offsets_s[section] - expected_s)

        sections = [section for section in self._offsets_s if section >= track.section]
        track.section = self._section if track.kind == "video" else min(sections, key=distance_s)
        offset_s = self._offsets_s[track.section]
        error_s = time_s + offset_s - self._now_s
        # Audio may lag far behind the video in a file that is badly interleaved, but it does not step back there.
        is_stray = abs(error_s) > JUMP_S_MIN and (time_s < track.last_s or error_s > 0)
        if is_jump and is_running and is_stray and self._is_alone(track, packet, error_s):
            return self._in_ticks(expected_s - time_s)
        return offset_s

    def _is_jump(self, track: _Track, packet: Any, time_s: float, now_s: float) -> bool:
        """Return whether a packet does not continue its track. The first one does."""
        if track.kind == "video" and (packet.dts is None or not track.has_dts):
            return False
        step_s = time_s - track.last_s
        if step_s > 0:
            elapsed_s = max(now_s - track.seen_at_s, self._waited_s - track.waited_s)
            return step_s - elapsed_s > max(JUMP_S_MIN, REORDER_FRAMES_MAX * self._interval_s)
        if track.kind != "video":
            return -step_s > track.duration_s
        frames_max = STRAY_FRAMES_MAX + 1 if packet.is_keyframe else REORDER_FRAMES_MAX
        return -step_s > frames_max * self._interval_s

    def _is_return(self, track: _Track, time_s: float) -> bool:
        """Return whether a track with stray timestamps is back on the clock of its section."""
        offset_s = self._offsets_s[track.section]
        return track.offset_s is not offset_s and abs(time_s + offset_s - self._now_s) < JUMP_S_MIN

    def _is_alone(self, track: _Track, packet: Any, error_s: float) -> bool:
        """Return whether a packet that is far from the other tracks is wrong, rather than the end of a pause of all."""
        if error_s < 0:
            return True
        later_frames_s = self._later_frames_s(packet)
        if track.kind == "video":
            return any(map(track.continues_at, later_frames_s))
        near_s = self._now_s + error_s - JUMP_S_MIN - self._offsets_s[self._section]
        is_video_near = any(later_s > near_s for later_s in later_frames_s)
        return not is_video_near and (self._may_jump_forward or error_s > PAUSE_S_MAX)

    def _later_frames_s(self, packet: Any) -> Iterator[float]:
        """Yield the input times of the video's packets in the look-ahead, but only a few for a packet of the video."""
        video, left = self._tracks.get(self._video_index), STRAY_FRAMES_MAX + 1
        for later in self._look_ahead(packet):
            if video and later.stream_index == self._video_index and (time_s := video.time_of(later)) is not None:
                yield time_s
                left -= packet.stream_index == self._video_index
            if not left:
                return

    def _open_section(self, current: Any) -> None:
        """Begin a section if the video jumps at this packet or soon after it, and does not return."""
        if self._video_index not in self._tracks:
            return
        before, after = self._split_at_jumps(current)
        old, frames = before[self._video_index], after.pop(self._video_index, [])
        times_s = [time_s for frame in frames if (time_s := old.time_of(frame)) is not None]
        if not frames or any(map(old.continues_at, times_s)):
            return
        if (step_s := times_s[0] - old.last_s) > 0:
            # A new recording begins with a key frame, and a still screen does not interrupt the audio.
            is_evident = frames[0].is_keyframe or bool(after) or step_s > PAUSE_S_MAX
            if not (self._may_jump_forward and is_evident):
                return
        shown_s = [frame.pts * old.unit_s for frame in frames if frame.pts is not None]
        offset_s = old.end_s + old.offset_s - min(shown_s or times_s)
        if old.lacks_pts:
            offset_s = max(offset_s, old.last_s + old.duration_s + old.offset_s - times_s[0])
        overlaps_s = [
            audio.end_s + audio.offset_s - ((audio.time_of(packets[0]) or 0.0) + offset_s)
            for index, packets in after.items()
            if (audio := before[index])
        ]
        if AUDIO_OVERLAP_S_MAX < (overlap_s := max(overlaps_s, default=0.0)) < JUMP_S_MIN:
            offset_s += math.ceil(round(overlap_s / self._interval_s, 3)) * self._interval_s
        self._section += 1
        self._offsets_s[self._section] = self._in_ticks(offset_s)
        self._offsets_s.pop(self._section - _SECTIONS_KEPT, None)
        for track in self._tracks.values():
            track.section = max(track.section, min(self._offsets_s))

    def _split_at_jumps(self, current: Any) -> tuple[dict[int, _Track], dict[int, list[Any]]]:
        """Return the video and audio tracks as they are at their next jump, and their first packets after it."""
        before = {
            index: replace(track)
            for index, track in self._tracks.items()
            if track.kind == "video" or (track.kind == "audio" and self._now_s - track.seen_at_s < INTERLEAVE_S_MAX)
        }
        after: dict[int, list[Any]] = {}
        now_s = self._now_s
        for packet in self._look_ahead(current):
            index, track = packet.stream_index, before.get(packet.stream_index)
            if track is None or (time_s := track.time_of(packet)) is None:
                continue
            if index in after or self._is_jump(track, packet, time_s, now_s):
                after.setdefault(index, []).append(packet)
            else:
                track.advance(packet, time_s, track.duration_s)
                now_s = track.seen_at_s = max(now_s, time_s + track.offset_s)
            if len(after) == len(before) and len(after[self._video_index]) > STRAY_FRAMES_MAX:
                break
        if self._video_index in after:  # later ones may belong to yet another section
            del after[self._video_index][STRAY_FRAMES_MAX + 1 :]
        return before, after

    def _in_ticks(self, offset_s: float) -> Fraction:
        return round(offset_s / self._time_base) * self._time_base
