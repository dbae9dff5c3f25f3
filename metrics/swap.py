"""Detect that the input was given as the output: a stabiliser neither adds shake nor widens the view."""

from stabilize.notes.note import remark

SWAPPED_NOTE = remark(
    "swapped", "the output shakes more than the input and shows a wider view: are the two videos swapped?"
)
SHAKE_RATIO_MIN = 1.05  # a smaller change is not visible
AREA_RATIO_MIN = 1.02  # well above the error of an alignment, which is about 0.003


def swap_notes(area_ratio: float | None, shake_out: float | None, shake_in: float | None) -> tuple[str, ...]:
    """Return `SWAPPED_NOTE` if it applies. `area_ratio` is the output's field of view over the input's."""
    if area_ratio is None or shake_out is None or shake_in is None:
        return ()
    return (SWAPPED_NOTE,) if area_ratio > AREA_RATIO_MIN and shake_out > SHAKE_RATIO_MIN * shake_in else ()
