"""Set up the stream of a track that is copied, and cut a copied video track at its key frames."""

import io
from fractions import Fraction
from typing import Any

import av

from stabilize.video.audio.layouts import names_speakers, usual_layout
from stabilize.video.encode.containers import Container
from stabilize.video.encode.track_plan import needs_description
from stabilize.video.probe import Track


def add_copied_stream(output: Any, stream: Any, track: Track, container: Container) -> Any:
    """Add a stream for the packets of another one. Raises FFmpeg's errors and ValueError if the muxer refuses it."""
    if needs_description(track, container):
        return _add_gopro_data(output, stream.time_base)
    if track.kind == "audio":
        target = output.add_stream_from_template(stream)
        if container.needs_layout and track.codec.startswith("pcm") and not names_speakers(stream.codec_context.layout):
            target.codec_context.layout = usual_layout(track.channels)
        return target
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

    It keeps no frame outside of that range, which an edit list would only hide. The copy therefore begins at the first
    key frame in the range, and ends before the first packet beyond it, on which later ones may depend.
    """

    def __init__(self, start_s: Fraction | float, stop_s: Fraction | float) -> None:
        self._start_s, self._stop_s = start_s, stop_s
        self._has_begun = self._has_ended = False

    def keeps(self, packet: Any) -> bool:
        """Take the next packet, and return whether it is to be written."""
        if packet.pts is None:
            return False
        time_s = packet.pts * packet.time_base
        is_after_start = bool(time_s >= self._start_s)
        self._has_begun |= is_after_start and packet.is_keyframe
        self._has_ended |= time_s >= self._stop_s
        return is_after_start and self._has_begun and not self._has_ended
