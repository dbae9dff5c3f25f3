"""Write the sheets of a run as a video, an image or a page."""

from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from stabilize.core import UInt8
from stabilize.errors import InputError, file_errors
from stabilize.files.leftovers import temporary_folder
from stabilize.files.writing import write_bytes
from stabilize.inspection.sheets import SheetRenderer
from stabilize.inspection.viewport import Size
from stabilize.runtime.progress import StageProgress
from stabilize.settings import EncodeConfig
from stabilize.video.encode.containers import container_of
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import LIMITED_RANGE, Colour
from stabilize.video.metadata.side_data import EMPTY
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo

LAYOUT = LAYOUTS["yuv420p"]
COLOUR = Colour(primaries=1, transfer=1, matrix=6, range=LIMITED_RANGE)  # OpenCV converts with the BT.601 matrix
VIDEO_PRESET, VIDEO_CRF = "ultrafast", 23  # a sheet has several times the pixels of a small input
PAGE_PRESET, PAGE_CRF = "veryfast", 26  # the page embeds its video, so the size matters more


def sheet_writer(info: MediaInfo, target: Path, config: EncodeConfig, size: Size) -> VideoWriter:
    """Return a writer of upright 8-bit video that has only the timestamps of the input. Raises UsageError."""
    video = replace(info.video, width=size[0], height=size[1], sample_aspect_ratio=Fraction(1), bars=None)
    video = replace(video, codec="h264", profile="", pix_fmt=LAYOUT.name, layout=LAYOUT, colour=COLOUR, hdr=None)
    video = replace(video, rotation=0, display_matrix=None, marks=EMPTY, closed_captions=False, projection=None)
    if config.named_codec in (None, "h264") and config.encoder == "software" and "h264" in container_of(target).video:
        crf = VIDEO_CRF if config.crf is None and config.bitrate is None else config.crf
        config = replace(config, codec="h264", preset=config.preset or VIDEO_PRESET, crf=crf)
    info = replace(info, video=video, is_for_showing=True, is_recorded_in_output=False)
    return VideoWriter(info, target, config, size, alone=True)


def write_video(sheets: SheetRenderer, target: Path, config: EncodeConfig, progress: StageProgress | None) -> int:
    """Write a sheet for each frame, and return their number."""
    total = len(sheets.indices)
    with sheet_writer(sheets.run.plan.info, target, config, sheets.size) as writer, closing(sheets.frames()) as frames:
        for done, (output, frame) in enumerate(frames, start=1):
            writer.write(Frame(output.pts, LAYOUT, _yuv_planes(sheets.draw(frame)), output.duration))
            if progress:
                progress("render", min(done, total), total)
        return writer.frames


def _yuv_planes(rgb: UInt8) -> tuple[UInt8, ...]:
    height, width, _ = rgb.shape
    packed = np.asarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2YUV_I420), np.uint8)
    return packed[:height], *packed[height:].reshape(2, height // 2, width // 2)


def write_image(sheets: SheetRenderer, target: Path, index: int, progress: StageProgress | None) -> None:
    """Write the sheet of one frame as a PNG file."""
    plan, part, last = sheets.run.plan, sheets.frames_for(index), None
    with closing(sheets.frames(part)) as frames:
        for done, (_, frame) in enumerate(frames, start=1):
            last = frame
            if progress:
                progress("render", done, part.stop - part.start)
    if last is None:
        raise InputError(f"{plan.info.path}: cannot be decoded at {sheets.time_s(index):.2f} s; choose another time")
    _, data = cv2.imencode(".png", cv2.cvtColor(sheets.draw(last), cv2.COLOR_RGB2BGR))
    with file_errors():
        write_bytes(target, data.tobytes(), overwrite=plan.config.encode.overwrite)


def write_html(sheets: SheetRenderer, target: Path, title: str, progress: StageProgress | None) -> int:
    """Write the page that plays the sheets above the timeline, and return the number of frames."""
    from stabilize.inspection.page import check_video_size, write_page  # imported late: only the page needs charts

    run, given = sheets.run, sheets.run.plan.config.encode
    crf = PAGE_CRF if given.crf is None and given.bitrate is None else given.crf
    config = EncodeConfig(codec="h264", preset=PAGE_PRESET, crf=crf, bitrate=given.bitrate)
    with file_errors(), temporary_folder(target.absolute().parent) as folder:

        def check_size(stage: str, done: int, total: int) -> None:
            check_video_size(sum(file.stat().st_size for file in folder.iterdir()), target)
            if progress:
                progress(stage, done, total)

        video = folder / "panels.mp4"
        frames = write_video(sheets, video, config, check_size)
        write_page(
            target,
            video,
            replace(run.solution, evidence=replace(run.solution.evidence, notes=sheets.notes)),
            run.motion,
            run.rotation,
            title=title,
            is_uncropped=run.plan.config.render.uncropped,
            stills=sheets.stills(),
            start_s=sheets.time_s(0),
            first_frame=sheets.first_number,
            progress=progress,
            overwrite=given.overwrite,
        )
    return frames
