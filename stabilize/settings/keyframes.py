"""Settings that vary over time, at the frames of a video."""

from __future__ import annotations

from dataclasses import fields, replace
from typing import Any, TypeVar

import numpy as np

from stabilize.core import Float
from stabilize.settings import AxisStrength, PathConfig, RenderConfig
from stabilize.settings.schema import KeyFrames

Keyed = TypeVar("Keyed", PathConfig, RenderConfig, AxisStrength)


def values_at(setting: float | KeyFrames, time_s: Float) -> Float:
    """A setting's values (n,) at times (n,): linear between key frames, constant before the first, after the last."""
    if isinstance(setting, tuple):
        times, values = zip(*setting, strict=True)
        return np.asarray(np.interp(time_s, times, values))
    return np.full(len(time_s), float(setting))


def settings_at(config: PathConfig, time_s: float) -> PathConfig:
    """The settings as they are at one time: without key frames."""
    if isinstance(config.horizon_deg, tuple):
        config = replace(config, horizon_deg=float(values_at(config.horizon_deg, np.array([time_s]))[0]))
    strength = config.strength
    keyed = (config.max_crop, config.smoothness_s, strength.x, strength.y, strength.roll)
    if not any(isinstance(setting, tuple) for setting in keyed):
        return config
    max_crop, smoothness_s, *axes = (float(values_at(setting, np.array([time_s]))[0]) for setting in keyed)
    return replace(config, max_crop=max_crop, smoothness_s=smoothness_s, strength=AxisStrength(*axes))


def counted_from(settings: Keyed, start_s: float) -> Keyed:
    """The same settings for a part of the video that begins at this time."""
    changed: dict[str, Any] = {}
    for field in fields(settings):
        value = getattr(settings, field.name)
        if isinstance(value, AxisStrength):
            changed[field.name] = counted_from(value, start_s)
        elif isinstance(value, tuple):
            later: KeyFrames = tuple((time_s - start_s, one) for time_s, one in value if time_s > start_s)
            changed[field.name] = ((0.0, float(values_at(value, np.array([start_s]))[0])), *later)
    return replace(settings, **changed)
