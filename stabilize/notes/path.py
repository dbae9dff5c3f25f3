"""Warnings and notes about the stabilised path."""

from collections.abc import Iterable, Sequence
from math import ceil

from stabilize.notes.messages import Message, Option, join_messages
from stabilize.notes.note import Note, TimeRanges, as_notes, describe_ranges

SELECT_SUBJECT = Message("select one with ", Option("--subject", "X,Y@TIME"))
INSTALL_SEGMENTATION = "install person segmentation with `stabilize weights fetch people`"
GIVE_VIDEO = Message("add ", Option("--video"), " IN to search the frames for a small subject")
FULL_FRAME, TRIPOD = Option("--full-frame", True), Option("--tripod", True)
# Kinds of notes. The last occurs only in the files of earlier releases.
SUGGESTIONS = (
    "crop_limit_binds",
    "smaller_crop_suffices",
    "edges_unmeasured",
    "single_object",
    "sharpness_flickers",
    "near_objects_bob",
    "fine_jitter",
)
WITH_SUGGESTION = ("overlay", "duplicates_stutter", "skips_stutter")  # kinds that report a fact, and suggest an option
MAX_CROP_MOST = 0.6  # the largest crop limit that is suggested


def without_suggestions(messages: Iterable[str]) -> list[Note]:
    """Return the messages that report something, without the options that they only suggest."""
    return [
        Note(note.kind, note.severity, note.text, None, note.ranges_s) if note.kind in WITH_SUGGESTION else note
        for note in as_notes(messages)
        if note.kind not in SUGGESTIONS
    ]


def without_full_frame(note: Note) -> Note:
    """Return a note about the crop limit without its advice to fill the border, which only our own renderer can do."""
    options = [part for part in note.parts if isinstance(part, Option)]
    if FULL_FRAME not in options or note.kind not in ("still_shakes", "crop_limit_binds"):
        return note
    others = [option for option in options if option != FULL_FRAME]
    remedy = Message("try ", join_messages(" or ", others)) if others else None
    return Note(note.kind, note.severity, note.text, remedy, note.ranges_s)


def round_up_limit(fraction: float) -> float:
    """Round a crop or fill limit up to a multiple of 0.05, for a suggestion."""
    return ceil(20 * fraction) / 20


def still_shakes(ranges_s: TimeRanges, option: str) -> Note:
    """The path itself still shakes, because of a limit that the option lifts."""
    text = f"the output still shakes {describe_ranges(ranges_s)}"
    return Note("still_shakes", "warning", text, Message("try ", option), ranges_s)


def other_layer_shakes(ranges_s: TimeRanges) -> Note:
    """Two layers shake differently, and the one that was not stabilised could be the background."""
    text = f"two parts of the frame shake differently {describe_ranges(ranges_s)}, and either could be the background"
    remedy = Message(
        "`stabilize inspect VIDEO` shows which one was tracked; select the background with ",
        Option("--scene", "shaking"),
        " or ",
        Option("--track-region"),
        ", exclude the other part with ",
        Option("--ignore"),
        ", which takes a mask video for a moving object, or for a video inside a still page, give its rectangle with ",
        Option("--active-area"),
    )
    return Note("other_layer_shakes", "warning", text, remedy, ranges_s)


def view_not_locked(ranges_s: TimeRanges, max_crop: float | None, option: Option = TRIPOD) -> Note:
    """The motion does not fit the limits of `--tripod` or `--lock-at`. `max_crop` is a limit that it would fit."""
    text = Message(
        option, f" cannot hold the view {describe_ranges(ranges_s)}, because the camera moves or zooms too far"
    )
    remedy = Message("select a stiller part with ", Option("--start"), " and ", Option("--end"), ", or remove ", option)
    if max_crop:
        remedy = Message(Option("--max-crop", f"{max_crop:g}"), " locks it")
    return Note("view_not_locked", "warning", text, remedy, ranges_s)


def frame_not_locked(ranges_s: TimeRanges, max_crop: float | None, border: str) -> Note:
    """The shot of `--lock-at` does not fit the limit of its border. `max_crop` is a limit that it would fit."""
    limit = Option("--max-crop" if border == "crop" else "--max-fill")
    text = Message(
        f"the frames {describe_ranges(ranges_s)} are not registered to the frame of ",
        Option("--lock-at"),
        ", because the camera moves or zooms further than ",
        limit,
        " allows",
    )
    raise_limit = Message("try ", Option("--max-crop", f"{max_crop:g}")) if max_crop else Message("raise it")
    remedy = Message(raise_limit, ", or select a stiller part with ", Option("--start"), " and ", Option("--end"))
    return Note("view_not_locked", "warning", text, remedy, ranges_s)


def lock_interrupted(ranges_s: TimeRanges) -> Note:
    """Unmeasured motion lies between some frames and the frame of `--lock-at`."""
    text = Message(
        f"the frames {describe_ranges(ranges_s)} may be displaced against the frame of ",
        Option("--lock-at"),
        ", because tracking was lost in between",
    )
    remedy = Message(
        "remove the blank or blurred frames, or select a part with ", Option("--start"), " and ", Option("--end")
    )
    return Note("view_not_locked", "warning", text, remedy, ranges_s)


def scene_drifts(ranges_s: TimeRanges, option: Option = TRIPOD) -> Note:
    """The view is locked, but near and far parts of the background move differently."""
    text = Message(
        "the background drifts in the view of ",
        option,
        f" {describe_ranges(ranges_s)}, probably because the camera travels",
    )
    return Note("view_not_locked", "warning", text, Message("remove ", option), ranges_s)


def crop_limit_binds(option: str = FULL_FRAME) -> Note:
    """Most frames are at the crop limit, and shake remains."""
    return Note("crop_limit_binds", "note", "the crop limit leaves some sway in", Message("try ", option))


def smaller_crop_suffices(option: str) -> Note:
    """A trial with a lower crop limit was as steady."""
    return Note("smaller_crop_suffices", "note", "less crop would be about as steady", Message("try ", option))


def edges_unmeasured() -> Note:
    """The crop is at its limit, and an earlier or imported motion does not say where strips can be borrowed."""
    text = "this motion has no measurement of the frame's edges, so the crop borrows nothing from neighbouring frames"
    return Note("edges_unmeasured", "note", text, "a new `stabilize analyze` gives the crop more room")


def borrowing_ignored(obstacle: str) -> Note:
    """`--max-borrow` was given for a run that cannot borrow."""
    return Note("ignored_setting", "warning", Message(Option("--max-borrow"), " has no effect with ", obstacle))


def border_option_ignored(option: Option, border: str) -> Note:
    """An option of filled borders was given for a run with another border."""
    text = Message(option, f" has no effect with the border '{border}'")
    return Note("ignored_setting", "warning", text, Message("remove it, or use ", Option("--full-frame", True)))


def near_objects_bob() -> Note:
    """The parallax of a walk remains, because the mesh is too coarse for it."""
    remedy = Message(Option("--quality", "high"), " reduces that, but is slower")
    return Note("near_objects_bob", "note", "near objects bob up and down against far ones", remedy)


def sharpness_flickers(fraction: float) -> Note:
    """Shake has blurred some frames, which shows once the image is steady."""
    text = f"the sharpness pulses: {100 * fraction:.0f} % of the frames are more blurred than their neighbours"
    return Note("sharpness_flickers", "note", text, Message(Option("--deblur", True), " sharpens them"))


def duplicates_stutter(count: int, first_s: float, fps: float) -> Note:
    """Something stops or jumps at duplicate frames, which no warp can prevent."""
    where = "a duplicate frame of the input," if count == 1 else f"{count} duplicate frames of the input, first"
    remedy = Message(_output_fps(fps), " replaces duplicates by interpolated frames")
    return Note("duplicates_stutter", "note", f"motion stutters at {where} at {first_s:.2f} s", remedy)


def skips_stutter(count: int, first_s: float, fps: float) -> Note:
    """Something jumps where a conversion to a lower frame rate has skipped frames."""
    how_often = "once," if count == 1 else f"{count} times, first"
    text = f"the input skips frames at regular intervals, and motion jumps {how_often} at {first_s:.2f} s"
    return Note("skips_stutter", "note", text, Message(_output_fps(fps), " reduces this with interpolated frames"))


def _output_fps(fps: float) -> Option:
    return Option("--output-fps", round(fps) if round(fps, 3).is_integer() else round(fps, 3))


def single_object() -> Note:
    """There is no background to track."""
    text = "only one small part of the frame can be tracked"
    return Note("single_object", "note", text, Message("if it is an object, try ", Option("--subject", "X,Y@TIME")))


def unsolved(ranges_s: TimeRanges, reason: str) -> Note:
    """The solver failed in some shots."""
    return Note("unsolved", "warning", Message(f"not stabilised {describe_ranges(ranges_s)}: ", reason), None, ranges_s)


def summary_of_whole_path() -> Note:
    """Only a part of a saved motion or path was rendered."""
    return Note("summary_scope", "note", "the summary describes the whole saved path, not only the part rendered")


def summary_of_preview(start_s: float, end_s: float | None) -> Note:
    """A preview shows a part of the path of this time range; without an end, of the whole video."""
    if end_s is None:
        return Note("summary_scope", "note", "the summary describes the whole video, not only the preview")
    scope = f"the path was solved only from {start_s:.2f} to {end_s:.2f} s, so the whole video may get another zoom"
    return Note("summary_scope", "note", f"{scope}; the summary describes that part, and counts times from its start")


def summary_at_input_speed() -> Note:
    """The output is retimed, and the shake is not."""
    return Note("summary_scope", "note", "the summary's shake is measured at the input's speed")


def rotation_extrapolated(ranges_s: TimeRanges) -> Note:
    """A rotation-based solver had no gyro samples for some frames."""
    text = f"the gyroscope log has no samples {describe_ranges(ranges_s)}"
    text += ", so the camera is assumed to rotate at a constant rate there"
    return Note("rotation_extrapolated", "warning", text, None, ranges_s)


def ignored_by_network(solver: str, options: Sequence[str]) -> Note:
    """A learned solver was given settings of the path."""
    text = Message(
        Option("--solver", solver),
        " ignores ",
        join_messages(" and ", options),
        ": the network chooses the path itself",
    )
    return Note("ignored_setting", "warning", text)


def smoothness_limited(asked_s: float, used_s: float) -> Note:
    """The online solver was given a smoothing time outside of its range."""
    limit = "longest" if asked_s > used_s else "shortest"
    text = Message(Option("--smoothness", f"{asked_s:g}"), f" acts as {used_s:g} s, the online solver's {limit} time")
    remedy = Message("to hold the view still, use ", Option("--tripod", True)) if asked_s > used_s else None
    return Note("ignored_setting", "warning", text, remedy)


def subject_ignored() -> Note:
    """`--subject` was given to a solver that cannot follow one."""
    text = Message(
        Option("--subject"), " has no effect: hyperlapse and the rotation-based solvers always stabilise the background"
    )
    return Note("ignored_setting", "warning", text)


def center_ignored() -> Note:
    """`--center` was given for a hyperlapse."""
    return Note(
        "ignored_setting",
        "warning",
        Message(Option("--center", True), " has no effect: a hyperlapse always stabilises the background"),
    )


def no_subject_to_center(*remedies: str) -> Note:
    """`--center` found nothing to centre."""
    remedy = join_messages(", or ", (SELECT_SUBJECT, *remedies))
    return Note(
        "no_subject",
        "warning",
        Message(Option("--center", True), " has no effect, because no subject was found"),
        remedy,
    )


def no_subject_to_frame(*remedies: str) -> Note:
    """A narrow output window found nothing to follow."""
    remedy = join_messages(", or ", (SELECT_SUBJECT, *remedies))
    return Note("no_subject", "warning", "no subject was found, so the crop stays near the centre", remedy)


def subject_off_centre(percent: float, option: str, *, suffices: bool) -> Note:
    """The crop limit keeps `--center` from centring the subject."""
    text = Message(
        Option("--center", True), f" leaves the subject up to {percent:.0f} % of the long side from the centre"
    )
    remedy = Message(option, f" gives it {('enough' if suffices else 'more')} room")
    return Note("subject_off_centre", "warning", Message(text, ", because the crop is at its limit"), remedy)


def window_off_subject(percent: float) -> Note:
    """The other aims of a reframed window keep `--center` from centring the subject."""
    distance = f" leaves the subject up to {percent:.0f} % of the output's size from the centre"
    reason = ", because the window also keeps its head in view, moves smoothly, and leaves room for stabilisation"
    return Note("subject_off_centre", "note", Message(Option("--center", True), distance, reason))
