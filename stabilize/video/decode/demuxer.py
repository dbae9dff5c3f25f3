"""Read and seek the packets of a file on the one timeline that all its tracks share (`files.clock_repair`)."""

import math
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

import av

from stabilize.files.clock_repair import ClockRepair, may_restart
from stabilize.video.decode.container import keep_stored_times

KEY_FRAME_INTERVAL_S_MAX = 12.0  # x264 and x265 write a key frame every 250 frames


class Demuxer:
    """The packets of an open file that has no other reader.

    Args:
        container: PyAV's container.
        video: Its main video stream.
        has_time_jumps: `MediaInfo.has_time_jumps`. FFmpeg cannot seek in such a file, so packets are skipped instead.
        generates_pts: Whether FFmpeg may guess missing presentation times, which is enough for samples of a video.
    """

    def __init__(self, container: Any, video: Any, *, has_time_jumps: bool, generates_pts: bool = False) -> None:
        if has_time_jumps or not generates_pts:  # its guesses reach across a jump
            keep_stored_times(container)
        self._container, self._video, self._has_time_jumps = container, video, has_time_jumps
        self.reads_all_tracks = may_restart(container)
        """Whether no stream may be discarded, because the timeline depends on all of them."""
        self._repair = ClockRepair(video)
        self._all_packets: Iterator[Any] | None = None
        self._skip_until_s = -math.inf

    @property
    def unexpected_jumps(self) -> int:
        """The jumps since the last seek that the probe did not find. Times after a seek may then be wrong."""
        return 0 if self._has_time_jumps else self._repair.jumps

    def seek(self, time_s: float, video_pts: int | None = None) -> None:
        """Continue before a time, which `video_pts` may state exactly. Raises FFmpeg's errors.

        A file with time jumps never goes back, and continues at any packet, which need not be a key frame.
        """
        if self._has_time_jumps:
            self._skip_until_s = time_s - KEY_FRAME_INTERVAL_S_MAX
            return
        self._repair, self._all_packets = ClockRepair(self._video), None
        if video_pts is None:
            self._container.seek(int(time_s * av.time_base))
        else:
            self._container.seek(video_pts, stream=self._video)

    def packets(self, streams: Iterable[Any] | None = None) -> Iterator[Any]:
        """Yield the non-empty packets of some streams, or of all. Raises FFmpeg's errors."""
        streams = list(self._container.streams if streams is None else streams)
        if not self.reads_all_tracks:
            yield from (packet for packet in self._container.demux(streams) if packet.size)
            return
        wanted = {stream.index for stream in streams}
        self._all_packets = self._all_packets or self._repair.repair(self._container.demux())
        for packet in self._all_packets:
            if self._skip_until_s > -math.inf:
                is_video = packet.stream_index == self._video.index
                if not (is_video and packet.pts is not None and packet.pts * packet.time_base >= self._skip_until_s):
                    continue
                self._skip_until_s = -math.inf
            if packet.stream_index in wanted:
                yield packet

    def frames_from(self, time_s: float | None) -> Iterator[Any]:
        """Yield PyAV's frames from a key frame near a time, or from the current place. Raises FFmpeg's errors."""
        if time_s is not None:
            self._video.codec_context.flush_buffers()
            with suppress(av.FFmpegError):  # go on from the current place
                self.seek(time_s + KEY_FRAME_INTERVAL_S_MAX * self._has_time_jumps)
        has_begun = time_s is None or not self._has_time_jumps
        for packet in self.packets([self._video]):
            has_begun = has_begun or packet.is_keyframe
            if has_begun:
                yield from self._decode(packet)
        yield from self._decode(None)

    def _decode(self, packet: Any) -> Iterator[Any]:
        for frame in self._video.codec_context.decode(packet):
            frame.pts, frame.time_base = frame.dts if frame.pts is None else frame.pts, self._video.time_base
            yield frame
