"""The self-contained page of `inspect`: the video of the panels above the run's timeline, beside its summary."""

import json
import re
from base64 import b64encode
from collections.abc import Iterable, Sequence
from dataclasses import replace
from hashlib import sha256
from html import escape
from importlib.resources import files
from pathlib import Path
from string import Template
from typing import Any

import av
import cv2
import numpy as np
from numpy.typing import ArrayLike

from stabilize.charts.panels import Chart, Line, Panel, render_svg
from stabilize.core import Float, Motion, UInt8
from stabilize.errors import OutputError, UsageError, file_errors
from stabilize.files.reading import PathLike
from stabilize.files.writing import pending_file
from stabilize.geometry.rotation import CameraRotation
from stabilize.inspection.timeline import Series, events_panel, frame_events, run_panels
from stabilize.notes.escaping import clean
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import as_notes
from stabilize.path.measure import SolvedPath
from stabilize.reporting.solution import Solution
from stabilize.reporting.summary import WORST_MOMENT, evidence_rows, verdict
from stabilize.runtime.progress import StageProgress

VIDEO_BYTES_MAX = 200 << 20  # A browser holds the video in memory both as text and decoded.
CHUNK_BYTES = 3 << 18  # The video is embedded in pieces of this size, which become 1 MiB of Base64 each.
CHART_WIDTH_PX = 1040  # the room beside the values, in a window that is 1440 px wide
DIGITS = 3  # decimal places of a frame's values


def check_video_size(size_bytes: int, target: PathLike) -> None:
    """Raise UsageError if a video of this size is too large to embed in the page `target`."""
    if size_bytes > VIDEO_BYTES_MAX:
        problem = f"{target}: a page can hold at most {VIDEO_BYTES_MAX >> 20} MiB of video, and this one needs more"
        remedy = Message("select a part with ", Option("--start"), " and ", Option("--end"), ", or write an .mp4 file")
        raise UsageError(Message(problem, ": ", remedy))


def write_page(
    target: PathLike,
    video: Path,
    solution: Solution,
    motion: Motion | None = None,
    rotation: CameraRotation | None = None,
    *,
    title: str,
    is_uncropped: bool = False,
    stills: Sequence[tuple[str, UInt8]] = (),
    start_s: float = 0.0,
    first_frame: int = 0,
    inputs: Iterable[PathLike] = (),
    overwrite: bool = False,
    progress: StageProgress | None = None,
) -> None:
    """Write the page atomically, without holding the video in memory.

    Args:
        target: The HTML file.
        video: An MP4 file that browsers can play, with one frame for each frame of the path.
        solution: The run's path and summary.
        motion: The motion from which the path was solved, if it is known.
        rotation: The rotation from the gyro log with which it was solved, if any.
        title: The heading, as plain text.
        is_uncropped: Whether the video was rendered without the path's zoom, which the heading then says.
        stills: The caption and the RGB pixels (height, width, 3) of each image whose width spans the time axis.
        start_s: The time of the path's first frame in the input.
        first_frame: The number of that frame, counted from 0.
        inputs: Files that must not be replaced.
        overwrite: Whether an existing page may be replaced.
        progress: Called while the timeline is computed.

    Raises:
        UsageError: The video is larger than `VIDEO_BYTES_MAX`.
        OutputError: The page exists or cannot be written.
    """
    check_video_size(video.stat().st_size, target)
    if is_uncropped:
        title += " (rendered uncropped; the timeline shows the zoom and crop that the path was solved with)"
    series = Series(solution.path, start_s=start_s, holds_s=solution.evidence.holds_s)
    panels = run_panels(solution, motion, rotation, start_s=start_s, progress=progress)
    x_range = start_s, float(series.time_s[-1])
    events = frame_events(solution.path, motion, series.holds_s)
    worst = solution.evidence.worst_moment
    data = {
        "videoTimes": _json_numbers(_video_times_s(video, solution.path), 6),
        "times": _json_numbers(series.time_s, 6),
        "firstFrame": first_frame,
        "worstTime": None if worst is None else start_s + worst.time_s,
        "events": {name: np.flatnonzero(frames).tolist() for name, frames in events.items()},
        "curves": [_json_numbers(line.y, DIGITS) for panel in panels for line in _lines(panel)],
    }
    script = _page_file("player.js")
    html = Template(_page_file("page.html")).substitute(
        title=_text(title),
        style=_page_file("style.css"),
        script=script,
        script_hash=b64encode(sha256(script.encode()).digest()).decode(),
        ruler=render_svg(Chart([events_panel(series, motion)], "", width_px=CHART_WIDTH_PX, x_range=x_range)),
        chart=render_svg(Chart(panels, width_px=CHART_WIDTH_PX, x_range=x_range)),
        stills="".join(_figure(caption, image) for caption, image in stills),
        values="".join(map(_value_row, panels)),
        summary=_summary(solution, motion, start_s),
        data=json.dumps(data, separators=(",", ":")),
    )
    try:
        with (
            file_errors(),
            pending_file(target, inputs, overwrite) as pending,
            pending.open("wb") as page,
            video.open("rb") as source,
        ):
            page.write(html.encode("utf-8", "backslashreplace"))
            while chunk := source.read(CHUNK_BYTES):
                page.write(b'<script type="text/plain" class="video-part">%b</script>\n' % b64encode(chunk))
    except OSError as error:
        raise OutputError(f"{target}: cannot be written ({error.strerror})") from error


def _page_file(name: str) -> str:
    return (files("stabilize.inspection") / "page_files" / name).read_text("utf-8")


def _text(text: str) -> str:
    return escape(clean(text))


def _video_times_s(video: Path, path: SolvedPath) -> Float:
    """Return when a player shows each frame of the path (n,). A video with other frames is aligned by time."""
    with video.open("rb") as file, av.open(file, "r") as container:
        stream = container.streams.video[0]
        pts = sorted(packet.pts for packet in container.demux(stream) if packet.pts is not None)
        times_s = np.array(pts, np.float64) * float(stream.time_base or 0)
    return times_s if len(times_s) == len(path.timeline) else path.timeline.time_s


def _json_numbers(values: ArrayLike, digits: int) -> Any:
    """Return a list of rounded numbers, with None for those that are not finite."""
    numbers = np.asarray(values, np.float64).round(digits)
    return np.where(np.isfinite(numbers), numbers, np.array(None)).tolist()


def _lines(panel: Panel) -> list[Line]:
    return [mark for mark in panel.marks if isinstance(mark, Line)]


def _value_row(panel: Panel) -> str:
    """Return a panel's entry in the list of the current values, with an empty `output` element for each curve."""
    cells = (
        f'<label style="--line: {line.colour}">{_text(line.label)} <output aria-live="off"></output></label>'
        for line in _lines(panel)
    )
    return f"<dt>{_text(panel.title)}</dt><dd>{''.join(cells)}</dd>"


def _summary(solution: Solution, motion: Motion | None, start_s: float) -> str:
    """Return the rows that `run` prints, and the notes, as the entries of a description list."""
    path, evidence = solution.path, solution.evidence
    if (worst := evidence.worst_moment) is not None:  # Its button shows the time of the timeline.
        evidence = replace(evidence, worst_moment=replace(worst, time_s=start_s + worst.time_s))
    rows = evidence_rows(evidence, verdict(evidence), len(path.timeline), len(path.shots))
    rows[1:1] = [(note.severity, note.message) for note in as_notes(evidence.notes)]
    if start_s and any(note.ranges_s for note in as_notes(evidence.notes)):
        rows.append(("start", f"the times in these messages count from {start_s:.2f} s on the timeline"))
    if motion is None:
        rows.append(("not shown", "a path file does not record duplicates, uncertainty or weights"))
    elif evidence.gyro_used and solution.gyro_weight is None:
        rows.append(("not shown", "a path file does not record the weights of gyro and image"))
    return "".join(f'<dt data-kind="{label}">{label}</dt><dd>{_value(label, text)}</dd>' for label, text in rows)


def _value(label: str, text: str) -> str:
    """Return the text of a row as HTML. That of the worst moment is a button that goes there."""
    if label == WORST_MOMENT:
        return f'<button id="worst" title="Go to the worst moment">{_text(text)}</button>'
    return _message(text)


def _message(text: str) -> str:
    """Return a message as HTML in which no line breaks inside an option."""
    return re.sub(r"--[a-z-]+", r"<code>\g<0></code>", _text(text))


def _figure(caption: str, image: UInt8) -> str:
    png = cv2.imencode(".png", cv2.cvtColor(image, cv2.COLOR_RGB2BGR))[1].tobytes()
    element = f'<img alt="{_text(caption)}" src="data:image/png;base64,{b64encode(png).decode()}">'
    return f"<figure><figcaption>{_text(caption)}</figcaption>{element}</figure>"
