"""Settings that vary over time, at the frames of a video."""

from collections.abc import Callable
from dataclasses import fields, replace
from typing import Any

import numpy as np

from stabilize.core import Float
from stabilize.settings import AxisStrength, PathConfig, RenderConfig
from stabilize.settings.schema import KeyFrames


def values_at(setting: float | KeyFrames, time_s: Float) -> Float:
    """A setting's values (n,) at times (n,): linear between key frames, constant before the first, after the last."""
    if isinstance(setting, tuple):
        times, values = zip(*setting, strict=True)
        return np.asarray(np.interp(time_s, times, values))
    return np.full(len(time_s), float(setting))


def settings_at(config: PathConfig, time_s: float) -> PathConfig:
    """The settings as they are at one time: without key frames."""
    return _map_keyframes(config, lambda keys: _value_at(keys, time_s))


def counted_from[Keyed: (PathConfig, RenderConfig, AxisStrength)](
    settings: Keyed, start_s: float, digits: int = 12
) -> Keyed:
    """The same settings for a part of the video that begins at this time. New numbers are rounded to `digits`."""

    def shift(keys: KeyFrames) -> KeyFrames:
        shifted = [(round(time_s - start_s, digits), value) for time_s, value in keys]
        later: KeyFrames = tuple(key for key in shifted if key[0] > 0)
        return ((0.0, round(_value_at(keys, start_s), digits)), *later)

    return _map_keyframes(settings, shift)


def _value_at(keys: KeyFrames, time_s: float) -> float:
    return float(values_at(keys, np.array([time_s]))[0])


def _map_keyframes[Keyed: (PathConfig, RenderConfig, AxisStrength)](
    settings: Keyed, change: Callable[[KeyFrames], object]
) -> Keyed:
    """Apply a change to each setting that has keyframes. Without any, nothing is copied or validated again."""
    changed: dict[str, Any] = {}
    for field in fields(settings):
        value = getattr(settings, field.name)
        if isinstance(value, tuple):
            changed[field.name] = change(value)
        elif isinstance(value, AxisStrength) and (axes := _map_keyframes(value, change)) is not value:
            changed[field.name] = axes
    return replace(settings, **changed) if changed else settings
