"""The settings as the page shows and changes them, and what says the same on the command line.

What a control looks like follows from the one description of its setting.
"""

from collections.abc import Iterator, Mapping
from dataclasses import is_dataclass
from functools import cache
from pathlib import Path
from typing import Any

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings.config import Config, entries
from stabilize.settings.entry import Entry
from stabilize.settings.overrides import nested, updated
from stabilize.settings.presets import PRESETS, with_preset
from stabilize.settings.reference import json_schema
from stabilize.settings.regions import SEPARATOR, is_mask, split_regions
from stabilize.settings.schema import brief
from stabilize.settings.toml import toml_value
from stabilize.tuning.advice import advice_text
from stabilize.tuning.labels import FULL_FRAME, LIMIT_SLIDER_ENDS, PERCENT_SETTINGS, SECTIONS, choices_of
from stabilize.tuning.text import page_text, shell_command
from stabilize.video.encode.containers import default_output

# Which frames there are, and files of this machine, are chosen on the command line alone.
FIXED_SECTIONS = ("part", "decode")
FIXED: tuple[str, ...] = ("gyro.lens", "gyro.ois", "gyro.frame_times", "render.hyperlapse", "encode.overwrite")
FIXED += ("gyro.check",)  # the page always analyses the whole video
FIXED += ("render.lut", "render.vf")  # filters can read and write files
# These describe the result of those two.
FIXED += ("render.color", "render.color_primaries", "render.color_trc", "render.colorspace", "render.color_range")
FIXED += ("render.master_display", "render.max_cll")
REGIONS = ("motion.ignore", "motion.track_region")
"""The page sees and changes only their rectangles; masks of the command line stay."""


def controls(config: Config) -> list[dict[str, Any]]:
    """What the page needs to know of each setting that it may change, in the order of the panel."""
    found = {entry.name: entry for entry in _changeable(config)}
    return [
        _control(found[name]) | {"section": section, "label": label}
        for section, labels in SECTIONS.items()
        for name, label in labels.items()
    ]


def mask_names(config: Config) -> dict[str, list[str]]:
    """The file names of the masks of each of the REGIONS."""
    masks = {entry.name: _regions(entry.default, masks=True) for entry in entries(config) if entry.name in REGIONS}
    return {name: [page_text(Path(file).name) for file in files] for name, files in masks.items()}


def presets() -> list[dict[str, Any]]:
    """Each preset with the values of all that presets set."""
    tables = [table for preset in PRESETS.values() for table in preset.changes.items()]
    names = {f"{section}.{name}" for section, values in tables for name in values}
    found = []
    for name, preset in PRESETS.items():
        values = {entry.name: entry.default for entry in entries(with_preset(Config(), name)) if entry.name in names}
        found.append({"name": name, "text": preset.text, "values": values})
    return found


def changed(config: Config, values: Mapping[str, Any]) -> Config:
    """The settings with values from the page, by full names. Raises UsageError for any that it may not change."""
    known = {entry.name: entry for entry in _changeable(config)}
    tables: dict[str, dict[str, Any]] = {}
    for name, value in values.items():
        if name not in known:
            raise UsageError(f"{brief(name)} cannot be changed on the page: pass it to `stabilize tune` instead")
        choices = known[name].extra["choices"]
        # This also refuses the name of a plug-in.
        if choices and value is not None and value != known[name].default and value not in list(choices):
            raise UsageError(Message(Option(name), f" must be one of {', '.join(choices)}, not {brief(value)}"))
        table, _, key = name.rpartition(".")
        tables.setdefault(table, {})[key] = _with_masks(known[name], value) if name in REGIONS else value
    for table, changes in tables.items():  # together, because settings of one table imply or exclude each other
        config = updated(config, nested(table, changes))
    return config


def command(source: Path, config: Config, gyro: Path | None, output: Path) -> str:
    """The command line that does the same."""
    words = ["stabilize", "run", str(source)]
    words += ["--gyro", str(gyro)] if gyro is not None else []
    is_tripod = with_preset(config, "tripod") == config
    words += ["--tripod"] if is_tripod else []
    base = with_preset(Config(), "tripod") if is_tripod else Config()
    if config.path.smoothness_s != base.path.smoothness_s:  # its option turns automatic smoothing off
        base = updated(base, {"path": {"auto_smoothness": False}})
    if config.fuse.wobble_limit != base.fuse.wobble_limit:
        base = updated(base, {"fuse": {"auto_wobble_limit": False}})
    for entry, usual in zip(entries(config), entries(base), strict=True):
        if entry.default != usual.default and not is_dataclass(entry.default) and entry.name != "encode.overwrite":
            words += _words(entry)
    usual_output = default_output(source, config.encode.named_codec)
    return shell_command([*words, *(["-o", str(output)] if output != usual_output.absolute() else [])])


def _changeable(config: Config) -> Iterator[Entry]:
    for entry in entries(config):
        fixed = entry.name in FIXED or entry.name.partition(".")[0] in FIXED_SECTIONS
        if not fixed and not is_dataclass(entry.default):
            yield entry


def _regions(text: str | None, *, masks: bool) -> list[str]:
    """The masks of a setting, or its other regions."""
    return [part for part in split_regions(text) if is_mask(part) == masks]


def _with_masks(entry: Entry, rectangles: Any) -> str | None:
    """The masks of a setting, and the rectangles from the page. Raises UsageError if those name a file."""
    if not isinstance(rectangles, str | None) or _regions(rectangles, masks=True):
        raise UsageError(
            Message(
                Option(entry.name),
                f": the page accepts only rectangles X,Y,WIDTH,HEIGHT, not {brief(rectangles)}; "
                f"pass a mask to `stabilize tune {entry.extra['option']}`",
            )
        )
    return SEPARATOR.join([*_regions(entry.default, masks=True), *split_regions(rectangles)]) or None


def _control(entry: Entry) -> dict[str, Any]:
    value = (SEPARATOR.join(_regions(entry.default, masks=False)) or None) if entry.name in REGIONS else entry.default
    control = {"name": entry.name, "value": value, "option": entry.extra["option"], **_described(entry.name)}
    shown = {
        "choices": choices_of(entry),
        "none": advice_text(entry.extra["none"]),
        "inPercent": entry.name in PERCENT_SETTINGS,
        "ends": LIMIT_SLIDER_ENDS.get(entry.name),
    }
    return control | {key: found for key, found in shown.items() if found}


def _described(name: str) -> dict[str, Any]:
    """The part of the JSON schema about a setting."""
    schema = _schema()
    found = schema
    for part in name.split("."):
        kind = schema["$defs"][found["$ref"].rpartition("/")[2]]
        found = kind["properties"][part]
    return found


@cache
def _schema() -> dict[str, Any]:
    return json_schema()


def _words(entry: Entry) -> list[str]:
    """A setting as words of a command line."""
    option, value = entry.extra["option"], entry.default
    if (entry.name, value) == (FULL_FRAME["setting"], FULL_FRAME["value"]):
        return [FULL_FRAME["option"]]
    if not option or value is False:
        return ["--set", f"{entry.name}={toml_value(value)}"]
    if value is True:
        return [option]
    if isinstance(value, tuple):
        return [option, ",".join(f"{time_s!r}:{at!r}" for time_s, at in value)]
    return [option, str(value)]
