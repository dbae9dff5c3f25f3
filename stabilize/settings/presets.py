"""The presets: named groups of settings for common kinds of footage, which `--preset` selects."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from stabilize.errors import UsageError
from stabilize.settings.config import Config
from stabilize.settings.overrides import updated
from stabilize.settings.schema import brief
from stabilize.settings.toml import toml_value


@dataclass(frozen=True, slots=True)
class Preset:
    """A named set of settings for one kind of footage."""

    text: str
    """The footage that it suits."""
    changes: Mapping[str, Mapping[str, Any]]
    """The values that it sets, by section and then by the name of the setting."""


_LONGER_SMOOTHING = {"smoothness_s": 1.5, "auto_smoothness": False}
# The values were chosen by experiment on clips of each kind. Without its low limit, the static zoom of `drone` would
# crop more than the default does.
PRESETS: dict[str, Preset] = {
    "handheld": Preset("a handheld phone or camera", {}),
    "walk": Preset("walking; smoother, with more crop", {"path": _LONGER_SMOOTHING | {"max_crop": 0.25}}),
    "action": Preset("strong shake and fast motion; the largest crop", {"path": _LONGER_SMOOTHING | {"max_crop": 0.3}}),
    "drone": Preset(
        "aerial views; the smallest crop, with constant zoom", {"path": {"max_crop": 0.09, "zoom": "static"}}
    ),
    "tripod": Preset("a camera that should not move at all", {"path": {"tripod": True}, "motion": {"reference": True}}),
}


def with_preset(config: Config, name: str) -> Config:
    """Return a copy of a config with the settings of a preset, as `--preset` does.

    Args:
        config: The settings to start from. Those that the preset does not name are kept.
        name: A key of `PRESETS`: "handheld", "walk", "action", "drone" or "tripod".

    Returns:
        The changed settings.

    Raises:
        UsageError: If there is no such preset.

    Examples:
        >>> with_preset(Config(), "walk").path.max_crop
        0.25
    """
    if name.lower() not in PRESETS:
        raise UsageError(f"unknown preset {brief(name)}; available: {', '.join(PRESETS)}")
    return updated(config, PRESETS[name.lower()].changes)


def preset_values(preset: Preset) -> list[str]:
    """Return the settings of a preset as `KEY=VALUE` strings, such as path.max_crop=0.25."""
    return [
        f"{section}.{name}={toml_value(value)}"
        for section, values in preset.changes.items()
        for name, value in values.items()
    ]
