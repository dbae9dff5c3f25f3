"""Released names in `core` and `geometry`."""

from stabilize._compat.names.rows import Table, renamed

NAMES: Table = {
    "stabilize.core": renamed(possible="is_plausible_motion"),
    "stabilize.geometry.wobble": renamed(neighbourhoods="overlapping_chunks"),
    "stabilize.geometry.warp": renamed(on_frame="finite_points"),
    "stabilize.geometry.crop": renamed(beyond_share="fraction_outside", with_yielding_edges="relax_edge_wobble"),
    "stabilize.geometry.smoothing": renamed(from_smooth="high_pass", stretches="true_runs"),
    "stabilize.geometry.subject": renamed(spare_subject="protect_subject", moved_by="displacement_at"),
    "stabilize.geometry.visual_rotation": renamed(
        picture_rotation="fit_visual_rotation", accumulated="chain_rotations"
    ),
    "stabilize.geometry.visual_motion": renamed(picture_motion="nodes_in_next_frame", transferred="apply_homographies"),
}
