"""Warnings and notes about the stabilised path."""

from __future__ import annotations

from collections.abc import Sequence

from stabilize.notes.note import Note, TimeRanges, describe_ranges

SELECT_SUBJECT = "select one with --subject X,Y@TIME"


def still_shakes(ranges_s: TimeRanges, option: str) -> Note:
    """Shake remains, and a solve with the option has reduced it."""
    text = f"the output still shakes {describe_ranges(ranges_s)}"
    return Note("still_shakes", "warning", text, f"{option} reduces that shake", ranges_s)


def other_layer_shakes(ranges_s: TimeRanges) -> Note:
    """The matches in most of the frame shake, but the estimated camera motion does not."""
    text = f"most of the frame shakes {describe_ranges(ranges_s)} while the tracked region is steady"
    remedy = "select the shaking region with --track-region to stabilise it"
    return Note("other_layer_shakes", "warning", text, remedy, ranges_s)


def source_left_out(source: str, ranges_s: TimeRanges) -> Note:
    """The path was solved again without a source of motion."""
    text = f"{source} was not used {describe_ranges(ranges_s)}, where it would have caused a jerk"
    return Note("source_left_out", "note", text, None, ranges_s)


def unsolved(ranges_s: TimeRanges, reason: str) -> Note:
    """The solver failed in some shots."""
    return Note("unsolved", "warning", f"not stabilised {describe_ranges(ranges_s)}: {reason}", None, ranges_s)


def summary_of_whole_path() -> Note:
    """Only a part of a saved motion or path was rendered."""
    return Note("summary_scope", "note", "the summary describes the whole saved path, not only the part rendered")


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
    text = f"--solver {solver} ignores {' and '.join(options)}: the network chooses the path itself"
    return Note("ignored_setting", "warning", text)


def subject_ignored() -> Note:
    """`--subject` was given to a solver that cannot follow one."""
    text = "--subject has no effect: hyperlapse and the rotation-based solvers always stabilise the background"
    return Note("ignored_setting", "warning", text)


def center_ignored() -> Note:
    """`--center` was given for a hyperlapse."""
    return Note("ignored_setting", "warning", "--center has no effect: a hyperlapse always stabilises the background")


def no_subject_to_center() -> Note:
    """`--center` found nothing to centre."""
    return Note("no_subject", "warning", "--center has no effect, because no subject was found", SELECT_SUBJECT)


def no_subject_to_frame() -> Note:
    """A narrow output window found nothing to follow."""
    return Note("no_subject", "warning", "no subject was found, so the crop stays near the centre", SELECT_SUBJECT)


def subject_off_centre(percent: float, option: str, *, suffices: bool) -> Note:
    """The crop limit keeps `--center` from centring the subject."""
    text = f"--center leaves the subject up to {percent:.0f} % of the long side from the centre"
    remedy = f"{option} gives it {'enough' if suffices else 'more'} room"
    return Note("subject_off_centre", "warning", f"{text}, because the crop is at its limit", remedy)
