"""Mux the tracks, tags and chapters into a file that gets its final name when it is complete."""

import io
import os
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from datetime import timedelta
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any

import av

from stabilize.errors import OutputError, file_errors
from stabilize.files import check_target, pending_file
from stabilize.files.contexts import GeneratorContext
from stabilize.files.errors import DISK_FULL
from stabilize.files.recording import Recording
from stabilize.notes import output as output_notes
from stabilize.notes.note import Note
from stabilize.runtime.memory import memory_shortage
from stabilize.video.audio.ambisonics import SA3D
from stabilize.video.decode.open_input import OpenInput, reopen
from stabilize.video.encode.encoder import FrameEncoder, ordinary_scheduling, with_payload
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.remux import TrackCopy, trim_range_s
from stabilize.video.encode.streams import copy_tags, embedded_date, gps_position, keeps_times, open_output, source_tags
from stabilize.video.encode.track_plan import reveals_in_stills
from stabilize.video.encode.track_trial import with_tried_tracks
from stabilize.video.ffmpeg_log import explained_errors, failure_reason
from stabilize.video.metadata.camera_boxes import NO_CAMERA_DATA, copy_descriptions, copy_user_data
from stabilize.video.metadata.camera_date import add_avi_date, add_mdpm_date
from stabilize.video.metadata.matroska import set_pixel_aspect, set_sphere
from stabilize.video.metadata.quicktime import (
    add_ambient_light,
    add_audio_box,
    add_position,
    add_sphere,
    add_stereo,
    add_tag,
    mark_big_endian_pcm,
)
from stabilize.video.probe import MediaInfo
from stabilize.video.tracks import FileTracks


class OutputFile(GeneratorContext):
    """An output file, as a context manager. Its video packets come from `encoder` or from one with the same settings.

    At the end of the context the file is completed and renamed; on an exception it is removed. The other tracks come
    from `source`. For an `OpenInput` they are passed on by its reader, which must reach the end of the file before the
    context ends. Raises `UsageError` for audio that the file cannot hold, and `OutputError` if it cannot be written.

    A recording (`OutputPlan.is_recording`) gets its name with its first frames, and stays playable after an exception
    or a kill.
    """

    def __init__(self, source: MediaInfo | OpenInput, plan: OutputPlan) -> None:
        self.target = Path(os.path.abspath(plan.target))
        with file_errors():
            check_target(self.target, [plan.info.path], plan.overwrite)
        self.encoder: FrameEncoder
        self._source = source
        self._plan = with_tried_tracks(plan, source if isinstance(source, OpenInput) else None)
        self._notes = self._plan.warnings
        self._date = embedded_date(plan.info, plan.container, plan.encoding)
        self._packets = 0
        self._track_notes: list[Note] = []
        self._recording: Recording | None = None

    @property
    def plan(self) -> OutputPlan:
        """The plan that is followed, after the trial of its tracks."""
        return self._plan

    @property
    def warnings(self) -> tuple[Note, ...]:
        """What was lost or converted so far."""
        return (*self._notes, *self._track_notes)

    def dry_run(self) -> None:
        """Write a file without frames to memory, so that a refusal comes before any work is done."""
        is_hardware = self._plan.encoding.encoder.is_hardware  # whose log `device_errors` captures where that is safe
        with output_errors(self.target), nullcontext() if is_hardware else explained_errors(), ExitStack() as stack:
            self._open(stack, io.BytesIO())
            self._output.close()
        del self._output, self.encoder

    def _run(self) -> Iterator[None]:
        with ExitStack() as stack:
            with self._errors():
                pending = self._start(stack)
            try:
                yield  # the caller's own errors, such as read errors, are not converted
            finally:
                if self._recording:
                    with self._errors():
                        self._recording.save_head()
            with self._errors(), stack:  # closing the stack renames the file, which may fail too
                self._finish(self._recording.path if self._recording else pending)

    def _start(self, stack: ExitStack) -> Path:
        """Create the file, write its header, and connect the other tracks to their source. Returns its path."""
        info = self._plan.info
        files = self.target, [info.path], self._plan.overwrite
        if self._plan.is_recording:
            self._recording = stack.enter_context(Recording(*files))
        pending = self._recording.path if self._recording else stack.enter_context(pending_file(*files))
        source, copy = self._open(stack, str(pending))
        self._copy, self._track_notes = copy, copy.warnings
        if self._recording:
            self._recording.checkpoint()
        if isinstance(self._source, OpenInput) and not info.is_part:
            source.tracks.indices = copy.indices
            copy.start(source.tracks)
        else:
            ends_s = (float(info.pace.filmed(end_s)) for end_s in trim_range_s(info))
            copy.start(FileTracks(source.container, copy.indices, *ends_s))
        return pending

    def _open(self, stack: ExitStack, file: Any) -> tuple[OpenInput, TrackCopy]:
        info, container = self._plan.info, self._plan.container
        source = self._source if isinstance(self._source, OpenInput) else stack.enter_context(reopen(info))
        is_late = self._plan.has_late_audio
        output = open_output(file, info, container, self._plan.is_recording, late_audio=is_late)
        self._output = stack.enter_context(output)
        self.encoder = FrameEncoder(self._output, self._plan)
        if is_late and container.is_quicktime:  # without an edit list, B-frames would delay the video against the audio
            self.encoder.stream.codec_context.max_b_frames = 0
        if source.container is not None:
            copy_tags(self._output, self.encoder.stream, source.container, info, container)
        copy = TrackCopy(source.container, self._output, self._plan)
        self.encoder.open_device()
        with ordinary_scheduling(), self.encoder.allocation_errors():
            self._output.start_encoding()
        return source, copy

    @contextmanager
    def _errors(self) -> Iterator[None]:
        try:
            with output_errors(self.target), file_errors():
                yield
        except OutputError as error:
            if self._recording and self._recording.is_kept:
                raise OutputError(f"{error}; the recording up to that point is kept in this file") from error
            raise

    def write(self, packets: Iterable[Any]) -> None:
        """Write video packets, in decoding order, and the packets of other tracks that belong before them."""
        info = self._plan.info
        with self._errors():
            for packet in packets:
                self._copy.copy_until(Fraction(info.pace.filmed(packet.dts * packet.time_base + info.origin_s)))
                self._output.mux(self._with_date(packet))
                self._packets += 1
                if self._recording:
                    self._recording.checkpoint()

    def _with_date(self, packet: Any) -> Any:
        """Return a key frame of a transport stream with the time at which it was recorded, and others unchanged."""
        if self._date is None or self._plan.container.muxer != "mpegts" or not packet.is_keyframe:
            return packet
        pace, origin_s = self._plan.info.pace, self._plan.info.origin_s
        elapsed_s = float(pace.filmed(packet.pts * packet.time_base + origin_s) - pace.filmed(origin_s))
        return with_payload(packet, add_mdpm_date(bytes(packet), self._date + timedelta(seconds=elapsed_s)))

    def _finish(self, file: Path) -> None:
        if not self._packets:
            raise OutputError(f"{self.target}: not written, because there were no frames")
        self._copy.finish()
        self._output.close()
        self._notes += tuple(output_notes.metadata_not_written(name) for name in self._complete(file))

    def _complete(self, file: Path) -> Iterator[str]:
        """Write what PyAV cannot pass to the muxer into the finished file. Yields what there is no room for."""
        info, container = self._plan.info, self._plan.container
        aspect, light = info.video.sample_aspect_ratio, info.video.marks.ambient_light
        stereo = info.video.stated_stereo
        of_display = aspect / Fraction(*stereo.counts) if stereo else aspect  # Matroska's display is that of one eye
        if aspect != 1 and container.is_matroska and not set_pixel_aspect(file, of_display):
            yield f"the pixel aspect ratio {aspect}"
        yield from self._complete_sphere(file)
        if self._date and container.muxer == "avi" and not add_avi_date(file, self._date):
            yield "the recording date"
        if container.muxer == "mp4":
            mark_big_endian_pcm(file)
        if container.is_quicktime:
            if not copy_descriptions(info.path, file, self._copy.data_codes):
                yield "the format of the data tracks"
            camera_data = info.camera_data if container.user_data else NO_CAMERA_DATA
            kept = {"keeps_times": keeps_times(info), "keeps_images": not reveals_in_stills(info)}
            if not copy_user_data(info.path, file, camera_data, **kept):
                yield "the camera's user data"
            position = gps_position(info.metadata)
            if position and not add_position(file, position):
                yield "the GPS position"
            if light and not add_ambient_light(file, light):
                yield "the ambient viewing environment of HDR"
            if stereo and not stereo.right_first and not add_stereo(file, stereo.side_by_side):
                yield "the 3-D metadata"
            for key, text in source_tags(info).items():
                add_tag(file, key, text)  # a failure loses nothing that the input had

    def _complete_sphere(self, file: Path) -> Iterator[str]:
        video, container = self._plan.info.video, self._plan.container
        view_deg = video.marks.initial_view_deg  # Matroska has it in a tag
        mark_sphere = partial(add_sphere, initial_view_deg=view_deg) if container.is_quicktime else set_sphere
        if video.projection and container.holds_projection and not mark_sphere(file, video.marks.pose_deg):
            yield "the 360-degree metadata"
        for number, ambisonics in self._copy.ambisonics.items():
            if container.is_quicktime and not add_audio_box(file, number, SA3D, ambisonics.sa3d):
                yield "the ambisonic metadata"


@contextmanager
def output_errors(target: Path) -> Iterator[None]:
    """Convert errors of FFmpeg and the system to `OutputError`, except a lack of memory."""
    try:
        yield
    except (av.FFmpegError, OSError) as error:
        if memory_shortage(error):
            raise
        is_full = getattr(error, "errno", None) in DISK_FULL
        reason = "the disk is full" if is_full else failure_reason(error)
        raise OutputError(f"{target}: cannot be written ({reason})") from error
