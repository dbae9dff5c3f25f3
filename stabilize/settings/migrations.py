"""Read settings that were stored in a TOML file under other names."""

from typing import Any

from stabilize.settings.values import LEAST_SQUARES

FORMER_SOLVER = "l1"
"""The name under which versions up to 0.8 stored the default solver."""
REMOVED_SETTINGS = {"fuse": "doubt", "path": "loss"}
"""Table -> a setting of 0.1 that has no counterpart: every motion has its own error, and the loss is quadratic."""


def migrate_tables(stored: dict[str, Any]) -> dict[str, Any]:
    """Return the tables of a settings file of any release with today's names. Invalid entries are left as they are."""
    tables = {name: dict(table) if isinstance(table, dict) else table for name, table in stored.items()}
    if isinstance(tables.get("warp"), dict) and isinstance(tables.setdefault("render", {}), dict):
        tables["render"] = tables.pop("warp") | tables["render"]
    for name, setting in REMOVED_SETTINGS.items():
        if isinstance(tables.get(name), dict):
            tables[name].pop(setting, None)
    if isinstance(tables.get("path"), dict) and "solver" in tables["path"]:
        tables["path"]["solver"] = migrate_value("path.solver", tables["path"]["solver"])
    return tables


def migrate_value(name: str, value: Any) -> Any:
    """Return today's form of the stored value of a setting, which is given by its dotted name."""
    return LEAST_SQUARES if name == "path.solver" and value == FORMER_SOLVER else value
