"""Released names in `fusion.gyro`."""

from stabilize_aliases.names.rows import Table, renamed

NAMES: Table = {
    "stabilize.fusion.gyro.agreement": renamed(confirmed="weigh_by_agreement"),
    "stabilize.fusion.gyro.find": renamed(stated_in="read_camera_metadata"),
}
