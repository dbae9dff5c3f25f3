"""The summary of a run, in one line and as a table: the reduction in shake, the crop, and an option that would help."""

from typing import TYPE_CHECKING

from stabilize.notes.gain import ALREADY_STEADY, Change, keeps_pans
from stabilize.notes.messages import Message, Option, join_messages
from stabilize.reporting.advice.crop_limit import crop_limit_summary
from stabilize.reporting.headline import headline, shake_change, vibration_change, without_pans_change
from stabilize.reporting.report import Report

if TYPE_CHECKING:
    from stabilize.reporting.evidence import Evidence

CONSTANT_ZOOM_RATIO = 1.002  # of the highest to the lowest zoom: 2 px at the edges of a 1080p frame
BREATHING_PERCENT = 0.5  # a smaller variation of the zoom is not visible
DRIFT_PERCENT_S = 2.0  # a lower median zoom speed is not visible
NOTHING_CROPPED_MIN = 0.999  # cropping ratio that counts as no crop
PRINTED_FRACTION_MIN = 0.001  # a smaller upper bound of an area would be printed as 0.0 %
STRETCHED_FRACTION_MIN = 0.005  # of a frame; less is only a corner or a sliver of a strip, and is left to the table
GYRO_THROUGHOUT = 0.995  # fraction of the frames; it is printed as 100 %
WORST_MOMENT = "worst moment"  # the label of a row
MEASURED_THROUGHOUT = 0.95  # fraction of the pairs; cuts alone leave out a few


def verdict(figures: Report | Evidence) -> str:
    """Summarise a run in one line, as in "vibration 6.1x lower, shake 3.2x lower (predicted), cropping ratio 0.88".

    Args:
        figures: The report of a run, or the evidence of a solved path.

    Returns:
        The reductions of vibration and shake, the cropping ratio, the range of the zoom and, if it was reached in
        most frames, the crop limit.
    """
    return str(summary_message(figures))


def summary_message(figures: Report | Evidence) -> Message:
    """Return the summary of `verdict` as a message that names its options as data."""
    if figures.projection is not None:
        return Message(headline(figures), ", stabilised as a sphere")
    facts = [headline(figures), _kept(figures)]
    if figures.border != "crop":
        facts.append(f"{_percent(figures.filled)} filled on average, {_percent(figures.most_filled)} at most")
    elif _is_uncropped(figures):
        facts[0] = f"rendered uncropped; if cropped: {facts[0]}"
    elif figures.zoom_range and figures.least_crop_kept < NOTHING_CROPPED_MIN and facts[0] != ALREADY_STEADY:
        facts.append(_zoom(figures.zoom_range, figures.crop_breathing, figures.crop_speed))
    if figures.most_borrowed:
        facts.append(f"up to {_percent(max(figures.most_borrowed, PRINTED_FRACTION_MIN))} borrowed")
    least_invented = STRETCHED_FRACTION_MIN if figures.border == "crop" else 0.0
    if isinstance(figures, Report) and figures.most_invented and figures.most_invented > least_invented:
        facts.append(f"up to {_percent(max(figures.most_invented, PRINTED_FRACTION_MIN))} invented")
    if isinstance(figures, Report) and figures.deblur:
        facts.append(Message("rendered with ", Option("--deblur", True)))
    return join_messages("; ", [join_messages(", ", facts), *crop_limit_summary(figures)])


def _is_uncropped(figures: Report | Evidence) -> bool:
    return isinstance(figures, Report) and figures.uncropped


def _kept(figures: Report | Evidence) -> str:
    """Describe the crop. With a filled border, only lens correction reduces the field of view."""
    if figures.border != "crop" and figures.crop_kept > NOTHING_CROPPED_MIN:
        return "no crop"
    text, of_window = f"cropping ratio {figures.crop_kept:.2f}", figures.window_cropping_ratio
    return text if of_window is None else f"{text} ({of_window:.2f} of the largest window)"


def _percent(share: float) -> str:
    return f"{100 * share:.{1 if share < 0.1 else 0}f} %"


def _zoom(zoom_range: tuple[float, float], breathing: float, speed: float) -> str:
    lowest, highest = 100 * zoom_range[0], 100 * zoom_range[1]
    if highest < CONSTANT_ZOOM_RATIO * lowest:
        return "constant zoom"
    digits = int(round(lowest) == round(highest))
    text = f"zoom {lowest:.{digits}f} to {highest:.{digits}f} %"
    is_visible = breathing >= BREATHING_PERCENT or speed >= DRIFT_PERCENT_S
    return Message(f"{text} (", Option("--zoom", "static"), " keeps it constant)") if is_visible else text


def smoothing_text(range_s: tuple[float, float]) -> str:
    """Describe the smoothing times that were chosen, for example "1 to 3.5 s (automatic)"."""
    return " to ".join(dict.fromkeys(f"{round(one, 1):g}" for one in range_s)) + " s (automatic)"


def evidence_rows(source: Report | Evidence, summary: str, frames: int, shots: int) -> list[tuple[str, str]]:
    """Return the label and the text of each row that describes a solved path, beginning with its `summary`."""
    untracked = 0 if source.shake_unknown == "unchecked" else source.unmeasured
    return [
        ("summary", summary),
        ("frames", frames_text(frames, shots, untracked, _bridging(source))),
        *([("gyro log", _gyro_use(source))] if source.gyro_used else []),
        *([("smoothing", smoothing_text(source.smoothness_range_s))] if source.smoothness_range_s else []),
        *([("held still", _held(source.held_fraction, len(source.holds_s)))] if source.held_fraction else []),
        *([] if source.projection else [("cropping ratio", _cropping(source))]),
        *([] if source.border == "crop" else [("filled", _filled(source))]),
        *([("borrowed", _borrowed(source))] if source.most_borrowed else []),
        *_invented_rows(source),
        *([] if source.shake_unknown else _shake_rows(source)),
        *_worst_moment_rows(source),
    ]


def _worst_moment_rows(source: Report | Evidence) -> list[tuple[str, str]]:
    """Return the row that says where to look first, unless the summary says that there is nothing to see."""
    if (worst := source.worst_moment) is None or headline(source) == ALREADY_STEADY:
        return []
    size = "" if source.projection else f", with a shake of {worst.shake_percent:.2f} % of the long side"
    return [(WORST_MOMENT, f"at {worst.time_s:.2f} s{size}")]


def _shake_rows(source: Report | Evidence) -> list[tuple[str, str]]:
    """Return the rows of vibration, shake and roll, except those that would show only zeros."""
    before, after, part = source.shake_before, source.shake_after, measured_part_text(source.shake_fraction)
    if source.projection is not None:
        return [("predicted shake", f"{after.sphere_deg:.3f} degrees (input {before.sphere_deg:.3f}){part}")]
    if keeps_pans(vibration_change(source), shake_change(source), without_pans_change(source)):
        part += ", mostly from the start and stop of pans"
    rows = [
        *_change_rows("predicted vibration", vibration_change(source), "px at 1920", 2),
        *_change_rows("predicted shake", shake_change(source), "% of the long side", 3, part),
        *_change_rows("predicted roll", Change(before.roll_deg, after.roll_deg), "degrees", 3),
    ]
    if source.subject_before and source.subject_after:
        of_subject = Change(source.subject_before.shift_percent, source.subject_after.shift_percent)
        rows += _change_rows("subject shake", of_subject, "% of the long side", 3)
    return rows


def operands_text(source: Report) -> str:
    """Return the values whose ratios the summary gives, in one line; empty if it gives none."""
    rows = [] if source.shake_unknown else _shake_rows(source)[:2]
    return ", ".join(f"{label.removeprefix('predicted ')} {text}" for label, text in rows)


def _change_rows(label: str, change: Change, unit: str, decimals: int, remark: str = "") -> list[tuple[str, str]]:
    if change.before is None or change.after is None or not round(max(change.before, change.after), decimals):
        return []
    bound = "at most " if change.is_bound else ""
    return [(label, f"{bound}{change.after:.{decimals}f} {unit} (input {change.before:.{decimals}f}){remark}")]


def measured_part_text(fraction: float | None) -> str:
    """Return the remark to append to a shake value that covers only this fraction of the frames, if it needs one."""
    return f", measured in {100 * fraction:.0f} % of the frames" if fraction and fraction < MEASURED_THROUGHOUT else ""


def _held(fraction: float, holds: int) -> str:
    return f"{_percent(fraction)} of the time" + (f", in {holds} holds" if holds > 1 else "")


def _gyro_use(source: Report | Evidence) -> str:
    if (sync := source.gyro_sync) is None:
        return gyro_use_text(source.gyro_fraction, None)
    return gyro_use_text(source.gyro_fraction, sync.start_s, sync.ois)


def gyro_use_text(fraction: float | None, start_s: float | None, ois: str = "none") -> str:
    """Describe the use of a gyro log, for example "used in 98 % of the frames; start 1.0000 s"."""
    used = "used" if fraction is None else f"used in {100 * fraction:.0f} % of the frames"
    if ois != "none":
        used += f", with {ois} OIS"
    return used if start_s is None else f"{used}; start {start_s:z.4f} s"


def speed_text(frames_per_s: float) -> str:
    """Describe a processing speed above 0, for example "28 frames/s"."""
    return f"{frames_per_s:.0f} frames/s" if frames_per_s >= 1 else f"{1 / frames_per_s:.1f} s per frame"


def _cropping(source: Report | Evidence) -> str:
    text = f"{source.crop_kept:.3f} of the frame area (minimum {source.least_crop_kept:.3f})"
    if source.window_cropping_ratio is not None:
        text += f", {source.window_cropping_ratio:.3f} of the largest window with this aspect ratio"
    if _is_uncropped(source):
        return f"{text}, if cropped"
    if source.borrowed >= PRINTED_FRACTION_MIN / 2:  # less does not change the digits above
        return f"{text}, counting the borrowed area"
    return text if source.border == "crop" else f"{text}, counting the filled area"


def _filled(source: Report | Evidence) -> str:
    mean, most = 100 * source.filled, 100 * source.most_filled
    return Message(f"{mean:.1f} % of the frame area (maximum {most:.1f} %) with ", Option("--border", source.border))


def _borrowed(source: Report | Evidence) -> str:
    mean, most = (f"{100 * area:.2f}" for area in (source.borrowed, source.most_borrowed))
    mean, most = ("under 0.01" if percent == "0.00" else percent for percent in (mean, most))
    text = f"{mean} % of the frame area (maximum {most} %), from neighbouring frames"
    return f"{text}, if cropped" if _is_uncropped(source) else text


def _invented_rows(source: Report | Evidence) -> list[tuple[str, str]]:
    """Return the row of the area that no frame shows, which is known only after rendering."""
    if not isinstance(source, Report) or source.invented is None or source.most_invented is None:
        return []
    if source.border == "crop" and source.most_invented < PRINTED_FRACTION_MIN / 2:
        return []
    if source.most_invented_s is None:
        return [("invented", "nothing")]
    worst = f"maximum {100 * source.most_invented:.1f} %, at {source.most_invented_s:.2f} s"
    return [("invented", f"{100 * source.invented:.1f} % of the frame area ({worst})")]


def _bridging(source: Report | Evidence) -> str:
    """Say where the motion of untracked frames came from."""
    if not source.gyro_used or source.gyro_fraction == 0:
        return "motion interpolated"
    if (source.gyro_fraction or 0) >= GYRO_THROUGHOUT:
        return "motion taken from the gyro log"
    return "motion taken from the gyro log where it was used, otherwise interpolated"


def frames_text(frames: int, shots: int, untracked: int, bridging: str = "") -> str:
    """Describe the frames, for example "300 in 2 shots, 4 not tracked"."""
    text = f"{frames} in {shots} shots" if shots > 1 else str(frames)
    if untracked:
        text += f", {untracked} not tracked" + (f" ({bridging})" if bridging else "")
    return text
