"""Names of released versions and what replaces them, in one table for each area.

`old_names` applies them. A module that stays in place and loses a name must call `keep_old_names(__name__)`; for a
moved module, the import of its old path does so.
"""

from stabilize_aliases.names import (
    application,
    depth,
    fusion,
    fusion_gyro,
    geometry,
    handover,
    libraries,
    motion,
    networks,
    path,
    rendering,
    video,
)
from stabilize_aliases.names.rows import Table
from stabilize_aliases.names.rows import Today as Today

AREAS = (
    application,
    depth,
    fusion,
    fusion_gyro,
    geometry,
    handover,
    libraries,
    motion,
    networks,
    path,
    rendering,
    video,
)
OLD_NAMES: Table = {owner: names for area in AREAS for owner, names in area.NAMES.items()}
