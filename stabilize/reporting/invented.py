"""Warn if a filled border has turned out to need more invention than the settings allow."""

import numpy as np

from stabilize.core import Float32
from stabilize.notes import rendering as rendering_notes
from stabilize.notes.note import Note
from stabilize.settings import PathConfig

EXCEEDING_FRACTION_MAX = 0.1  # of the frames; the solver predicts the invented area, so a few always exceed the limit


def invented_notes(invented: Float32 | None, config: PathConfig) -> tuple[Note, ...]:
    """Return a warning if many frames exceed the limit. `invented` (n,) is NaN for those that were not rendered."""
    limit = config.invented_limit
    is_overruled = config.tripod and config.max_invented is None  # a locked view ignores the default limit
    if invented is None or limit is None or is_overruled:
        return ()
    measured = invented[np.isfinite(invented)]
    exceeding = int(np.count_nonzero(measured > limit))
    if exceeding <= EXCEEDING_FRACTION_MAX * len(measured):
        return ()
    return (rendering_notes.too_much_invented(exceeding, len(measured), limit, float(measured.max())),)
