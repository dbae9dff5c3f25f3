"""Warnings and notes about the files of a run: checkpoints, image sequences, chapters, and the clips of a batch."""

from collections.abc import Sequence
from pathlib import Path

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note


def checkpoints_outdated() -> Note:
    """A stage was computed again, although an interrupted run had left checkpoints of it."""
    text = "saved work of an interrupted run was redone because the input, settings or program changed"
    return Note("checkpoints_outdated", "note", text)


def checkpoints_deleted() -> Note:
    """A run has deleted the checkpoints that an interrupted run had left for its output."""
    text = "saved work of an earlier run to the same output was deleted because this run could not use it"
    return Note("checkpoints_deleted", "note", text)


def checkpoints_kept(folder: Path) -> Note:
    """A preview was written to the output of an interrupted run."""
    text = f"saved work of an interrupted run is kept in {folder.name}"
    return Note(
        "checkpoints_kept",
        "note",
        text,
        remedy=Message("repeat its command with ", Option("--overwrite", True), " to resume"),
    )


def stale_images(files: Sequence[Path]) -> Note:
    """Older `files`, in order, match the pattern of an image sequence that was written."""
    if len(files) == 1:
        text = f"the older image {files[0]} was not replaced and reads as part of the new sequence"
    else:
        which = f"{len(files)} older images, from {files[0]} to {files[-1].name},"
        text = f"{which} were not replaced and read as part of the new sequence"
    return Note("stale_images", "warning", text, remedy="delete what is left over, or write to an empty folder")


def next_chapter_found(following: Path, command: str) -> Note:
    """A video that is stabilised alone has a next chapter."""
    text = f"{following.name} looks like the next chapter of this recording"
    return Note("chapters_not_joined", "note", text, remedy=f"join them with `{command}`")


def chapters_not_joined(first: Path, second: Path) -> Note:
    """A batch has two chapters of a recording as separate clips."""
    text = f"{first} and {second.name} look like chapters of one recording"
    return Note("chapters_not_joined", "note", text, remedy=Message(Option("--join"), " avoids a jump between them"))


def chapters_joined(chapters: Sequence[Path]) -> Note:
    """A batch makes one output of these files."""
    text = f"{chapters[0]} is joined with {', '.join(file.name for file in chapters[1:])}"
    return Note("chapters_joined", "note", text)


def single_chapter(file: Path) -> Note:
    """There is nothing to join."""
    text = f"no further chapter of {file} was found"
    return Note("single_chapter", "warning", text, remedy="to join files, name all of them")


def chapter_gap(reason: str, at_s: float) -> Note:
    """Two files were joined at `at_s`, although for this `reason` the second does not continue the first."""
    text = f"{reason}, so the video jumps there"
    return Note("chapter_gap", "warning", text, remedy="give all chapters, in order", ranges_s=[(at_s, at_s)])


def chapter_left_out(reason: str, following: Path) -> Note:
    """The search for chapters has ended, for this `reason`, before a file that may belong to the recording."""
    text = f"{reason}, so {following} and later chapters are not joined to the earlier ones"
    remedy = "restore the chapter, or name the files to join in `stabilize run --join`"
    return Note("chapter_left_out", "warning", text, remedy=remedy)


def chapter_truncated(file: Path) -> Note:
    """The end of a chapter cannot be read."""
    return Note("chapter_truncated", "warning", f"{file.name} is truncated; only its readable part is used")


def chapter_hidden_frames(file: Path, frames: int) -> Note:
    """An edit list cannot apply in the middle of the joined video."""
    text = f"{file.name}: {frames} frames hidden by its edit list are visible in the joined video"
    return Note("chapter_hidden_frames", "warning", text)


def track_not_joined(index: int, kind: str, codec: str) -> Note:
    """The joined video lacks a track of its chapters."""
    return Note("track_not_joined", "warning", f"track {index} ({kind}, {codec}) is left out: it cannot be joined")


def joined_audio_reencoded(index: int) -> Note:
    """An audio track could not be joined packet by packet."""
    text = f"audio track {index} is re-encoded to stay in sync, because it has gaps or overlaps at the joins"
    return Note("joined_audio_reencoded", "note", text)


def dataset_videos_skipped(root: Path, dataset: str, count: int, example: Path) -> Note:
    """A folder of a batch is a published dataset, which also holds stabilised videos."""
    text = f"{root}: {dataset} dataset; skipping the videos that are not its inputs ({count}, such as {example})"
    return Note("dataset_videos_skipped", "note", text)


def image_folders_skipped(folders: Sequence[Path]) -> Note:
    """A folder of a batch holds videos, and also these folders with numbered images."""
    listed = ", ".join(map(str, folders[:5])) + (f" and {len(folders) - 5} more" if folders[5:] else "")
    text = f"numbered images beside videos are taken for photos and skipped, in {listed}"
    return Note(
        "image_folders_skipped", "note", text, remedy="to stabilise a sequence, name its own folder or its pattern"
    )


def image_rate(fps: float, *, is_given: bool) -> Note:
    """A batch has image sequences, which state no frame rate."""
    remedy = None if is_given else Message(Option("--fps"), " sets another rate")
    return Note("image_rate", "note", f"image sequences are read at {fps:g} fps", remedy=remedy)


def list_fence_skipped(clip_list: Path, line: int) -> Note:
    """A clip list was copied from Markdown together with its code fence."""
    return Note("list_fence_skipped", "note", f"{clip_list}, line {line}: skipped, because it is a Markdown code fence")


def list_columns_ignored(clip_list: Path, ignored: Sequence[str], known: Sequence[str]) -> Note:
    """A clip list has columns that are neither among the `known` ones nor settings."""
    allowed = f"{', '.join(known)}, and settings by their full names, such as path.smoothness_s"
    text = f"{clip_list}: ignored columns: {', '.join(ignored)} (a list can have {allowed})"
    return Note("list_columns_ignored", "note", text)


def list_summary_skipped(clip_list: Path, line: int, label: str) -> Note:
    """The last row of a clip list is a spreadsheet's total."""
    text = f"{clip_list}, line {line}: skipped as a summary row, because {label!r} is not a file"
    return Note("list_summary_skipped", "note", text)


def other_weights(used: str, wanted: str, reason: str) -> Note:
    """The first choice of a network's weights could not be downloaded, but another checkpoint could."""
    text = f"this and later runs use the weights {used}, because {wanted} could not be downloaded ({reason})"
    return Note("other_weights", "warning", text, f"to try again, run `stabilize weights remove {used}`")


def timeline_clip_left(name: str, reason: str) -> Note:
    """A clip of a timeline is not stabilised, and keeps its media."""
    return Note("timeline_clip_left", "warning", f"the clip {name or 'without a name'} is left as it is: {reason}")


def timeline_losses(target: Path, lost: Sequence[str]) -> Note:
    """The adapter of a timeline's format cannot write all that it has read."""
    text = f"{target} will lack {' and '.join(lost)}"
    return Note("timeline_losses", "warning", text, "take them from your own timeline, or export that as .otio")
