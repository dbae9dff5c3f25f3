"""Read and write the settings as a TOML file, which has one table for each section of `Config`."""

from dataclasses import is_dataclass
from pathlib import Path

from stabilize.errors import UsageError
from stabilize.files import ReadError, read_text
from stabilize.files.toml import parse_toml
from stabilize.settings.config import Config, entries
from stabilize.settings.entry import Entry
from stabilize.settings.migrations import migrate_tables
from stabilize.settings.overrides import updated
from stabilize.settings.schema import Settings
from stabilize.settings.toml import toml_value

LINE_ITEMS_MAX = 20  # A longer list of keyframes gets a line for each, because `parse_toml` limits a line.
MAX_TOML_BYTES = 1 << 20  # size limit of a settings file


def load_config(path: str | Path, base: Config | None = None) -> Config:
    """Read settings from a TOML file, as `--config` does.

    Args:
        path: The file. It needs only the settings that it changes.
        base: The settings to start from; None for the defaults.

    Returns:
        A copy of `base` with the file's settings.

    Raises:
        UsageError: If the file cannot be read or is not TOML, or a setting is unknown or invalid.

    Examples:
        ```python
        config = load_config("settings.toml", with_preset(Config(), "walk"))
        ```
    """
    try:
        changes = parse_toml(read_text(path, MAX_TOML_BYTES, "settings file"), MAX_TOML_BYTES)
    except ReadError as error:
        raise UsageError(str(error)) from error
    except ValueError as error:
        raise UsageError(f"{path}: not valid TOML ({error})") from error
    return updated(base or Config(), migrate_tables(changes))


def to_toml(config: Config | Settings, prefix: str = "") -> str:
    """Format settings as TOML, as `--print-config` does. `load_config` reads the result back.

    Args:
        config: A `Config`, or one section such as `config.path`, which gives the body of its table.
        prefix: For a section, the name of its table.

    Returns:
        Every setting on a line of its own. Settings that are None become comments.

    Examples:
        >>> "max_crop = 0.2" in to_toml(Config())
        True
    """
    lines = []
    for entry in entries(config, f"{prefix}." if prefix else ""):
        if is_dataclass(entry.default):  # a nested table, whose members follow as entries of their own
            continue
        table = entry.name.rpartition(".")[0]
        if table != prefix and f"[{table}]" not in lines:
            lines += ["", f"[{table}]"]
        lines.append(_format_setting(entry))
    return "\n".join(lines).strip() + "\n"


def _format_setting(entry: Entry) -> str:
    """Return the line of one setting in its TOML table."""
    key = entry.name.rpartition(".")[2]
    value = entry.default  # despite its name, this field holds the value in the config that is being formatted
    if value is None:  # TOML has no null, so a comment says what the absence of a value means
        return f"# {key} is not set: {entry.extra['none']}"
    if isinstance(value, tuple) and len(value) > LINE_ITEMS_MAX:
        return "\n".join([f"{key} = [", *(f"  {toml_value(item)}," for item in value), "]"])
    return f"{key} = {toml_value(value)}"
