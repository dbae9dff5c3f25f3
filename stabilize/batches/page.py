"""A page over all clips of a batch: a picture and a sentence of each, first what needs a look."""

import base64
import json
import math
import os
import re
from collections.abc import Iterable, Mapping
from functools import cache
from html import escape
from pathlib import Path
from typing import Any
from urllib.parse import quote

import av
import cv2

from stabilize.batches.ledger import DONE
from stabilize.batches.tuned import read_tuned
from stabilize.files import local_file
from stabilize.files.errors import LocalFileError
from stabilize.files.videos import open_video
from stabilize.notes.escaping import clean
from stabilize.notes.note import Note

PICTURE_PX = 320  # width
QUALITY = 70  # of the JPEG pictures, 0 to 100
STYLE = """:root { color-scheme: light dark }
body { font: 16px/1.4 system-ui, sans-serif; max-width: 70rem; margin: 2rem auto; padding: 0 1rem }
ul { display: grid; grid-template-columns: repeat(auto-fill, minmax(18rem, 1fr)); gap: 1.5rem; padding: 0 }
li { list-style: none; overflow-wrap: anywhere }
img, video { width: 100%; border-radius: .4rem }
.failed { color: light-dark(#a11, #f88) }
button { font: inherit; padding: .5rem 1rem }"""
VIEWPORT = '<meta name="viewport" content="width=device-width, initial-scale=1">'
# Browsers download some containers that they can play, such as QuickTime's, so a link opens a player in its place. It
# is made only then, because hundreds of players would each load their file. What cannot be played is downloaded.
PLAYER_SCRIPT = """addEventListener("click", (event) => {
  const link = event.target.closest("li > a"), image = link?.querySelector("img");
  if (!image || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  if (image.hidden) return link.previousElementSibling.play();
  const video = Object.assign(document.createElement("video"), { src: link.href, poster: image.src, controls: true });
  video.onerror = () => { video.remove(); image.hidden = false; location.assign(link.href); };
  video.onloadedmetadata = () => (video.videoWidth ? video.play() : video.onerror());
  link.before(video);
  image.hidden = true;
});"""
FILE_ASSETS = f"<style>{STYLE}</style><script>{PLAYER_SCRIPT}</script>"
AS_FILE = FILE_ASSETS, "Click a clip to play it. To adjust it, run the batch again with <code>--tune</code>."
HEAD = '<!doctype html>\n<html lang="en"><meta charset="utf-8">'
OWN_START = re.compile(  # of every released version; the first had no viewport
    rf"{re.escape(HEAD)}(?:{re.escape(VIEWPORT)})?<title>\d+ clips? (?:stabilised|steadied)".encode()
)
START_BYTES = 1024
SERVED = (
    '<link rel="icon" href="data:,"><link rel="stylesheet" href="batch.css">'
    '<script type="module" src="page/batch.js"></script>',
    'Open a clip to tune it.<p role="status"><button>Finish and render the tuned clips</button>',
)


def page(records: Iterable[Mapping[str, Any]], folder: Path, tuning: Mapping[str, str] | None = None) -> str:
    """The page, to lie in `folder`, of the last record of each clip. It needs no other file but the videos it links.

    With `tuning`, addresses by the names of outputs, it is to be served, and these clips link there instead.
    """
    ordered = sorted((one for one in records if tuning is None or one["target"] in tuning), key=_needs_a_look)
    failed, tuned = sum(record["status"] != DONE for record in ordered), read_tuned(folder)
    done = len(ordered) - failed
    title = f"{done} {'clip' if done == 1 else 'clips'} stabilised" + (f", {failed} failed" if failed else "")
    items = "\n".join(_item(one, folder, tuning or {}) + _settings(tuned.get(one["target"])) for one in ordered)
    style, advice = AS_FILE if tuning is None else SERVED
    head = f"{HEAD}{VIEWPORT}<title>{title}</title>\n{style}"
    order = "Failed clips come first, then those that were hard to track, then those with the most residual shake."
    return f"{head}\n<h1>{title}</h1>\n<p>{order} {advice}\n<ul>\n{items}\n</ul>\n"


def is_own_page(file: Path) -> bool:
    """Return whether a file is a page that a batch wrote, and so may be replaced by the next one."""
    try:
        with local_file(file).open("rb") as stream:
            return OWN_START.match(stream.read(START_BYTES)) is not None
    except (LocalFileError, OSError):
        return False


def _needs_a_look(record: Mapping[str, Any]) -> tuple[bool, float]:
    if record["status"] != DONE or record["report"] is None:
        return record["status"] == DONE, -math.inf
    if cause := record["report"].get("shake_unknown"):  # its shake is no measurement
        return True, 0.0 if cause in ("short", "imprecise", "unchecked") else -math.inf
    return True, -float(record["report"]["shake_after"]["shift_percent"])


def _item(record: Mapping[str, Any], folder: Path, tuning: Mapping[str, str]) -> str:
    name, address = Path(record["target"]), tuning.get(record["target"])
    if record["status"] != DONE:
        source = _shown(record["source"])
        source = source if address is None else f'<a href="{address}">{source}</a>'
        return f'<li class="failed">{source}<br>{_shown(record.get("error") or "did not finish")}'
    warnings = "".join(f"<br>{escape(warning)}" for warning in _note_lines(record["report"] or {}))
    link = f'<a href="{address or quote(os.fsencode(name.as_posix()))}">{_picture(folder / name)}{_shown(name)}</a>'
    return f"<li>{link}<br>{escape(record['verdict'])}{_residual_shake(record['report'])}{warnings}"


def _residual_shake(report: Mapping[str, Any] | None) -> str:
    """Return the line with the value by which the clips are sorted. The summary says why a clip has none."""
    if report is None or report.get("shake_unknown"):
        return ""
    return f"<br>Residual shake: {float(report['shake_after']['shift_percent']):.2f} % of the long side"


def _note_lines(report: Mapping[str, Any]) -> list[str]:
    """Return a line for each warning, and then for each note. Early versions recorded only their text."""
    notes = [Note(**record) for record in report.get("notes", ())]
    return [*sorted(notes, key=lambda note: note.severity != "warning")] or list(report.get("warnings", ()))


def _settings(values: Mapping[str, Any] | None) -> str:
    listed = ", ".join(f"{name}={json.dumps(value)}" for name, value in (values or {}).items())
    return listed and f"<br><strong>Tuned:</strong> {_shown(listed)}"


def _shown(text: object) -> str:
    return escape(clean(text))


def _picture(video: Path) -> str:
    """A frame from the middle; nothing where there is none."""
    try:
        return _picture_of(video, video.stat().st_mtime_ns)
    except OSError:
        return ""


@cache
def _picture_of(video: Path, changed_ns: int) -> str:
    """The picture of a video that was changed then: a batch that watches folders writes its page again and again."""
    try:
        with open_video(video) as container:
            if container.duration:
                container.seek(container.duration // 2)
            frame = next(container.decode(video=0))
            height = max(1, round(PICTURE_PX * frame.height / frame.width))
            shown = frame.to_ndarray(width=PICTURE_PX, height=height, format="bgr24")
    except (LocalFileError, av.FFmpegError, StopIteration, ValueError):
        return ""
    data = cv2.imencode(".jpg", shown, [cv2.IMWRITE_JPEG_QUALITY, QUALITY])[1].tobytes()
    return f'<img alt="" loading="lazy" src="data:image/jpeg;base64,{base64.b64encode(data).decode()}"><br>'
