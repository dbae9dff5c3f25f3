"""Propose by the table of `containers` which tracks are copied, converted or left out. `track_trial` decides."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction

from stabilize.notes import output as output_notes
from stabilize.notes.messages import Message, Option
from stabilize.video.encode.containers import TEXT_SUBTITLES, Container
from stabilize.video.metadata.privacy import SHOWN_TRACK_KINDS
from stabilize.video.probe import MediaInfo, Track

_IN_SYNC_S = Fraction(1, 1000)  # largest audio offset that counts as in sync: the resolution of Matroska
_DESCRIBED_BY_PACKETS = {"ac3", "eac3", "truehd"}  # their MP4 header is made from the first packet
_TEXTS = TEXT_SUBTITLES | {"mov_text"}
_FILE_RECOVERY = "fdsc"  # GoPro's list of the packets in the input file
# Tracks that every clip of a camera has and that players do not need, by four-character code. Their loss is a note.
_AUXILIARY_DATA = {"mebx": "Apple's timed metadata", _FILE_RECOVERY: "GoPro's file recovery data"}
_SPATIAL_AUDIO = "apac"  # Apple's; FFmpeg has no decoder
REVEALING = "it could show what was trimmed, cropped or filtered out of the video"
_SURROUND_LAYOUTS = {6: "5.1", 8: "7.1"}  # by channels: those that nearly every encoder takes
_COVER_CODECS = frozenset({"mjpeg", "png"})


def refusal(track: Track, container: Container) -> str | None:
    """Return why the container cannot hold a track other than the main video; None if it can."""
    muxer = container.muxer
    if track.is_cover:
        is_supported = container.covers and track.codec in _COVER_CODECS
        return None if is_supported else f"{muxer} cannot hold this kind of cover image"
    if track.kind == "video":
        is_supported = track.is_described and track.codec in container.other_video
        return None if is_supported else f"this {muxer} output cannot hold a second video track in {track.codec}"
    if track.kind == "attachment":
        return None if container.attachments else f"{muxer} cannot hold attachments"
    if track.kind == "data":
        return _data_refusal(track, container)
    if track.kind == "audio" and track.codec in container.audio:
        return _audio_refusal(track, container)
    is_supported = track.kind == "subtitle" and track.codec in container.subtitle
    return None if is_supported else f"{muxer} cannot hold {track.codec} {track.kind}"


def _data_refusal(track: Track, container: Container) -> str | None:
    if track.tag == _FILE_RECOVERY:
        return "it describes the packets of the input file"
    is_listed = track.tag in container.data or track.codec in container.data
    if is_listed or is_regenerated(track, container) or needs_description(track, container):
        return None
    return f"this {container.muxer} output cannot hold {track.tag or track.codec} data"


def _audio_refusal(track: Track, container: Container) -> str | None:
    """Return why the container cannot hold audio, although it supports its codec; None if it can."""
    if track.ambisonics and track.ambisonics.is_in_bitstream and container.muxer == "mpegts":
        return "mpegts cannot hold ambisonic opus audio"
    if track.codec == "opus" and track.channels > max(_SURROUND_LAYOUTS) and container.muxer == "mpegts":
        return f"mpegts cannot hold opus audio with {track.channels} channels"  # its muxer writes an unreadable track
    if track.codec == "aac" and track.channels > 2 and container.muxer == "avi":
        return "avi cannot hold multichannel aac audio"  # a layout that the bitstream describes is lost
    if container.channels_max is not None and track.channels > container.channels_max:
        return f"many receivers of {container.muxer} take only {container.channels_max} channels"
    if track.codec == "mp3" and container.mp3_rates_hz and track.rate_hz not in container.mp3_rates_hz:
        return f"{container.muxer} cannot hold mp3 audio at {track.rate_hz} Hz"
    return None


def needs_description(track: Track, container: Container) -> bool:
    """Return whether a data track is muxed under GoPro's code, and gets its own in the finished file."""
    return track.kind == "data" and track.is_described and container.timed_metadata and track.tag not in container.data


def is_regenerated(track: Track, container: Container) -> bool:
    """Return whether this track is written anew from metadata, or becomes metadata.

    Copying QuickTime's time code or chapter track makes the muxer fail.
    """
    generated = {"tmcd": "timecode" not in container.lacks, "text": container.chapters}
    return track.kind == "data" and generated.get(track.tag, False)


@dataclass(frozen=True, slots=True)
class TrackPlan:
    """The handling of a track other than the main video."""

    track: Track
    """The track."""
    reason: str | None = None
    """Why it is left out or converted; None: it is kept."""
    codec: str = ""
    """Codec that it is converted to; "": it is not."""
    note: str = ""
    """A short `Note`, if the change is expected and needs no action; "": any change deserves a warning."""
    is_requested: bool = False
    """Whether the user asked for the change, which then needs no message."""
    is_rotated: bool = False
    """Whether it is ambisonic audio that is rotated with the image."""
    remix: str = ""
    """The layout to which converted audio is mixed; "": its channels stay apart."""
    is_refused: bool = False
    """Whether it is left out because every way to write it has failed."""

    @property
    def is_timed(self) -> bool:
        """Whether it has packets with timestamps, unlike a cover image or an attachment."""
        return not self.track.is_cover and self.track.kind != "attachment"

    @property
    def keeps_channels(self) -> bool:
        """Whether audio keeps the meaning of its channels; an ordinary conversion may remix them."""
        return self.reason is None or self.is_rotated

    @property
    def is_lost(self) -> bool:
        """Whether it is left out."""
        return self.reason is not None and not self.codec


def check_tracks(info: MediaInfo, container: Container) -> list[TrackPlan]:
    """Plan the handling of every track except the main video."""
    checked, audio_tracks = [], 0
    has_plain_audio = any(track.kind == "audio" and track.tag != _SPATIAL_AUDIO for track in info.tracks)
    for track in info.tracks:
        if track.index == info.video.index:
            continue
        if track.kind == "audio" and container.no_audio:
            checked.append(TrackPlan(track, Message(Option("--no-audio", True), " is set"), is_requested=True))
            continue
        if info.is_for_showing and track.kind not in SHOWN_TRACK_KINDS:
            checked.append(TrackPlan(track, "a file for showing holds only video and audio", is_requested=True))
            continue
        if info.scene_rotation is not None and (of_sphere := _sphere_track(track, container)):
            checked.append(of_sphere)
            continue
        reason, codec, note, remix = refusal(track, container) or _disclosure(track, info), "", "", ""
        if reason and track.kind == "data" and track.tag in _AUXILIARY_DATA:
            note = output_notes.auxiliary_track_left_out(_AUXILIARY_DATA[track.tag])
        elif track.kind == "video" and not (track.is_cover or reason):
            note = output_notes.video_track_copied(track.index)
        elif track.kind == "audio" and track.tag == _SPATIAL_AUDIO:
            reason = "spatial audio cannot be decoded"
            note = output_notes.auxiliary_track_left_out("the spatial audio track") if has_plain_audio else ""
        elif track.kind == "audio":
            audio_tracks += 1
            if container.audio_tracks_max is not None and audio_tracks > container.audio_tracks_max:
                reason = f"{container.muxer} can hold only {container.audio_tracks_max} audio track"
            else:
                is_retimed = not info.pace.is_as_filmed
                reason = "its speed is changed" if is_retimed else reason or _sync_problem(track, info, container)
                reason = reason or _header_problem(track, info, container)
                codec = container.sound[track.is_lossless] if reason else ""
                remix = "stereo" if track.channels > (container.channels_max or track.channels) else ""
                reason = f"{reason}; its channels are mixed to {remix}" if remix else reason
                is_lossless_cut = info.is_part and track.is_lossless and codec.startswith("pcm")
                note = output_notes.audio_reencoded(codec) if codec and (is_retimed or is_lossless_cut) else ""
        if reason and track.codec in _TEXTS:
            codec = container.text
        checked.append(TrackPlan(track, reason, codec, note, remix=remix))
    return checked


def alternatives(failed: TrackPlan, container: Container) -> Iterator[TrackPlan]:
    """Yield the other ways to write a track, the best first. `failed.reason` says why it cannot be copied.

    Audio changes its codec before its channels are mixed, and is never mixed to fewer channels.
    """
    track = failed.track
    if track.codec in _TEXTS and container.text and not failed.codec:
        yield replace(failed, codec=container.text)
    if track.kind != "audio":
        return
    spare = (codec for codec in container.spare_audio if refusal(replace(track, codec=codec), container) is None)
    codecs = dict.fromkeys((container.sound[track.is_lossless], *spare))
    for codec in (codec for codec in codecs if codec != failed.codec):
        describe = output_notes.ambisonics_rotated if failed.is_rotated else output_notes.audio_reencoded
        yield replace(failed, codec=codec, note=describe(codec) if failed.note else "")
    surround = next((name for channels, name in _SURROUND_LAYOUTS.items() if 2 < track.channels <= channels), None)
    if surround and not (failed.remix or failed.is_rotated):
        reason = f"{failed.reason}; its channels are mixed to {surround}"
        yield from (TrackPlan(track, reason, codec, remix=surround) for codec in codecs)


def describe_track(track: Track) -> str:
    """Return the name of a track in messages."""
    return f"track {track.index} ({', '.join(filter(None, (track.kind, track.tag or track.codec, track.language)))})"


def _disclosure(track: Track, info: MediaInfo) -> str | None:
    """Return why another image of the scene must not be copied, or None. A video track can be trimmed too."""
    is_revealing = reveals_in_stills(info) if track.is_cover else track.kind == "video" and info.hides_content
    return REVEALING if is_revealing else None


def reveals_in_stills(info: MediaInfo) -> bool:
    """Return whether a cover image or a thumbnail of the input could show something that the user has removed."""
    return info.hides_content or info.is_part


def _sphere_track(track: Track, container: Container) -> TrackPlan | None:
    """Plan a track that depends on the orientation of a sphere; None for one that is handled as in flat video."""
    if track.tag == "camm":
        note = output_notes.auxiliary_track_left_out("the CAMM track, which describes the unstabilised camera,")
        return TrackPlan(track, "it describes the unstabilised camera", note=note)
    if not (track.ambisonics and track.ambisonics.can_rotate and container.holds_projection and container.audio):
        return None
    if track.codec.startswith("pcm") and track.codec in container.audio:
        codec = track.codec
    else:  # in Matroska, only Opus can say that it is ambisonic
        codec = "opus" if container.is_matroska and not track.is_lossless else container.sound[track.is_lossless]
    return TrackPlan(track, "it is rotated", codec, output_notes.ambisonics_rotated(codec), is_rotated=True)


def _header_problem(track: Track, info: MediaInfo, container: Container) -> str | None:
    """Return why the header cannot describe copied audio before its first packet, or None."""
    is_adts = track.codec == "aac" and info.container == "mpegts"
    if container.fixed_header and (is_adts or (container.is_quicktime and track.codec in _DESCRIBED_BY_PACKETS)):
        return "this stream's header would need the first audio packet (mpegts does not)"
    if (
        container.early_header
        and not container.fixed_header
        and (track.codec in _DESCRIBED_BY_PACKETS or info.container == "mpegts")
    ):
        return f"a recording in {container.muxer} cannot copy this audio if it begins late (.mkv can)"
    return None


def _sync_problem(track: Track, info: MediaInfo, container: Container) -> str | None:
    """Return why copied audio would be out of sync in a container without audio timestamps, or None."""
    if container.sound_times:
        return None
    late_s = track.start_s - info.origin_s
    late_s = late_s if late_s > 0 or not track.packet_s else late_s % track.packet_s  # packets before 0 are left out
    is_in_sync = abs(late_s) <= _IN_SYNC_S and not info.is_part
    return None if is_in_sync else f"{container.muxer} stores no audio timestamps"
