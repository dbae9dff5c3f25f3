"""Released names in `fusion`."""

from stabilize._compat.names.rows import Table, Today, moved, renamed

NAMES: Table = {
    "stabilize.fusion.duplicates": moved("stabilize.geometry.frame_selection", "originals select_frames"),
    "stabilize.fusion.gyro.blend": renamed(blended="blend_sources", reach="influence_pairs"),
    "stabilize.fusion.gyro.rotation_fields": {"horizon_notes": Today("stabilize.fusion.gyro.horizon:horizon_notes")},
}
