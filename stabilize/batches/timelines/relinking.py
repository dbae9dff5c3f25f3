"""Make one job of each range of a video that a timeline uses, and point the timeline's clips at the results."""

import os
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path, PureWindowsPath
from typing import Any
from urllib.parse import urlparse

from stabilize.batches.jobs import ConfigOf, Job, NoteCallback, videos_below, videos_in, with_tuned
from stabilize.batches.receipts import matches_receipt, write_receipt
from stabilize.batches.timelines import formats
from stabilize.batches.timelines.formats import EDL, XML, Edit
from stabilize.batches.timelines.media import MediaFinder, UnusableClipError, Use, local_path
from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files import check_files, write_text
from stabilize.notes import files as notes
from stabilize.notes.messages import Message, Option
from stabilize.pipeline.clocks import even_clock
from stabilize.pipeline.source import with_frame_count_kept
from stabilize.settings import PartConfig
from stabilize.settings.config import Config
from stabilize.settings.options.times import seconds_of
from stabilize.settings.schema import SettingError
from stabilize.video.encode.containers import output_suffix
from stabilize.video.metadata.recording_time import timecode_frames
from stabilize.video.probe import probe

HANDLES_S_MAX = 3600
ALIGNMENT_FRAMES_MAX = 60  # by which a range may begin earlier, so that it begins on a frame of the timeline too
# Final Cut XML as Premiere writes it has these too. They would override the new times and the new file.
STALE_XML_KEYS = "pproTicksIn", "pproTicksOut", "masterclipid"


@dataclass(frozen=True, slots=True)
class Excerpt:
    """A range of a video with its handles, and the clips that show it."""

    frames: range
    uses: tuple[Use, ...]


@dataclass(frozen=True, slots=True)
class TimelinePlan:
    """The work for a timeline."""

    edit: Edit
    target: Path
    """The timeline to write."""
    jobs: list[Job]
    excerpts: list[Excerpt]
    """One for each job."""
    overwrite: bool


def plan_timeline(
    file: Path, folder: Path, config_of: ConfigOf, *, handles: str, media: Path | None, note: NoteCallback
) -> TimelinePlan:
    """Read a timeline, and plan its jobs. `note` is called for each clip that stays as it is.

    Args:
        file: An .otio file, an EDL or a Final Cut 7 XML file.
        folder: Where the results and the new timeline go.
        config_of: Returns the settings for a video.
        handles: What is stabilised before and after each used range: a length as `--duration` takes it.
        media: A folder in which to look for videos by name, instead of the timeline's own.
        note: Called with each warning.

    Raises:
        InputError: The timeline cannot be read or written again, or none of its clips can be stabilised.
        UsageError: The settings would change the timing, or the new timeline would replace the input.
        OutputError: The new timeline exists.
    """
    if media is not None and not os.path.isdir(media):
        raise InputError(Message(Option("--media", str(media)), ": no such folder"))
    edit = formats.read_edit(file)
    finder = MediaFinder(videos_in(file.parent) if media is None else videos_below(media, folder))
    edit = _at_rate_of_media(edit, finder) if edit.adapter == EDL else edit
    formats.edit_text(edit)  # so that a timeline that cannot be written fails before the work
    uses = _find_uses(edit, finder, note)
    if not uses:
        advice = Message("if its media has moved or has no path, name its folder with ", Option("--media"))
        raise InputError(Message(f"{file}: none of its clips can be stabilised; ", advice))
    excerpts, taken = _merge(uses, handles), set[str]()
    jobs = with_tuned([_job(excerpt, folder, config_of, taken) for excerpt in excerpts], folder)
    target, overwrite = folder / file.name, jobs[0].config.encode.overwrite
    if os.path.lexists(target):
        with file_errors():
            check_files([file], [target], overwrite or matches_receipt(target))
    if lost := formats.losses(edit):
        note(notes.timeline_losses(target, lost))
    return TimelinePlan(edit, target, jobs, excerpts, overwrite)


def write_timeline(plan: TimelinePlan, finished: Collection[Path]) -> int:
    """Relink the clips whose results are `finished`, write the timeline, and return their number.

    It changes the plan's timeline. Raises InputError, OutputError.
    """
    relinked = 0
    for reference in (clip.media_reference for clip in plan.edit.timeline.find_clips()):
        url = getattr(reference, "target_url", "")
        if url and not urlparse(url).scheme and not PureWindowsPath(url).root:  # relative to the old timeline
            reference.target_url = str(local_path(url, plan.edit))
    for job, excerpt in zip(plan.jobs, plan.excerpts, strict=True):
        for use in excerpt.uses if job.target in finished else ():
            _relink(use, excerpt.frames, job.target.absolute(), plan.edit.adapter)
            relinked += 1
    text = formats.edit_text(plan.edit)
    with file_errors():
        write_text(plan.target, text, [plan.edit.file], plan.overwrite or matches_receipt(plan.target))
        write_receipt(plan.target, plan.target)  # so that the next run may replace it, unless it has been edited
    return relinked


def _at_rate_of_media(edit: Edit, finder: MediaFinder) -> Edit:
    """Read an EDL at the most common frame rate of its clips."""
    rates = Counter[int]()
    for clip in filter(_has_media, edit.video_items()):
        with suppress(UnusableClipError):
            rates[round(finder.videos_of(clip, edit)[0].video.average_rate)] += 1
    return formats.at_rate(edit, rates.most_common(1)[0][0]) if rates else edit


def _has_media(item: Any) -> bool:
    from opentimelineio import schema

    return isinstance(item, schema.Clip) and not isinstance(item.media_reference, schema.GeneratorReference)


def _find_uses(edit: Edit, finder: MediaFinder, note: NoteCallback) -> list[Use]:
    from opentimelineio import schema

    uses = []
    for item in edit.video_items():
        try:
            if isinstance(item, schema.Stack | schema.Track):
                raise UnusableClipError("it is a nested timeline")
            if _has_media(item):
                uses.append(finder.use_of(item, edit))
        except UnusableClipError as reason:
            note(notes.timeline_clip_left(item.name, str(reason)))
    return uses


def _merge(uses: Iterable[Use], handles: str) -> list[Excerpt]:
    """Add the handles, and join the ranges of a video that then touch, so that no frame is stabilised in two ways."""
    by_video: dict[object, list[Excerpt]] = defaultdict(list)
    for use in uses:
        by_video[use.info.path, use.clock.rate].append(Excerpt(_with_handles(use, handles), (use,)))
    merged: list[Excerpt] = []
    for excerpts in by_video.values():
        first, *later = sorted(excerpts, key=lambda excerpt: excerpt.frames.start)
        merged.append(first)
        for excerpt in later:
            last = merged[-1].frames
            if excerpt.frames.start > last.stop:
                merged.append(excerpt)
            else:
                frames = range(last.start, max(last.stop, excerpt.frames.stop))
                merged[-1] = Excerpt(frames, (*merged[-1].uses, *excerpt.uses))
    return merged


def _with_handles(use: Use, handles: str) -> range:
    clock = even_clock(1, float(use.clock.rate))
    handles_s = seconds_of("--handles", handles, lambda: clock, after_s=0.0)
    if not 0 <= handles_s <= HANDLES_S_MAX:
        raise SettingError(Message(Option("--handles", handles), f" must be from 0 to {HANDLES_S_MAX} s"))
    margin = round(handles_s * use.clock.rate)
    step = use.rate_ratio.numerator if use.rate_ratio.numerator <= ALIGNMENT_FRAMES_MAX else 1
    return range(max(use.frames.start - margin, 0) // step * step, min(use.frames.stop + margin, use.frame_count))


def _job(excerpt: Excerpt, folder: Path, config_of: ConfigOf, taken: set[str]) -> Job:
    """Return the job of an excerpt. Its name is added to those that are `taken`, as by a video of another card."""
    use, frames = excerpt.uses[0], excerpt.frames
    source = use.info.path
    start_s = use.clock.frame_time_s(frames.start) if frames.start else 0.0
    end_s = use.clock.frame_time_s(frames.stop) if frames.stop < use.frame_count else None
    config = replace(_checked(config_of(source)), part=PartConfig(start_s, end_s))
    stem = f"{source.stem}_{frames.start}-{frames.stop - 1}"
    stems = (stem if number == 1 else f"{stem}_{number}" for number in count(1))
    free = next(one for one in stems if one.casefold() not in taken)
    taken.add(free.casefold())
    return Job(source, folder / f"{free}{output_suffix(source, config.encode.named_codec)}", config)


def _checked(config: Config) -> Config:
    """Return settings that keep one frame for each frame. Raises UsageError for those that a timeline rules out."""
    if config.render.has_own_times or config.decode.deinterlace == "field":
        raise UsageError("a timeline needs the speed and frame rate of its media; retime it in the editor")
    if config.part != PartConfig() or config.path.lock_at_s is not None or config.motion.subject is not None:
        options = Option("--lock-at"), ", ", Option("--subject")
        raise UsageError(Message("a timeline has several ranges, so ", *options, " and a time range need `run`"))
    return with_frame_count_kept(config)


def _relink(use: Use, frames: range, result: Path, adapter: str) -> None:
    """Point a clip at the result that holds these frames of its video.

    Editors find frames by the file's timecode. The result continues that of its video, so the source times change only
    if either has none.
    """
    from opentimelineio import opentime, schema

    clip, old, nominal_rate = use.clip, use.clip.media_reference, round(use.clock.rate)
    source_range = clip.trimmed_range()
    clip_rate = source_range.start_time.rate
    result_timecode = probe(result).timecode
    timecode, skipped = timecode_frames(result_timecode, nominal_rate), float(frames.start / use.rate_ratio)
    keeps_labels = adapter == EDL and result_timecode  # which an EDL may count in another way than the video
    shift_frames = 0.0 if keeps_labels else timecode / use.rate_ratio - use.origin - skipped
    shift = opentime.RationalTime(shift_frames, clip_rate)
    clip.source_range = opentime.TimeRange(source_range.start_time + shift, source_range.duration)
    # Final Cut counts the times of markers and keyframes from the first frame of the file.
    marker_shift = opentime.RationalTime(-skipped, clip_rate) if adapter == XML else shift
    for marker in clip.markers:
        marked = marker.marked_range
        marker.marked_range = opentime.TimeRange(marked.start_time + marker_shift, marked.duration)

    rate = clip_rate if use.rate_ratio == 1 else float(use.clock.rate)
    available = opentime.TimeRange(opentime.RationalTime(timecode, rate), opentime.RationalTime(len(frames), rate))
    is_url = adapter == XML or (adapter != EDL and getattr(old, "target_url", "").startswith("file:"))
    reference = schema.ExternalReference(result.as_uri() if is_url else str(result), available)
    reference.name = result.name
    if adapter == XML:
        reference.metadata[XML] = {"timecode": old.metadata.get(XML, {}).get("timecode", {})}
        _update_xml(clip.metadata.get(XML, {}), round(skipped))
    if adapter == EDL:  # An editor relinks by the clip's name.
        own = clip.metadata.setdefault(EDL, {})
        own["comments"] = [comment for comment in own.get("comments", ()) if use.info.path.name not in comment]
        clip.name = result.name
    clip.media_reference = reference


def _update_xml(element: Any, skipped_frames: int) -> None:
    """Remove the `STALE_XML_KEYS` from the metadata of a clip, and move its keyframes, at any depth."""
    if hasattr(element, "keys"):
        for key in set(STALE_XML_KEYS).intersection(element.keys()):
            del element[key]
        if str(element.get("when")).removeprefix("-").isdecimal():
            element["when"] = str(int(element["when"]) - skipped_frames)
        element = list(element.values())
    for child in () if element is None or isinstance(element, str) else element:
        _update_xml(child, skipped_frames)
