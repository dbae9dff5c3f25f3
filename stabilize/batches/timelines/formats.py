"""Read and write timelines with OpenTimelineIO, and make up for what its adapters do not keep."""

import re
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass, replace
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files import read_text
from stabilize.terminal.installing import install_command

OTIO, EDL, XML = "otio_json", "cmx_3600", "fcp_xml"
ADAPTERS = {".otio": OTIO, ".edl": EDL, ".xml": XML}
PACKAGES = {OTIO: "opentimelineio", EDL: "otio-cmx3600-adapter", XML: "otio-fcp-adapter"}
TIMELINE_BYTES_MAX = 1 << 27
FASTEST_EDL_RATE = 60  # at which any EDL can be read, to learn the names of its clips
RETIMED_MARK = "RETIMED BY "  # of the comment in which an EDL's M2 line passes through the adapter unchanged
_EVENT = re.compile(r"^[ \t]*\d.*$", re.MULTILINE)
_SEPARATOR = re.compile(r"(?<=\d\d)[:;.,](?=\d\d(\s|$))")  # the last one of a timecode

_DROPPED_LABEL = re.compile(r"\d\d:\d[1-9]:00[:;.,]0[01](\s|$)")
_TRANSITION = re.compile(
    r"^(?P<number>\d+)(?P<outgoing>\s+(?P<reel>\S+)\s+\S+\s+C\s+(?P<start>\S+)\s+(?P<end>\S+).*\n)"
    r"(?P=number)\s.*\n(?P<comments>(?:(?!\d).*\n)*)",
    re.MULTILINE,
)
OUTGOING_EVENT = "999999"  # the number of an event that is added for the outgoing side of a transition


@dataclass(frozen=True, slots=True)
class Edit:
    """A timeline and the file that it came from."""

    file: Path
    text: str
    timeline: Any
    """OpenTimelineIO's `Timeline`."""
    is_drop_frame: bool = False
    """Whether it is an EDL with drop-frame timecode."""

    @property
    def adapter(self) -> str:
        """OpenTimelineIO's name of the format."""
        return ADAPTERS[self.file.suffix.lower()]

    def video_items(self) -> list[Any]:
        """Return all that lies directly on a video track."""
        return [item for track in self.timeline.video_tracks() for item in track]


def is_timeline(file: Path) -> bool:
    """Return whether a source of a batch is named like a timeline. Final Cut Pro X's is, to be refused as one."""
    return file.suffix.lower() in (*ADAPTERS, ".fcpxml") and not file.is_dir()


def read_edit(file: Path) -> Edit:
    """Read a timeline. The times of an EDL mean nothing before `at_rate`. Raises InputError, UsageError."""
    if file.suffix.lower() not in ADAPTERS:
        raise InputError(f"{file}: FCPXML cannot be read; export the timeline as .otio, EDL or Final Cut 7 XML")
    adapter = ADAPTERS[file.suffix.lower()]
    needed = dict.fromkeys((PACKAGES[OTIO], PACKAGES[adapter]))
    if missing := [name for name in needed if find_spec(name.replace("-", "_")) is None]:
        raise UsageError(f"{file}: a timeline needs OpenTimelineIO: {install_command(*missing)}")
    with file_errors():
        text = read_text(file, TIMELINE_BYTES_MAX, "timeline")
    return _parsed(Edit(file, text, None), FASTEST_EDL_RATE, ignore_timecode_mismatch=True)


def at_rate(edit: Edit, rate: int) -> Edit:
    """Read an EDL again at the nominal frame rate of its media, which it does not state. Raises InputError."""
    modes, events = set(re.findall(r"(?m)^\s*FCM:\s*(NON|DROP)", edit.text)), "\n".join(_EVENT.findall(edit.text))
    is_drop_frame = rate % 30 == 0 and (";" in events or "DROP" in modes)
    if is_drop_frame and (len(modes) > 1 or _DROPPED_LABEL.search(events)):
        raise InputError(f"{edit.file}: mixes drop-frame and non-drop timecode; export the timeline as .otio or XML")
    # The library infers drop-frame from the rate, so any other timecode is counted at the nominal one.
    return _parsed(replace(edit, is_drop_frame=is_drop_frame), rate * 1000 / 1001 if is_drop_frame else rate)


def _parsed(edit: Edit, edl_rate: float, **edl_options: bool) -> Edit:
    from opentimelineio import adapters, schema

    text, options = edit.text, dict[str, Any]()
    if edit.adapter == EDL:
        # The adapter ignores the FCM line, and an M2 line whose event has the same length in source and record.
        separator = ";" if edit.is_drop_frame else ":"
        text = _EVENT.sub(lambda event: _SEPARATOR.sub(separator, event[0]), text)
        text = re.sub(r"(?m)^M2\s.*$", lambda m2: f"{m2[0].replace(';', ':')}\n* {RETIMED_MARK}{m2[0]}", text)
        text = _TRANSITION.sub(_with_outgoing_event, f"{text}\n")
        options = {"rate": edl_rate, **edl_options}
    with _library_errors(edit, "cannot be read as a timeline"):
        timeline = adapters.read_from_string(text, edit.adapter, **options)
    if not isinstance(timeline, schema.Timeline):
        raise InputError(f"{edit.file}: does not hold exactly one timeline; export one sequence")
    return replace(edit, timeline=timeline)


def _with_outgoing_event(event: re.Match[str]) -> str:
    """Repeat the first line of a transition as an event, because the adapter takes it for the end of the last one."""
    if event["start"] == event["end"] and event["reel"] not in ("BL", "BLACK"):
        return event[0]
    names = re.findall(r"(?m)^\*\s*FROM .*\n", event["comments"])
    return "".join([OUTGOING_EVENT, event["outgoing"], *names, event[0]])


def edit_text(edit: Edit) -> str:
    """Return a timeline in its format. Raises InputError if that would not be read back with the same cuts."""
    from opentimelineio import adapters

    with _library_errors(edit, "cannot be written again in its format"):
        timeline = deepcopy(edit.timeline)  # the adapters change it
        text = _edl_text(edit, timeline) if edit.adapter == EDL else adapters.write_to_string(timeline, edit.adapter)
        rate = edit.timeline.duration().rate
        if _cuts(_parsed(replace(edit, text=text), rate)) != _cuts(edit):
            raise ValueError("its cuts would change")
    return str(text)


def _edl_text(edit: Edit, timeline: Any) -> str:
    from opentimelineio import adapters, schema

    timeline.tracks[:] = timeline.video_tracks()  # the adapter writes only the first track
    for clip in timeline.find_clips():
        clip.metadata.setdefault(EDL, {}).setdefault("reel", "AX")
        for effect in clip.effects:
            if type(effect) is schema.LinearTimeWarp:  # The adapter divides by the speed for the source's end.
                effect.time_scalar = 1 / abs(effect.time_scalar) if effect.time_scalar else clip.duration().value
    text = re.sub(r"(?m)^M2\s.*\n", "", adapters.write_to_string(timeline, EDL)).replace(f"* {RETIMED_MARK}", "")
    # A black event without length was only added for the fade that follows it.
    text = re.sub(r"(?m)^(\d+) +BL\w* +V +C +(\S+) \2 .*\n(\*.*\n)*(?!\1 )", "", text)
    mode = f"FCM: {'DROP' if edit.is_drop_frame else 'NON-DROP'} FRAME\n"
    return re.sub(r"\A(TITLE:.*\n)?", lambda title: title[0] + mode, text)


def _cuts(edit: Edit) -> list[tuple[int, int, int]]:
    """Return the record time, the source time and the length of all that is on the video tracks, in frames."""
    from opentimelineio import schema

    cuts = []
    for item in edit.video_items():
        if isinstance(item, schema.Clip | schema.Stack) and item.enabled:
            source = item.trimmed_range()
            record = item.transformed_time(source.start_time, edit.timeline.tracks).rescaled_to(source.duration)
            start = source.start_time.value if isinstance(item, schema.Clip) else 0
            cuts.append((round(record.value), round(start), round(source.duration.value)))
    return cuts


def losses(edit: Edit) -> list[str]:
    """Return what the timeline has, and the file that is written of it lacks."""
    has_audio = any(len(track) for track in edit.timeline.audio_tracks())
    has_wipes = any(getattr(item, "transition_type", "") == "SMPTE_Wipe" for item in edit.video_items())
    lacking = {
        "the audio events": edit.adapter == EDL and has_audio,
        "the wipes, which become dissolves": edit.adapter == EDL and has_wipes,
        "the links between audio and video clips": edit.adapter == XML and "<link" in edit.text,
    }
    return [what for what, applies in lacking.items() if applies]


@contextmanager
def _library_errors(edit: Edit, problem: str) -> Iterator[None]:
    """Turn any error of an adapter into an InputError: they raise whatever a file happens to cause."""
    try:
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            yield
    except Exception as error:
        reason = str(error).partition("\n")[0][:200] or type(error).__name__
        advice = "" if edit.adapter == OTIO else "; export it as .otio"
        raise InputError(f"{edit.file}: {problem} ({reason}){advice}") from error
