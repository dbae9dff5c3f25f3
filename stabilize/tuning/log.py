"""A clip's gyroscope log: compared with the picture once, and then moved by hand as often as is wanted."""

from functools import lru_cache, partial
from pathlib import Path
from typing import Any

import numpy as np

from stabilize.core import Motion
from stabilize.fusion.sync.match import Comparison, adjust_offset
from stabilize.fusion.sync.synchronised import rotation_from_comparison
from stabilize.gyro.plot import log_rates, video_rates
from stabilize.tuning.text import page_text

DIGITS = 2  # after the point, of degrees per second


class ComparedLog:
    """The first of some logs that agrees with a motion, or else one that does not."""

    def __init__(self, motion: Motion, comparison: Comparison, skipped_s: float) -> None:
        self._skipped_s = skipped_s
        self.rotation = lru_cache(maxsize=2)(partial(rotation_from_comparison, motion, comparison))
        """For a nudge in ms: the camera's rotation or None, and notes for the user."""
        self._match = match = comparison.match
        if match is not None:
            self._time_s, self._picture_rad_s = video_rates(match.tracks, match.sync.focal_px)

    def facts(self, nudge_ms: float) -> dict[str, Any]:
        """What the page shows: rates (3, n-1) in degrees a second, null where there are none. Empty without a log."""
        if self._match is None:
            return {}
        match = adjust_offset(self._match, nudge_ms)
        picture, log = np.degrees(self._picture_rad_s), np.degrees(log_rates(match, self._time_s))
        logged_s = match.sync.log_time(self._time_s)
        picture[np.bincount(match.tracks.pair, minlength=len(picture)) == 0] = np.nan
        log[(logged_s < match.log.time_s[0]) | (logged_s > match.log.time_s[-1])] = np.nan
        if match.image is not None:  # the page counts frames; a duplicate repeats the rates that lead from its image
            pair = np.minimum(match.image[:-1], len(picture) - 1)
            picture, log = picture[pair], log[pair]
        squares = np.sum((picture - log) ** 2, axis=1)
        offset_s = float(match.sync.log_time(np.array(-self._skipped_s)))  # at the first frame of the file
        return {
            "name": page_text(Path(match.log.source).name),
            "refusal": match.sync.refusal and page_text(match.sync.refusal_text),
            "offsetMs": 1000 * offset_s,
            "videoStartS": offset_s - match.log.start_s,
            "errorMs": 1000 * match.sync.std["offset_s"],
            "residual": float(np.sqrt(np.nanmean(squares))) if np.isfinite(squares).any() else None,
            "picture": picture.T.round(DIGITS).tolist(),
            "log": log.T.round(DIGITS).tolist(),
        }
