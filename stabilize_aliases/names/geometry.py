"""Released names in `core` and `geometry`."""

from stabilize_aliases.names.rows import Table

NAMES: Table = {}
