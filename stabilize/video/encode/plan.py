"""Plan an output: container, encoding and losses. Nothing is written."""

from dataclasses import replace
from pathlib import Path

from stabilize.files.reading import PathLike
from stabilize.notes import output as output_notes
from stabilize.notes.messages import Option
from stabilize.notes.note import Note, as_notes
from stabilize.settings import EncodeConfig
from stabilize.video.encode.bit_rate import target_bit_rate
from stabilize.video.encode.codecs import choose_encoding
from stabilize.video.encode.containers import Container, container_of
from stabilize.video.encode.limits import check_output_size
from stabilize.video.encode.losses import check_retention, position_notes
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.selection import select_encoder, software_settings
from stabilize.video.encode.track_plan import check_tracks, needs_description
from stabilize.video.metadata.privacy import shown_info
from stabilize.video.metadata.stereo import add_frame_packing
from stabilize.video.probe import MediaInfo
from stabilize.video.upright import AS_STORED, Orientation, upright_video

LATE_S = 1.0  # after the first frame, from which a recording does not wait for audio


def _on_ticks(info: MediaInfo) -> MediaInfo:
    """Move the origin to the next frame, for containers whose timestamps are frame numbers."""
    video = info.video
    first, step = round(video.start_s / float(video.time_base)), 1 / (video.average_rate * video.time_base)
    return replace(info, origin=info.origin + round((first - info.origin) % step))


def plan_output(
    info: MediaInfo,
    target: PathLike,
    config: EncodeConfig | None = None,
    size: tuple[int, int] | None = None,
    container: Container | None = None,
) -> OutputPlan:
    """Plan how `target` is written. `size` is (width, height) in px, by default that of the input.

    The `container` is by default the one of the target's extension.

    Raises UsageError for settings that do not fit the video or the container, OutputError if a named hardware
    encoder does not work.
    """
    config = config or EncodeConfig()
    size = size or (info.video.width, info.video.height)
    check_output_size(size)
    info = shown_info(info) if info.is_for_showing else info
    container = replace(container or container_of(target), no_audio=config.no_audio)
    container = container if info.size_bytes else container.for_live_input()
    orientation = AS_STORED if container.rotation else Orientation.of(info.video)
    info = info if container.rotation else replace(info, video=upright_video(info.video))
    info = _on_ticks(info) if container.time_base == 0 else info
    coded_size, bit_rate = orientation.size(size), target_bit_rate(config, info)
    software = choose_encoding(software_settings(config), info.video, container, coded_size, bit_rate)
    plan = OutputPlan(
        info, Path(target), size, container, software, config.overwrite, warnings=(), orientation=orientation
    )
    encoding, passed_over = select_encoder(plan, config)
    encoding = add_frame_packing(encoding, info.video.stated_stereo)
    lost = [item for item in check_retention(info, container, encoding) if not item.is_kept]
    messages = [*encoding.notes, *(item.note or item.loss for item in lost)]
    tracks = tuple(check_tracks(info, container))
    messages += [track.note for track in tracks if track.note]
    disclosures = position_notes(info, container, tracks)
    messages += disclosures
    in_full = (*encoding.notes, *passed_over, *(item.loss for item in lost), *disclosures)
    details = tuple(note for note in in_full if note.severity == "note")
    return replace(plan, encoding=encoding, warnings=as_notes(messages), details=details, tracks=tracks)


def with_container(plan: OutputPlan, container: Container) -> OutputPlan:
    """Return the plan for a variant of its container that holds other tracks."""
    return replace(plan, container=container, tracks=tuple(check_tracks(plan.info, container)))


def as_recording(plan: OutputPlan) -> OutputPlan:
    """Return the plan for a live recording.

    In a fragmented MP4, FFmpeg loses cover images, and moves subtitles or aborts. Most timed metadata is valid only in
    a finished file. Such tracks of a complete file are kept by writing an ordinary MP4, since the run can be repeated;
    those of a stream or a growing file are left out.
    """
    container = plan.container
    kept = [one.track for one in plan.tracks if not one.is_lost]
    needs_end = (track.kind == "subtitle" or track.is_cover or needs_description(track, container) for track in kept)
    if not container.is_quicktime or not any(needs_end):
        return _with_late_audio(replace(plan, is_recording=True))
    if plan.info.size_bytes:
        return plan
    warning = output_notes.tracks_left_out_of_recording()
    without = replace(container, subtitle=frozenset(), text="", covers=False)
    recording = replace(plan, warnings=(*plan.warnings, warning), is_recording=True)
    return _with_late_audio(with_container(recording, without))


def _with_late_audio(plan: OutputPlan) -> OutputPlan:
    """Return the plan of a recording that does not wait for audio that begins late."""
    info = plan.info
    audio = [one for one in plan.tracks if one.track.kind == "audio" and not one.is_lost]
    if not any(one.track.is_late or one.track.start_s > info.video.start_s + LATE_S for one in audio):
        return plan
    container = replace(plan.container, early_header=plan.container.is_quicktime)
    return with_container(replace(plan, has_late_audio=True), container)


def unused_encoder_warnings(config: EncodeConfig, output: str) -> tuple[Note, ...]:
    """Return a warning that names the encoder options in `config`, for an `output` that has no video encoder."""
    options = {
        Option("--codec"): config.codec,
        Option("--encoder"): None if config.encoder == "software" else config.encoder,
        Option("--crf"): config.crf,
        Option("--bitrate"): config.bitrate,
        Option("--encoder-preset"): config.preset,
        Option("--pix-fmt"): config.pix_fmt,
    }
    given = [option for option, value in options.items() if value is not None]
    return (output_notes.unused_encoder_options(given, output),) if given else ()
