"""Record the groups and defaults of `Parameters` for a release: `python -m tests.released.parameters`."""

import json
from dataclasses import is_dataclass

from stabilize import Parameters
from stabilize._compat.retiring import RECORD_FILE, group_classes, released_groups


def write_record():
    """Add today's fields to the record. Retired fields stay in it, and all keep their position."""
    record = dict(released_groups())
    for path, kind in group_classes(Parameters):
        group = record.setdefault(path, {"class": f"{kind.__module__}:{kind.__name__}", "fields": {}})
        values = {name: getattr(kind(), name) for name in kind.__dataclass_fields__}
        group["fields"] |= {name: None if is_dataclass(value) else value for name, value in values.items()}
    rows = (f" {json.dumps(path)}: {json.dumps(group)}" for path, group in record.items())
    RECORD_FILE.write_text("{\n" + ",\n".join(rows) + "\n}\n")


if __name__ == "__main__":
    write_record()
