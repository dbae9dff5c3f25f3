"""Convert text subtitles to the codec of another container."""

from typing import Any


class SubtitleConverter:
    """Converts the packets of a text subtitle track. Raises FFmpeg's errors for unreadable subtitles."""

    def __init__(self, source: Any, output: Any, codec: str) -> None:
        self._decoder = source.codec_context
        self._decoder.open(strict=False)  # it then knows the header, which the encoder needs
        self.stream = output.add_stream(codec)
        self._encoder = self.stream.codec_context
        self._encoder.time_base = self.stream.time_base = source.time_base
        self._encoder.subtitle_header = self._decoder.subtitle_header

    def convert(self, packet: Any) -> Any:
        """Return the converted packet with the same timestamps, or None if it has no text."""
        texts = self._decoder.decode2(packet)
        if texts is None or not len(texts):
            return None
        converted = self._encoder.encode_subtitle(texts)
        converted.pts = converted.dts = packet.pts
        converted.duration, converted.time_base = packet.duration, packet.time_base
        return converted
