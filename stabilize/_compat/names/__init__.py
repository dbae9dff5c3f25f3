"""Names of released versions and what replaces them, in one table for each area.

`old_names` applies them. A class or function with rows of its own must also be listed in `adapted.WITH_OLD_NAMES`,
unless it is a parameter class.
"""

from stabilize._compat.names import (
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
from stabilize._compat.names.rows import Table
from stabilize._compat.names.rows import Today as Today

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
