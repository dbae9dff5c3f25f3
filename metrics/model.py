"""The results of `judge`: scores, each with its failure count and the same score of the input."""

import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.digits import rounded_row
from stabilize.metrics.video import VideoInfo
from stabilize.notes.note import kind_of, notes_of_kind

SCHEMA = 1
# Increase this whenever a score of any mode changes: stored scores of another version are not reused.
VERSION = "15"

# The fields of a `Score` in JSON, in their order there.
_SCORE_KEYS = ("value", "input", "unit", "better", "failures", "total", "note", "uncertainty", "input_uncertainty")

type Better = Literal["higher", "lower", "neither"]
type Series = NDArray[np.float64]


@dataclass(frozen=True)
class Score:
    """One metric of a video. Its value is never NaN: if it could not be measured, it is None and has a note."""

    name: str
    """Key of the metric, for example "stability" or "visible" (the cropping ratio)."""
    value: float | None
    """Value for the output, or None if it could not be measured; `note` then gives the reason."""
    unit: str
    """Unit of the value; "share" is a ratio from 0 to 1."""
    better: Better
    """Which direction is an improvement: "higher", "lower" or "neither"."""
    input: float | None = None
    """The same metric for the input video, or None if no input was given or it could not be measured."""
    failures: int = 0
    """Number of measurements that failed."""
    total: int = 0
    """Number of measurements attempted (frames or frame pairs)."""
    note: str = ""
    """Why the value is missing, or a remark on it."""
    uncertainty: float | None = None
    """Half the width of a 95 % interval of `value`, from halves of the tracks; None if it was not estimated."""
    input_uncertainty: float | None = None
    """The same for `input`."""

    def __post_init__(self) -> None:
        for value in (self.value, self.input):
            if value is not None and not math.isfinite(value):
                raise ValueError(f"score {self.name} is {value}: a score must be a finite number, or None with a note")
        if self.value is None and not self.note:
            raise ValueError(f"score {self.name} is None without a note that gives the reason")


def find_span_note(notes: Iterable[str]) -> str:
    """Return the note on the span that an output covers; empty for the whole input. Equal spans have equal notes."""
    return next(iter(notes_of_kind(notes, "span")), "")


def finite(value: float | None) -> float | None:
    """Return `value`, or None for NaN and infinities, which are not allowed in scores."""
    return float(value) if value is not None and math.isfinite(value) else None


@dataclass(frozen=True)
class Timing:
    """How the output's time maps to the input's: input time = `offset_s` + `speed` * output time."""

    offset_s: float = 0.0
    """Time in the input of the output's first frame; negative if the output starts earlier."""
    speed: float = 1.0
    """Seconds of input per second of output."""
    by_index: bool = False
    """Whether the frames correspond one to one although their timestamps differ. Both then have the input's clock."""

    def output_time(self, input_s: float) -> float:
        """Return the time at which the output shows a moment of the input."""
        return (input_s - self.offset_s) / self.speed

    def inverse(self) -> Timing:
        """Return the timing with the roles of the two videos exchanged."""
        return Timing(self.output_time(0.0), 1 / self.speed, self.by_index)


@dataclass(frozen=True)
class Judgement:
    """All metrics of one output video, as returned by `judge`. Index it by key to get a `Score`.

    Example:
        ```python
        result = metrics.judge("walk_stabilized.mp4", "walk.mp4")
        print(result["visible"].value)
        if "subject_shake" in result:  # only where there is a foreground subject
            print(result["subject_shake"].value)
        ```
    """

    mode: str
    """The metric definitions that were used; one of `MODES`."""
    out: VideoInfo
    """The stabilised video."""
    ref: VideoInfo | None
    """Its unstabilised input, or None if it was measured alone."""
    scores: tuple[Score, ...]
    """All metrics."""
    notes: tuple[str, ...] = ()
    """Remarks for the user: properties of the mode, differences between the videos, excluded regions and damage."""
    frames: dict[str, Series] = field(default_factory=dict, repr=False)
    """Per-frame columns of equal length, starting with `t_s`; NaN where a frame has no value."""
    extra: dict[str, Series] = field(default_factory=dict, repr=False)
    """Data for the HTML report and the summary: spectra, wobble maps and black bars."""
    timing: Timing = field(default_factory=Timing)
    """Which part of the input the output shows."""
    projection: Literal["flat", "equirect"] = "flat"
    """How the frames were measured. "equirect" means that there are rotational metrics, such as "yaw_shake"."""

    def __getitem__(self, name: str) -> Score:
        scores = {score.name: score for score in self.scores}
        if name == "cropping_ratio":  # the key of the row with that name
            name = "cropping" if "cropping" in scores else "visible"
        return scores[name]

    def __contains__(self, name: str) -> bool:
        return any(score.name == name for score in self.scores) or (name == "cropping_ratio" and "visible" in self)

    def __str__(self) -> str:
        rows: list[tuple[str, ...]] = [("key", "output", "input", "unit")]
        for score in self.scores:
            values = (score.value, score.uncertainty), (score.input, score.input_uncertainty)
            rows.append((score.name, *rounded_row(values, score.unit), score.unit))
        return "\n".join(["{:22}{:>16}{:>16}  {}".format(*row) for row in rows] + list(self.notes))

    def as_dict(self) -> dict[str, Any]:
        """Return the scores, notes and video properties as plain values for JSON, without NaN."""
        return {
            "schema": SCHEMA,
            "version": VERSION,
            "mode": self.mode,
            "out": _video_dict(self.out),
            "ref": _video_dict(self.ref) if self.ref else None,
            "scores": {score.name: _score_dict(score) for score in self.scores},
            "says": list(map(str, self.notes)),
            "note_kinds": list(map(kind_of, self.notes)),
        }


def _score_dict(score: Score) -> dict[str, Any]:
    return {key: getattr(score, key) for key in _SCORE_KEYS} | {"note": str(score.note)}


def _video_dict(info: VideoInfo) -> dict[str, Any]:
    return {
        "path": str(info.path),
        "width": info.size[0],
        "height": info.size[1],
        "fps": info.fps,
        "frames": info.frames,
        "duration_s": info.duration_s,
    }
