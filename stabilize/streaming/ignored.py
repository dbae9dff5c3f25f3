"""Settings that the commands refuse, but the functions that yield arrays ignore with a warning.

A program can thus pass one `Config` to several functions.
"""

import warnings
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from stabilize.notes import live as live_notes
from stabilize.notes.note import Note
from stabilize.path.online.smoothness import smoothness_notes
from stabilize.pipeline.rules import unsupported_live_settings
from stabilize.runtime.callers import level_of_caller
from stabilize.settings.config import Config
from stabilize.settings.overrides import updated

# `live` refuses the other settings that it does not support.
IGNORED_LIVE = {
    *("path.solver", "path.max_borrow", "path.max_fill", "path.lens_correction", "path.horizon_deg"),
    *("render.deblur", "render.restore", "render.fill_net", "render.no_enlarge"),
    *("render.slow", "render.speed", "render.fps", "render.hyperlapse", "render.variable_rate"),
}
IGNORED_FOR_SEQUENCES = IGNORED_LIVE - {"path.max_borrow"}


def array_settings(config: Config) -> Config:
    """Return the sections that concern arrays; the others say how files are read and written."""
    decode = replace(Config().decode, projection=config.decode.projection)
    return Config(motion=config.motion, fuse=config.fuse, path=config.path, render=config.render, decode=decode)


def without_offline_settings(config: Config) -> Config:
    """Reset the settings that live video ignores, and warn of each, and of a smoothing time that it limits."""
    for note in smoothness_notes(config.path):
        warnings.warn(note, UserWarning, stacklevel=level_of_caller())
    reasons = {entry.name: reason for entry, reason in unsupported_live_settings(config) if entry.name in IGNORED_LIVE}
    return _reset(config, {name: live_notes.not_possible_live(name, reason) for name, reason in reasons.items()})


def sequence_settings(config: Config) -> Config:
    """Reset what `stabilize_frames` ignores for frames in memory, and warn of each setting.

    Programs rely on one output frame per input frame, and pass settings whose logs or networks they do not have.
    """
    names = [entry.name for entry, _ in unsupported_live_settings(config)]
    ignored = [name for name in names if name in IGNORED_FOR_SEQUENCES or name.startswith("part.")]
    config = _reset(config, {name: live_notes.ignored_for_sequence(name) for name in ignored})
    decode = replace(array_settings(config).decode, deinterlace="off", active_area=config.decode.active_area)
    return without_idle_networks(replace(config, decode=decode))


def without_idle_networks(config: Config) -> Config:
    """Reset an interpolator or fill network that has nothing to do, and warn of each."""
    render, ignored = config.render, {}
    if render.between != "flow" and not render.has_new_pictures:
        ignored["render.between"] = live_notes.idle_interpolator()
    if render.fill_net and config.path.output_border != "fill":
        ignored["render.fill_net"] = live_notes.idle_fill_network()
    return _reset(config, ignored)


def _reset(config: Config, ignored: Mapping[str, Note]) -> Config:
    """Give the named settings their defaults, all at once because a section checks their combination."""
    defaults: dict[str, dict[str, Any]] = {}
    for name, note in ignored.items():
        warnings.warn(note, UserWarning, stacklevel=level_of_caller())
        section, field = name.split(".")
        defaults.setdefault(section, {})[field] = getattr(getattr(Config(), section), field)
    return updated(config, defaults)
