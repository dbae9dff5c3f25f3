"""Warnings and notes about the output: its encoding, and the tracks and metadata that it loses.

`muxer` is FFmpeg's name of the container, and `track` describes one, such as "track 2 (audio, aac, eng)".
"""

from collections.abc import Sequence
from fractions import Fraction

from stabilize.notes.messages import Message, Option, join_messages
from stabilize.notes.note import Note, Severity, TimeRanges, describe_ranges

type Size = tuple[int, int]  # (width, height) in px

# Encoding


def codec_changed(source: str, target: str, muxer: str) -> Note:
    text = f"{source} video is written as {target}"
    if (target, muxer) == ("h264", "avi"):
        return Note("codec_changed", "note", f"{text}, which few players support in AVI", remedy="use -o NAME.mp4")
    return Note("codec_changed", "note", text)


def chroma_subsampled() -> Note:
    return Note(
        "pixel_format_changed", "note", "chroma is written as 4:2:0", remedy=Message(Option("--pix-fmt"), " changes it")
    )


def closest_pixel_format(source: str, target: str, codec: str) -> Note:
    text = f"{source} frames are written as {target}, the closest pixel format that {codec} supports"
    if codec == "ffv1":  # no other codec would do better
        return Note("pixel_format_changed", "note", text)
    return Note("pixel_format_changed", "warning", text, remedy=Message(Option("--codec", "ffv1"), " supports more"))


def prores_at_10_bits(source: str, target: str) -> Note:
    text = f"{source} frames are written as {target}: FFmpeg encodes ProRes at 10 bits"
    return Note("pixel_format_changed", "note", text)


def rare_h264_profile(pix_fmt: str) -> Note:
    text = f"H.264 in {pix_fmt} needs a profile above High, which many players and browsers lack"
    return Note("rare_profile", "note", text, remedy=Message(Option("--pix-fmt", "yuv420p"), " plays everywhere"))


def range_limited(codec: str, muxer: str) -> Note:
    text = f"full range is converted to limited range: {codec} in {muxer} cannot signal it"
    return Note("range_limited", "warning", text)


def cropped_to_even(size: Size, even: Size, codec: str) -> Note:
    text = f"{size[0]}x{size[1]} frames are cropped to {even[0]}x{even[1]}: {codec} needs even sizes"
    return Note("cropped_to_even", "note", text)


def encoded_in_hardware(library: str) -> Note:
    return Note("hardware_encoder", "note", f"encoded with {library}")


def slow_encoder(library: str, preset: str, total_s: float, faster_preset: str | None, hardware: str | None) -> Note:
    rough_time = f"{total_s / 3600:.0f} hours" if total_s >= 2 * 3600 else f"{total_s / 60:.0f} minutes"
    text = f"encoding with {library} at the preset {preset} will take most of this run, very roughly {rough_time}"
    remedies = []
    if hardware:
        remedies.append(Message(Option("--encoder", hardware), " uses this machine's hardware encoder"))
    if faster_preset:
        remedies.append(Message(Option("--encoder-preset", faster_preset), " is faster, at a slightly lower quality"))
    return Note("slow_encoder", "note", text, remedy=join_messages(", or ", remedies))


def no_usable_hardware_encoder() -> Note:
    text = "encoded in software, because no hardware encoder is usable"
    return Note("software_encoder", "note", text, remedy="`stabilize info --encoder auto` says why")


def no_hardware_encoder(codec: str) -> Note:
    return Note("software_encoder", "note", f"encoded in software, because PyAV has no hardware encoder for {codec}")


def encoder_passed_over(reason: str) -> Note:
    return Note("encoder_passed_over", "note", reason)


def unused_encoder_options(options: Sequence[str], output: str) -> Note:
    text = f"encoder options have no effect on {output}"
    return Note("unused_encoder_options", "warning", text, remedy=Message("remove ", join_messages(", ", options)))


def larger_than_shown() -> Note:
    text = Message(
        "the output will be larger than the size shown: ",
        Option("--frame", "expand"),
        " adds a margin that depends on the shake",
    )
    return Note("size_depends_on_shake", "warning", text)


def smaller_than_shown() -> Note:
    text = Message(
        "the output will be smaller than the size shown: ", Option("--no-upscale", True), " reduces it by the crop"
    )
    return Note("size_depends_on_shake", "warning", text)


# Timestamps


def timestamps_rounded(muxer: str) -> Note:
    return Note("timestamps_rounded", "warning", f"{muxer} cannot store the timestamps exactly: they are rounded")


def y4m_drifts() -> Note:
    text = "the frame rate varies, but Y4M has a constant one, so the timing will drift"
    return Note("variable_rate_lost", "warning", text, remedy="write a video file instead")


def y4m_resampled(duplicated: int, dropped: int) -> Note:
    text = (
        f"the frame rate varies, and Y4M needs a constant one, so {duplicated} frames were duplicated and "
        f"{dropped} dropped"
    )
    return Note("variable_rate_lost", "warning", text, remedy="write a video file to keep the timestamps")


# Tracks other than the main video


def track_left_out(track: str, reason: str) -> Note:
    return Note("track_left_out", "warning", Message(f"{track} is left out: ", reason))


def auxiliary_track_left_out(name: str) -> Note:
    return Note("track_left_out", "note", f"{name} is left out")


def video_track_copied(index: int) -> Note:
    return Note("track_not_stabilized", "note", f"video track {index} is copied without stabilisation")


def tracks_left_out_of_recording() -> Note:
    text = "a recording in MP4 or QuickTime cannot hold subtitles or a cover image"
    return Note("track_left_out", "warning", text, remedy="record to .mkv to keep them")


def track_converted(track: str, codec: str, reason: str) -> Note:
    return Note("track_converted", "warning", Message(f"{track} is written as {codec}: ", reason))


def audio_reencoded(codec: str) -> Note:
    return Note("track_converted", "note", f"audio is re-encoded as {codec}")


def tracks_end_early() -> Note:
    return Note("truncated_tracks", "warning", "the other tracks end early: the file is damaged or truncated")


def packets_not_copied(index: int, count: int) -> Note:
    text = f"track {index}: {count} packets could not be copied (damaged or out of order)"
    return Note("packets_lost", "warning", text)


# Metadata and properties of the video


def chapters_lost(muxer: str) -> Note:
    return Note("chapters_lost", "warning", f"chapters are left out: {muxer} does not support them")


def image_depth_reduced(bits: int, suffix: str) -> Note:
    text = f"the depth is reduced from {bits} to 8 bits, which is all that {suffix} holds"
    return Note("depth_reduced", "warning", text, remedy="write .png or .tif to keep it")


def image_transparency_lost(suffix: str) -> Note:
    text = f"the transparency is left out of {suffix} images"
    return Note("transparency_lost", "warning", text, remedy="write .png or .tif to keep it")


def transparency_lost(output: str, pix_fmt: str) -> Note:
    return Note("transparency_lost", "warning", f"transparency is left out: {output} does not support it ({pix_fmt})")


def closed_captions_lost(reason: str) -> Note:
    return Note("closed_captions_lost", "warning", f"the closed captions in the video stream are left out: {reason}")


def camera_data_lost(names: Sequence[str], reason: str) -> Note:
    """`names` are those of the boxes of an MP4 file, or "trailer"."""
    return Note("camera_data_lost", "note", f"the camera's own data ({', '.join(names)}) is left out: {reason}")


def hdr10_lost(encoder: str) -> Note:
    return Note("hdr_metadata_lost", "warning", f"HDR10 metadata is left out: {encoder} does not support it")


def dolby_vision_lost(profile: str, base: str | None) -> Note:
    """`base` is the format that players fall back to, if the profile has one."""
    severity: Severity = "note" if base else "warning"
    left = f"the video is kept as {base}" if base else "its colours will look wrong without it"
    return Note("dolby_vision_lost", severity, f"Dolby Vision (profile {profile}) is left out: {left}")


def dolby_vision_lost_briefly(base: str) -> Note:
    return Note("dolby_vision_lost", "note", f"Dolby Vision is written as {base}")


def dynamic_hdr_lost(name: str) -> Note:
    return Note("dynamic_hdr_lost", "note", f"{name} is left out: it describes the original frames")


def dynamic_hdr_lost_briefly(name: str) -> Note:
    return Note("dynamic_hdr_lost", "note", f"{name} metadata is left out")


def ambient_light_lost(muxer: str) -> Note:
    text = f"the ambient viewing environment of HDR is left out: {muxer} does not store it"
    return Note("hdr_metadata_lost", "warning", text)


def projection_lost(projection: str) -> Note:
    text = f"the 360-degree metadata ({projection}) is left out: the frames were stabilised as flat"
    return Note("projection_lost", "warning", text)


def projection_not_held(muxer: str) -> Note:
    text = f"the 360-degree metadata is left out, because {muxer} cannot hold it, so players will show a flat frame"
    return Note("projection_lost", "warning", text, remedy="write a .mp4, .mov, .mkv or .webm file")


def ambisonics_rotated(codec: str) -> Note:
    return Note("track_converted", "note", f"the ambisonic audio follows the stabilisation and is written as {codec}")


def ambisonics_not_rotated(index: int) -> Note:
    text = (
        f"the ambisonic audio of track {index} is not rotated with the image, so its directions follow the camera; "
        "rotation needs four channels in AmbiX order, and a .mp4, .mov, .mkv or .webm output"
    )
    return Note("audio_not_rotated", "warning", text)


def four_channels_not_rotated(index: int) -> Note:
    text = f"track {index} has four audio channels but no ambisonic metadata, so it is not rotated with the image"
    return Note("audio_not_rotated", "warning", text, remedy="if it is AmbiX, add spatial audio metadata to the input")


def ambisonics_lost(index: int) -> Note:
    text = f"the ambisonic metadata of track {index} is left out, so players will treat its channels as loudspeakers"
    return Note("ambisonics_lost", "warning", text, remedy="write the same container as the input")


def stereo_layout_lost(layout: str, muxer: str) -> Note:
    text = f"the 3-D metadata ({layout}) is left out, because {muxer} cannot hold it"
    return Note("stereo_lost", "warning", text, remedy="write a .mkv file")


def stereo_layout_ignored(layout: str) -> Note:
    text = f"the 3-D metadata ({layout}) is left out: both views were stabilised as one image"
    return Note("stereo_lost", "warning", text)


def second_view_lost() -> Note:
    text = "the second view of this spatial video (MV-HEVC) is left out, so the output is 2-D"
    return Note("stereo_lost", "warning", text, remedy="keep the original")


def recording_tag_lost(what: str, muxer: str) -> Note:
    """`what` is "date", "position" or "timecode"."""
    return Note("recording_tag_lost", "warning", f"the {what} of the recording is left out: {muxer} cannot store it")


def slow_motion_markers_lost(ranges_s: TimeRanges) -> Note:
    text = f"Samsung's slow-motion markers ({describe_ranges(ranges_s)}) are left out"
    remedy = Message("use ", Option("--speed"), " to slow these ranges down")
    return Note("slow_motion_markers_lost", "warning", text, remedy=remedy, ranges_s=ranges_s)


def pixel_aspect_lost(aspect: Fraction, output: str) -> Note:
    text = f"the pixel aspect ratio {aspect} is left out, the video will look distorted: {output} does not support it"
    return Note("pixel_aspect_lost", "warning", text)


def colour_tags_lost(primaries: str, transfer: str, output: str) -> Note:
    text = f"the colour tags (primaries {primaries}, transfer {transfer}) are left out: {output} does not support them"
    return Note("colour_tags_lost", "warning", text)


def colour_matrix_lost(matrix: str, output: str) -> Note:
    text = f"the colour matrix ({matrix}) is left out: {output} does not support it"
    return Note("colour_matrix_lost", "warning", text)


def chroma_siting_lost(siting: str, output: str) -> Note:
    text = f"the chroma siting ({siting}) is left out: {output} does not support it"
    return Note("chroma_siting_lost", "warning", text)


def metadata_not_written(name: str) -> Note:
    return Note("metadata_not_written", "warning", f"{name} could not be written")
