"""Copy or convert the tracks other than the main video, interleaved with the video that is written."""

import math
from collections import Counter
from collections.abc import Iterable
from fractions import Fraction
from typing import Any

import av
from av.stream import Disposition

from stabilize.notes import output as output_notes
from stabilize.notes.note import Note
from stabilize.video.audio.ambisonics import Ambisonics, audio_number
from stabilize.video.audio.transcode import AudioTranscoder
from stabilize.video.decode.open_input import reopen
from stabilize.video.encode.copied_streams import VideoCut, add_copied_stream
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.streams import output_tags
from stabilize.video.encode.subtitles import SubtitleConverter
from stabilize.video.encode.track_plan import TrackPlan, describe_track, is_regenerated
from stabilize.video.probe import MediaInfo, Track
from stabilize.video.speed import TimeMap
from stabilize.video.tracks import PassedTracks, TrackPackets

FINE_TICKS = 1000  # per tick of a retimed track
_COVER_TYPES = {"mjpeg": (".jpg", "image/jpeg"), "png": (".png", "image/png")}


class TrackCopy:
    """Writes the tracks of `source`, an open container, into `output`, as the plan says.

    Create it before the header of the output is written, then call `start` with the source of the packets. Raises
    FFmpeg's errors and ValueError for a track that cannot be set up, which `track_trial` finds beforehand.
    """

    def __init__(self, source: Any, output: Any, output_plan: OutputPlan) -> None:
        info, container = output_plan.info, output_plan.container
        self.warnings: list[Note] = []
        self.copied_packets = 0
        """How many packets the muxer has taken, not counting those of converted audio."""
        self.packet_error: Exception | None = None
        """Why the muxer has refused the last packet that it did not take."""
        self.ambisonics: dict[int, Ambisonics] = {}
        """The formats of a sphere's ambisonic tracks, by their `audio_number` in the output."""
        self.data_codes: list[str] = []
        """The four-character codes of the data tracks that are copied, in order."""
        self._output = output
        self._container = container
        self._info = info
        # Matroska has no negative times. Its demuxer derives them from a delay that the copied track keeps.
        from_matroska = info.container.startswith("matroska") and container.sound_times
        self._keep_negative = container.negative_times or from_matroska
        self._keeps_priming = container.negative_times or container.is_matroska  # of re-encoded audio
        self._is_fragmented = output_plan.is_recording and container.is_quicktime
        self._is_late = container.early_header
        self._adts: dict[int, Any] = {}
        self._failed_packets: Counter[int] = Counter()
        self._targets: dict[int, Any] = {}
        self._packets: TrackPackets = PassedTracks()  # empty until `start`
        self._start_s, self._stop_s = trim_range_s(info)
        self._covers = {track.index for track in info.tracks if track.is_cover}
        self._videos: dict[int, VideoCut] = {}
        self._audio: dict[int, AudioTranscoder] = {}
        self._subtitles: dict[int, SubtitleConverter] = {}
        for plan in output_plan.tracks:
            if plan.is_lost:
                self._warn(plan, output_notes.track_left_out(describe_track(plan.track), str(plan.reason)))
            elif plan.codec:
                self._convert(source.streams[plan.track.index], plan)
            elif not is_regenerated(plan.track, container):
                self._add(source.streams[plan.track.index], plan.track)
            target = self._targets.get(plan.track.index)
            if info.scene_rotation and plan.track.ambisonics and plan.keeps_channels and target is not None:
                self.ambisonics[audio_number(target)] = plan.track.ambisonics

    @property
    def indices(self) -> frozenset[int]:
        """Indices of the tracks whose packets are copied."""
        return frozenset(
            self._targets.keys() & {track.index for track in self._info.tracks if track.kind != "attachment"}
        )

    def start(self, packets: TrackPackets) -> None:
        """Set the source of the packets."""
        self._packets = packets

    def _warn(self, plan: TrackPlan, warning: Note) -> None:
        if not (plan.note or plan.is_requested):  # a note is part of the output plan
            self.warnings.append(warning)

    def _add(self, stream: Any, track: Track) -> None:
        if track.is_cover and self._container.attachments:
            self._attach(stream, track)
            return
        target = add_copied_stream(self._output, stream, track, self._container)
        if self._is_fragmented and track.codec == "aac" and not stream.codec_context.extradata:
            # AAC of a transport stream: FFmpeg inserts this filter by itself only for an ordinary MP4.
            self._adts[stream.index] = av.BitStreamFilterContext("aac_adtstoasc", stream)
        self._add_tags(target, stream)
        if track.kind == "data":
            self.data_codes.append(track.tag)
        elif track.kind == "video" and not track.is_cover:
            target.disposition &= ~Disposition.default  # players are to choose the stabilised track
            # Frames that the input itself hides before its start can stay hidden.
            keeps_lead = self._container.negative_times and not self._info.skipped_s
            start_s = -math.inf if keeps_lead else max(self._start_s, self._info.origin_s)
            self._videos[stream.index] = VideoCut(start_s, self._stop_s)

    def _add_tags(self, target: Any, stream: Any) -> None:
        target.metadata.update(output_tags(stream.metadata, self._info))
        target.disposition = stream.disposition
        self._targets[stream.index] = target

    def _convert(self, stream: Any, plan: TrackPlan) -> None:
        """Set up the conversion of an audio or subtitle track."""
        index = stream.index
        if plan.track.kind == "audio":
            pace = self._info.pace
            ends_s = Fraction(pace.filmed(self._info.origin_s)), pace.filmed(self._stop_s)
            self._audio[index] = AudioTranscoder(
                stream,
                self._output,
                plan.codec,
                *ends_s,
                pace,
                self._info.pitch,
                may_begin_late=self._is_late,
                rotation=self._info.scene_rotation if plan.is_rotated else None,
                remix=plan.remix,
            )
        else:
            self._subtitles[index] = SubtitleConverter(stream, self._output, plan.codec)
        self._warn(plan, output_notes.track_converted(describe_track(plan.track), plan.codec, str(plan.reason)))
        self._add_tags((self._audio.get(index) or self._subtitles[index]).stream, stream)

    def _attach(self, stream: Any, track: Track) -> None:
        """Copy a cover image as an attachment, as Matroska stores it."""
        tags = {key.lower(): value for key, value in stream.metadata.items()}
        suffix, kind = _COVER_TYPES[track.codec]
        with reopen(self._info) as again:  # needed before the header; the shared input is not to be read ahead
            container = again.container
            packet = next((p for p in container.demux(container.streams[track.index]) if p.size), None)
        if packet is not None:
            self._output.add_attachment(tags.get("filename", f"cover{suffix}"), kind, bytes(packet))

    def copy_until(self, time_s: Fraction | None) -> None:
        """Copy all packets up to a time; None: all that are left. Raises FFmpeg's error for a full disk."""
        for packet in self._packets.take_until(time_s):
            self._copy(packet)

    def finish(self) -> None:
        """Copy the remaining packets, after the source has been read to its end. Raises like `copy_until`."""
        self.copy_until(None)
        if self._packets.is_cut_short:
            self.warnings.append(output_notes.tracks_end_early())
        for converter in self._audio.values():
            self._write_audio(converter.finish())
        for index, count in sorted(self._failed_packets.items()):
            self.warnings.append(output_notes.packets_not_copied(index, count))

    def _copy(self, packet: Any) -> None:
        index = packet.stream_index
        if index in self._audio:
            self._write_audio(self._audio[index].convert(packet))
            return
        if not self._info.pace.is_as_filmed:
            stretch_packet(packet, self._info.pace)
        if index in self._videos:
            if self._videos[index].keeps(packet):
                shift_packet(packet, self._info.origin_s)
                self._write(packet)
            return
        if index not in self._covers:
            if self._info.is_part and not self._fit_into_part(packet):
                return
            shift_packet(packet, self._info.origin_s)
        if not self._keep_negative and packet.stream.type == "subtitle" and not packet.duration:
            # The parts of a bitmap subtitle, such as AVCHD's date, come before the frame from which it is shown.
            packet.pts, packet.dts = (time and max(time, 0) for time in (packet.pts, packet.dts))
        if not self._keep_negative and packet.pts is not None and packet.pts < 0:
            return  # encoder priming: if copied, the muxer would shift all other tracks
        if packet.size == 2 and packet.stream.name == "mov_text":
            return  # end of a text: the muxer writes its own
        if packet.stream.type == "data" and not packet.duration:
            packet.duration = 1  # an MP4's edit list would hide a last sample without duration
        self._write(packet)

    def _write(self, packet: Any) -> None:
        index = packet.stream_index
        try:
            written = self._subtitles[index].convert(packet) if index in self._subtitles else packet
            if index in self._adts:
                time_base = packet.time_base
                (written,) = self._adts[index].filter(packet)
                written.time_base = time_base
            if written is not None:
                written.stream = self._targets[index]
                self._output.mux(written)
                self.copied_packets += 1
        except (av.ArgumentError, av.InvalidDataError) as error:
            self.packet_error = error
            self._failed_packets[index] += 1

    def _write_audio(self, packets: Iterable[Any]) -> None:
        for packet in packets:
            if packet.pts >= 0 or self._keeps_priming:
                self._output.mux(packet)

    def _fit_into_part(self, packet: Any) -> bool:
        """Return whether a packet lies in the selected range, and clip subtitles to it."""
        if packet.pts is None:
            return False
        begin_s = packet.pts * packet.time_base
        end_s = begin_s + (packet.duration or 0) * packet.time_base
        if begin_s >= self._stop_s or (end_s if packet.stream.type == "subtitle" else begin_s) < self._start_s:
            return False
        if packet.stream.type == "subtitle" and packet.duration:
            shown_s = max(begin_s, self._start_s), min(end_s, self._stop_s)
            packet.pts = packet.dts = math.ceil(shown_s[0] / packet.time_base)
            packet.duration = max(math.floor((shown_s[1] - shown_s[0]) / packet.time_base), 1)
        return True


def trim_range_s(info: MediaInfo) -> tuple[Fraction, Fraction | float]:
    """Return the start and end of the selected range in s, on the clock of `info`."""
    span, time_base = info.span, info.video.time_base
    return (span.start or 0) * time_base, math.inf if span.stop is None else span.stop * time_base


def stretch_packet(packet: Any, pace: TimeMap) -> None:
    """Retime a packet in place: map its timestamps and duration to the output speed."""
    unit, fine = packet.time_base, packet.time_base / FINE_TICKS
    begin, end = packet.pts, None if packet.pts is None else packet.pts + (packet.duration or 0)
    packet.pts, stop, packet.dts = (
        None if time is None else round(pace.shown(time * unit) / fine) for time in (begin, end, packet.dts)
    )
    packet.duration, packet.time_base = 0 if stop is None else stop - packet.pts, fine


def shift_packet(packet: Any, start_s: Fraction) -> None:
    """Subtract `start_s` from the timestamps of a packet, in place."""
    ticks = round(start_s / packet.time_base)
    if packet.pts is not None:
        packet.pts -= ticks
    if packet.dts is not None:
        packet.dts -= ticks
