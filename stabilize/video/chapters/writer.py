"""Stream-copy placed chapters into one file. The same chapters always give the same bytes."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
from av.stream import Disposition

from stabilize.video.audio.transcode import AudioTranscoder
from stabilize.video.chapters.compatibility import joined_container
from stabilize.video.chapters.timeline import Placement, decoding_times, place_audio
from stabilize.video.decode.container import read_packets
from stabilize.video.decode.open_input import reopen
from stabilize.video.encode.containers import Container
from stabilize.video.encode.copied_streams import add_copied_stream
from stabilize.video.encode.encoder import with_payload
from stabilize.video.encode.remux import shift_packet
from stabilize.video.encode.streams import clean_metadata, set_timecode
from stabilize.video.metadata.camera_boxes import copy_descriptions, copy_user_data
from stabilize.video.metadata.camera_date import add_avi_date
from stabilize.video.metadata.matroska import set_pixel_aspect
from stabilize.video.metadata.recording_time import recording_date
from stabilize.video.probe import Track

_ENCODABLE = ("aac", "ac3", "eac3", "mp2", "mp3", "opus", "flac", "alac")
_MILLISECOND = Fraction(1, 1000)


class _JoinedTrack:
    """A track of the joined file other than the main video."""

    def __init__(self, output: Any, stream: Any, placements: Sequence[Placement], number: int, tick: Fraction) -> None:
        first = placements[0].scan.chapter
        track, (_, container) = first.tracks[number], joined_container(first.info)
        self._output = output
        audio = place_audio(placements, number, tick) if track.kind == "audio" else None
        self._offsets_s = audio.offsets_s if audio else [one.offset_s for one in placements]
        self._stops_s = (audio.stops_s if audio else None) or []
        self._offset_s = Fraction(0)
        self._last_s: Fraction | None = None
        self.converter = None
        if self._stops_s:
            self.converter = AudioTranscoder(stream, output, _audio_codec(track, container), Fraction(0), 0)
        self._target = self.converter.stream if self.converter else add_copied_stream(output, stream, track, container)
        self._target.metadata.update(clean_metadata(stream.metadata))
        self._target.disposition = stream.disposition
        self._is_video = track.kind == "video"
        self._needs_key_frame = True
        if self._is_video:
            self._target.disposition &= ~Disposition.default  # so that the same track is stabilised as in a chapter

    def start_chapter(self, number: int) -> None:
        self._offset_s = self._offsets_s[number]
        if self.converter is not None:
            self.converter.splice(self._offset_s, self._stops_s[number])

    def write(self, packet: Any) -> None:
        if packet.pts is None or (packet.size == 2 and packet.stream.name == "mov_text"):
            return  # the muxer ends each subtitle itself
        if self.converter is not None:
            self._output.mux(list(self.converter.convert(packet)))
            return
        shift_packet(packet, -self._offset_s)
        if self._is_video:
            self._write_video(packet)
            return
        time_s = packet.pts * Fraction(packet.time_base)
        if self._last_s is None or time_s > self._last_s or (time_s == self._last_s and _is_bitmap(packet)):
            self._last_s, packet.dts, packet.stream = time_s, packet.pts, self._target
            self._output.mux(packet)

    def _write_video(self, packet: Any) -> None:
        """Skip the packets that overlap the previous chapter, and those after them up to a key frame."""
        decoded_s = None if packet.dts is None else packet.dts * Fraction(packet.time_base)
        if decoded_s is not None and self._last_s is not None and decoded_s <= self._last_s:
            self._needs_key_frame = True
        elif packet.is_keyframe or not self._needs_key_frame:
            self._needs_key_frame, self._last_s, packet.stream = False, decoded_s, self._target
            self._output.mux(packet)

    def finish(self) -> None:
        if self.converter is not None:
            self._output.mux(list(self.converter.finish()))


def _is_bitmap(packet: Any) -> bool:
    """Whether a packet is a segment of a Blu-ray subtitle, of which several have one timestamp."""
    return bool(packet.stream.type == "subtitle" and packet.stream.codec_context.name == "pgssub")


def _audio_codec(track: Track, container: Container) -> str:
    """Return the codec in which audio is spliced: its own, if it has an encoder whose delay the container can state."""
    is_kept = track.codec.startswith("pcm_") or (container.sound_times and track.codec in _ENCODABLE)
    return track.codec if is_kept else container.sound[track.is_lossless]


def write_joined(
    placements: Sequence[Placement],
    prefixes: Sequence[bytes],
    tick: Fraction,
    target: Path,
    on_frame: Callable[[], None],
) -> list[int]:
    """Write the joined file, with the metadata of the first chapter. Raises FFmpeg's errors, OSError and ValueError.

    `prefixes` go before the key frames of each chapter, and `tick` is the time base of the video. Returns the stream
    indices, in the first chapter, of the audio tracks that had to be re-encoded.
    """
    first = placements[0].scan.chapter
    _, container = joined_container(first.info)
    options = _muxer_options(container, tick)
    with av.open(str(target), "w", format=container.muxer, container_options=options) as output:
        with reopen(first.info) as source:
            streams = source.container.streams
            video = _add_video(output, streams[first.info.video.index], container, tick)
            video.codec_context.sample_aspect_ratio = first.info.video.sample_aspect_ratio
            tracks = [_JoinedTrack(output, streams[t.index], placements, n, tick) for n, t in enumerate(first.tracks)]
            if any(track.kind == "video" for track in first.tracks):
                video.disposition |= Disposition.default
            output.metadata.update(clean_metadata(first.info.metadata))
            set_timecode(output, video, first.info.timecode, container)
            if container.chapters:
                output.set_chapters(list(_markers(placements)))
            output.start_encoding()
        dts = map(int, decoding_times(placements))
        for number, (place, prefix) in enumerate(zip(placements, prefixes, strict=True)):
            for track in tracks:
                track.start_chapter(number)
            for packet in _video_packets(place, prefix, tick, tracks):
                packet.dts, packet.stream = next(dts), video
                output.mux(packet)
                on_frame()
        for track in tracks:
            track.finish()
    if container.is_quicktime:
        copy_descriptions(first.info.path, target, [one.tag for one in first.tracks if one.kind == "data"])
        copy_user_data(first.info.path, target, first.info.camera_data, keeps_times=False, keeps_images=True)
    if container.is_matroska and first.info.video.sample_aspect_ratio != 1:
        set_pixel_aspect(target, first.info.video.sample_aspect_ratio)
    if container.muxer == "avi" and (date := recording_date(first.info.metadata)):
        add_avi_date(target, date)
    return [one.index for one, track in zip(first.tracks, tracks, strict=True) if track.converter is not None]


def _muxer_options(container: Container, tick: Fraction) -> dict[str, str]:
    options = {**dict(container.options), "fflags": "+bitexact", "strict": "unofficial"}  # the latter for HDR and 3-D
    if container.is_quicktime:
        scale = tick.denominator
        options |= {"video_track_timescale": str(scale), "movie_timescale": str(scale * max(1, 48000 // scale))}
        options["movflags"] = "use_metadata_tags"
    return options


def _add_video(output: Any, source: Any, container: Container, tick: Fraction) -> Any:
    stream = output.add_stream_from_template(source, opaque=True)
    stream.time_base, stream.disposition = tick, source.disposition
    stream.metadata.update(clean_metadata(source.metadata))
    if container.is_quicktime and source.average_rate:  # of the timecode; the bitstream may state only its tick rate
        stream.codec_context.framerate = source.average_rate
    if container.muxer in ("mov", "avi") and source.codec_context.name not in ("h264", "hevc", "rawvideo"):
        stream.codec_context.codec_tag = source.codec_context.codec_tag  # it selects the variant of ProRes, DV, MPEG-4
    return stream


def _video_packets(place: Placement, prefix: bytes, tick: Fraction, tracks: Iterable[_JoinedTrack]) -> Iterator[Any]:
    """Yield the video packets of a chapter with their joined PTS, and write the packets of its other tracks."""
    chapter = place.scan.chapter
    others = {one.index: track for one, track in zip(chapter.tracks, tracks, strict=True)}
    number = -1
    with reopen(chapter.info) as source:
        for packet in read_packets(source.container):
            if packet.stream_index in others:
                others[packet.stream_index].write(packet)
            elif packet.stream_index == chapter.info.video.index and (number := number + 1) in place.packets:
                duration = round((packet.duration or 0) * chapter.info.video.time_base / tick)
                copy = with_payload(packet, prefix + bytes(packet)) if prefix and packet.is_keyframe else packet
                copy.pts, copy.duration, copy.time_base = int(place.pts[number - place.packets.start]), duration, tick
                yield copy


def _markers(placements: Iterable[Placement]) -> Iterator[Any]:
    """Yield the chapter markers of all files, such as GoPro's highlights, on the joined timeline."""
    marked = ((place, marker) for place in placements for marker in place.scan.chapter.info.chapters)
    for number, (place, marker) in enumerate(marked, start=1):
        start, end = (max(round((s + place.offset_s) / _MILLISECOND), 0) for s in (marker.start_s, marker.end_s))
        yield {"id": number, "start": start, "end": end, "time_base": _MILLISECOND, "metadata": {"title": marker.title}}
