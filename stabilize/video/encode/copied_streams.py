"""Set up the stream of a track that is copied, and cut a copied video track at its key frames."""

from __future__ import annotations

import io
from fractions import Fraction
from typing import Any

import av

from stabilize.video.encode.containers import Container
from stabilize.video.encode.track_plan import needs_description
from stabilize.video.probe import Track


def add_copied_stream(output: Any, stream: Any, track: Track, container: Container) -> Any:
    """Add a stream for the packets of another one. Raises FFmpeg's errors and ValueError if the muxer refuses it."""
    if needs_description(track, container):
        return _add_gopro_data(output, stream.time_base)
    if track.kind != "video" or track.is_cover:
        return output.add_stream_from_template(stream)
    target = output.add_stream_from_template(stream, opaque=True)
    if track.codec == "hevc" and container.is_quicktime:
        target.codec_context.codec_tag = "hvc1"  # Apple's players do not open hev1
    return target


def _add_gopro_data(output: Any, time_base: Fraction) -> Any:
    """Add a data stream with GoPro's code. PyAV can set a code only from a template, so one is made in memory."""
    file = io.BytesIO()
    with av.open(file, "w", format="mp4") as sample:
        packet: Any = av.Packet(bytes(4))
        packet.stream = sample.add_data_stream("bin_data")
        packet.stream.time_base = packet.time_base = time_base
        packet.pts, packet.dts, packet.duration = 0, 0, 1
        sample.mux(packet)
    file.seek(0)
    with av.open(file, "r", format="mp4") as template:
        return output.add_stream_from_template(template.streams[0])


class VideoCut:
    """Selects the packets of a video track that is copied from `start_s` to `stop_s`.

    Decoding must begin at a key frame. If the output `has_edit_list`, that is the last one before the start, and the
    frames up to the start are hidden. Otherwise it is the first one after the start.
    """

    def __init__(self, start_s: Fraction, stop_s: Fraction | float, *, has_edit_list: bool) -> None:
        self._start_s, self._stop_s, self._has_edit_list = start_s, stop_s, has_edit_list
        self._since_key_frame: list[Any] = []
        self._has_begun = False

    def feed(self, packet: Any) -> list[Any]:
        """Take the next packet, and return those that are to be written now."""
        if packet.pts is None:
            return []
        decoded_s = (packet.pts if packet.dts is None else packet.dts) * packet.time_base
        if decoded_s >= self._stop_s:
            return []
        if self._has_begun:
            return [packet]
        is_shown = packet.pts * packet.time_base >= self._start_s
        if packet.is_keyframe and (is_shown or self._has_edit_list):
            self._since_key_frame = [packet]
        elif self._since_key_frame:
            self._since_key_frame.append(packet)
        self._has_begun = is_shown and bool(self._since_key_frame)
        return self._since_key_frame if self._has_begun else []
