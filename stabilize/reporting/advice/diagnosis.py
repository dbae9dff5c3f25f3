"""Say where a solved path falls short, and which options would help. Nothing is solved again."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import chain, islice

from stabilize.core import Motion
from stabilize.notes import path as notes
from stabilize.notes.messages import Option
from stabilize.notes.note import Note
from stabilize.path.cadence import Cadence
from stabilize.path.diagnose import unsteady_stretches
from stabilize.path.measure import SolvedPath, at_crop_limit, shake
from stabilize.path.parameters import DEFAULT_PARAMETERS, DiagnosisParameters, PathParameters
from stabilize.path.residual import Residual
from stabilize.path.shake import PERCENT_PER_UNIT
from stabilize.reporting.advice.crop_limit import AT_LIMIT_FRAMES, more_room
from stabilize.reporting.advice.footage import footage_suggestions
from stabilize.reporting.advice.lock import lock_warnings
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at
from stabilize.settings.values import LEAST_SQUARES

ADVICE_MAX = 2


def diagnose(
    motion: Motion,
    path: SolvedPath,
    residual: Residual,
    config: PathConfig,
    available: Collection[str],
    *,
    cadence: Cadence | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> tuple[Note, ...]:
    """Return the warnings about a path, and at most ADVICE_MAX suggestions, the most important first.

    `available` are those of "--quality high", "--deblur" and "--subject" that this run could use and does not.
    The stutter of a `cadence` is not reported as shake, because it has its own note and remedy.
    """
    if config.strength == AxisStrength(0.0, 0.0, 0.0):  # no stabilisation is requested
        return ()
    warnings = lock_warnings(motion, path, config, parameters) if config.tripod else ()
    advice: Iterator[Note] = footage_suggestions(motion, available, parameters.diagnosis)
    if config.solver == LEAST_SQUARES:
        unsteady = unsteady_stretches(path, residual, config.strength, cadence, parameters)
        advice = chain(_shake_advice(motion, path, residual, unsteady, config, parameters=parameters.diagnosis), advice)
    return (*warnings, *islice(advice, ADVICE_MAX))


def _shake_advice(
    motion: Motion,
    path: SolvedPath,
    residual: Residual,
    unsteady: list[slice],
    config: PathConfig,
    *,
    parameters: DiagnosisParameters,
) -> Iterator[Note]:
    """Name the cause of remaining shake: the crop limit, or a subject that the path follows."""
    timeline = motion.timeline
    at_limit = at_crop_limit(path, values_at(config.max_crop, timeline.time_s))
    is_bound = at_limit.mean() >= AT_LIMIT_FRAMES and not config.tripod
    if limited := [part for part in unsteady if at_limit[part].any()]:
        yield notes.still_shakes(timeline.ranges_s(limited), more_room(config))
    elif is_bound and shake(path, residual)[1].shift_percent > PERCENT_PER_UNIT * parameters.lock_tolerance:
        yield notes.crop_limit_binds(more_room(config))
    subject = motion.subject if config.steady != "background" and not config.tripod else None
    if followed := [part for part in unsteady if part not in limited and subject and subject.share[part].any()]:
        yield notes.still_shakes(timeline.ranges_s(followed), Option("--stabilize-on", "background"))
