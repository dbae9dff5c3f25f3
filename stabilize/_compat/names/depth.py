"""Released names in `fusion.depth`."""

from stabilize._compat.names.rows import Table, renamed

NAMES: Table = {
    "stabilize.fusion.depth.refinement.parallax": renamed(bob_of="extract_bob"),
    "stabilize.fusion.depth.refinement.tracks": renamed(apply="multiply_complex"),
}
