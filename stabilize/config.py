"""The public interface to the settings: `Config`, its sections, presets, TOML files and the JSON schema.

The code is in `stabilize.settings`. Run as a program, this module prints docs/reference/settings.md.
"""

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
from stabilize.settings.config_file import load_config, to_toml
from stabilize.settings.overrides import updated, with_overwrite, with_settings
from stabilize.settings.presets import PRESETS, with_preset
from stabilize.settings.reference import json_schema, settings_page

__all__ = [
    "PRESETS",
    "Config",
    "DecodeConfig",
    "EncodeConfig",
    "FuseConfig",
    "GyroConfig",
    "MotionConfig",
    "PartConfig",
    "PathConfig",
    "RenderConfig",
    "entries",
    "json_schema",
    "load_config",
    "to_toml",
    "updated",
    "with_overwrite",
    "with_preset",
    "with_settings",
]

if __name__ == "__main__":
    print(settings_page(), end="")
