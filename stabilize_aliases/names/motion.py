"""Released names in `motion`."""

from stabilize_aliases.names.rows import Table, Today

NAMES: Table = {
    "stabilize.motion.shots": {"thumbnail": Today("stabilize.motion.tracking.view:thumbnail")},
    "stabilize.motion.stream": {"follow_views": Today("stabilize.motion.tracking.tracks:follow_views")},
}
