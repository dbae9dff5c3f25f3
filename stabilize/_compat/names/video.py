"""Released names in `video`."""

from stabilize._compat.names.rows import Table, Today

NAMES: Table = {
    "stabilize.video.encode": {
        "FrameEncoder": Today("stabilize.video.encode.encoder:FrameEncoder"),
        "ordinary_scheduling": Today("stabilize.video.encode.encoder:ordinary_scheduling"),
    },
    "stabilize.video.encode.losses": {"Fate": Today("Retention"), "fates": Today("check_retention")},
    "stabilize.video.metadata.side_data": {
        "Marks": Today("SideDataInfo"),
        "UNMARKED": Today("EMPTY"),
        "marks_of": Today("parse_side_data"),
        "hdr_of": Today("parse_hdr"),
        "side_data_of": Today("frame_side_data"),
    },
    "stabilize.video.metadata.recording_time": {
        "moved_tags": Today("shift_time_tags"),
        "later_date": Today("shift_date"),
        "later_timecode": Today("shift_timecode"),
    },
    "stabilize.video.metadata.stereo": {
        "with_mark": Today("add_frame_packing"),
        "holds_mark": Today("can_store_layout"),
    },
    "stabilize.video.encode.streams": {"tags_of": Today("output_tags"), "position_of": Today("gps_position")},
    "stabilize.video.encode.constant_rate": {
        "EvenTimes": Today("ConstantRateFrames"),
        "even_rate": Today("constant_frame_rate"),
    },
    "stabilize.video.encode.sequence_writer": {"PictureOutput": Today("ImageSequenceWriter")},
    "stabilize.video.encode.subtitles": {"TextConverter": Today("SubtitleConverter")},
    "stabilize.video.encode.remux": {"part_times": Today("trim_range_s")},
    "stabilize.video.decode.trim": {"glimpses": Today("sample_frames")},
    "stabilize.video.decode.deinterlace": {
        "whole_pictures": Today("deinterlace_frames"),
        "ready": Today("pull_frames"),
    },
    "stabilize.video.decode.downscale": {"shrunk": Today("downscale_plane")},
    "stabilize.video.speed": {
        "Pace": Today("TimeMap"),
        "pace_of": Today("build_time_map"),
        "AS_FILMED": Today("NORMAL_SPEED"),
    },
    "stabilize.video.audio.tempo": {"PacedSound": Today("AudioRetimer")},
    "stabilize.video.audio.transcode": {"SoundConverter": Today("AudioTranscoder")},
    "stabilize.video.image_sequence": {
        "Pictures": Today("ImageSequence"),
        "find_pictures": Today("find_images"),
        "expand_pattern": Today("stabilize.files.images:expand_pattern"),
        "numbered_like": Today("stabilize.files.images:expand_pattern"),
        "write_pictures": Today("write_sequence_video"),
    },
    "stabilize.video.buffers": {"picture_of": Today("frame_to_ndarray")},
    "stabilize.video.decode.interlace_detection": {"as_flagged": Today("with_flagged_interlacing")},
}
