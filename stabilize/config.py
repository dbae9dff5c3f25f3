"""The public interface to the settings: `Config`, its sections, presets, TOML files and the JSON schema.

The code is in `stabilize.settings`. Run as a program, this module prints docs/reference/settings.md.
"""

from stabilize.errors import UsageError
from stabilize.settings import (
    DecodeConfig,
    EncodeConfig,
    FuseConfig,
    GyroConfig,
    MotionConfig,
    PartConfig,
    PathConfig,
    RenderConfig,
)
from stabilize.settings.config import Config, entries
from stabilize.settings.config_file import MAX_TOML_BYTES, load_config, to_toml
from stabilize.settings.entry import Entry
from stabilize.settings.overrides import MAX_DEPTH, MAX_NAME_CHARACTERS, nested, updated, with_overwrite, with_settings
from stabilize.settings.presets import PRESETS, Preset, preset_values, with_preset
from stabilize.settings.reference import PAGE, json_schema, presets_table, schema_text, settings_page, settings_table
from stabilize.settings.schema import KEY_FRAMES_TEXT, Settings, brief, checked, hints, is_described, requirement
from stabilize.settings.toml import MAX_LINE_CHARACTERS, parse_toml, parse_value, toml_value

__all__ = [
    "KEY_FRAMES_TEXT",
    "MAX_DEPTH",
    "MAX_LINE_CHARACTERS",
    "MAX_NAME_CHARACTERS",
    "MAX_TOML_BYTES",
    "PAGE",
    "PRESETS",
    "Config",
    "DecodeConfig",
    "EncodeConfig",
    "Entry",
    "FuseConfig",
    "GyroConfig",
    "MotionConfig",
    "PartConfig",
    "PathConfig",
    "Preset",
    "RenderConfig",
    "Settings",
    "UsageError",
    "brief",
    "checked",
    "entries",
    "hints",
    "is_described",
    "json_schema",
    "load_config",
    "nested",
    "parse_toml",
    "parse_value",
    "preset_values",
    "presets_table",
    "requirement",
    "schema_text",
    "settings_page",
    "settings_table",
    "to_toml",
    "toml_value",
    "updated",
    "with_overwrite",
    "with_preset",
    "with_settings",
]

if __name__ == "__main__":
    print(settings_page(), end="")
