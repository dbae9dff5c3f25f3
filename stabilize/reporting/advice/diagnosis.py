"""Say where a solved path falls short, and which options would help."""

from collections.abc import Collection, Iterator
from dataclasses import replace
from itertools import chain, islice

import numpy as np

from stabilize.core import Motion
from stabilize.notes import path as notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.path.cadence import Cadence
from stabilize.path.diagnose import unsteady_stretches
from stabilize.path.measure import SolvedPath, at_crop_limit, shake
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.residual import Residual
from stabilize.path.shake import PERCENT_PER_UNIT
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.advice.crop_limit import AT_LIMIT_FRAMES, MAX_CROP_LEAST, larger_max_crop
from stabilize.reporting.advice.footage import footage_suggestions
from stabilize.reporting.advice.lock import lock_warnings
from stabilize.reporting.advice.trials import EXCERPT_S, shake_ratios, whole_shake_ratios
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
    if config.solver == LEAST_SQUARES and isinstance(path, SimilarityPath):
        unsteady = unsteady_stretches(path, residual, config.strength, cadence, parameters)
        shake_advice = _shake_advice(path, residual, unsteady, config, parameters)
        advice = chain(shake_advice, advice, _smaller_crop(path, config, parameters))
    return (*warnings, *islice(advice, ADVICE_MAX))


def _shake_advice(
    path: SimilarityPath, residual: Residual, unsteady: list[slice], config: PathConfig, parameters: PathParameters
) -> Iterator[Note]:
    """Name the cause of remaining shake: the crop limit, or a subject that the path follows."""
    timeline, thresholds = path.timeline, parameters.diagnosis
    at_limit = at_crop_limit(path, values_at(config.max_crop, timeline.time_s))
    is_bound = at_limit.mean() >= AT_LIMIT_FRAMES and not config.tripod
    if limited := [part for part in unsteady if at_limit[part].any()]:
        larger_crop = _larger_crop(path, _middle_of_longest(limited), config, parameters)
        yield notes.still_shakes(timeline.ranges_s(limited), larger_crop or notes.FULL_FRAME)
    elif is_bound and shake(path, residual)[1].shift_percent > PERCENT_PER_UNIT * thresholds.lock_tolerance:
        middle = int(np.median(np.flatnonzero(at_limit)))
        if larger_crop := _larger_crop(path, middle, config, parameters):
            yield notes.crop_limit_binds(larger_crop)
    subject = path.camera.subject if config.steady != "background" and not config.tripod else None
    if followed := [part for part in unsteady if part not in limited and subject and subject.share[part].any()]:
        on_background = replace(config, steady="background")
        scene, _ = shake_ratios(path, _middle_of_longest(followed), config, on_background, parameters)
        if scene < thresholds.helpful_ratio:
            yield notes.still_shakes(timeline.ranges_s(followed), Option("--stabilize-on", "background"))


def _larger_crop(path: SimilarityPath, frame: int, config: PathConfig, parameters: PathParameters) -> str | None:
    """Return the options that give more room, if that steadies one layer near a frame and the other gets no shakier."""
    if not isinstance(config.max_crop, float) or (limit := larger_max_crop(config.max_crop)) <= config.max_crop:
        return None
    thresholds = parameters.diagnosis
    ratios = shake_ratios(path, frame, config, replace(config, max_crop=limit), parameters)
    if min(ratios) < thresholds.helpful_ratio and max(ratios) < thresholds.harmless_ratio:
        return Message(Option("--max-crop", f"{limit:g}"), " or ", notes.FULL_FRAME)
    return None


def _smaller_crop(path: SimilarityPath, config: PathConfig, parameters: PathParameters) -> Iterator[Note]:
    """Offer half the crop limit, if the output is at that limit and would be as steady with half of it."""
    thresholds, limit = parameters.diagnosis, config.max_crop
    is_for_shake = not (config.tripod or config.center or any(path.margin) or config.horizon_deg is not None)
    if not (is_for_shake and isinstance(limit, float) and limit >= 2 * MAX_CROP_LEAST):
        return
    # Only a path that one excerpt covers is tried, because any other part could need the room.
    if path.timeline.time_s[-1] > EXCERPT_S or at_crop_limit(path, np.array(limit)).mean() < AT_LIMIT_FRAMES:
        return
    before, after = shake(path)
    if after.shift_percent < thresholds.crop_pays_ratio * before.shift_percent:
        return
    if max(whole_shake_ratios(path, replace(config, max_crop=limit / 2), parameters)) < thresholds.harmless_ratio:
        yield notes.smaller_crop_suffices(Option("--max-crop", f"{limit / 2:g}"))


def _middle_of_longest(parts: list[slice]) -> int:
    longest = max(parts, key=lambda part: part.stop - part.start)
    return int(longest.start + longest.stop) // 2
