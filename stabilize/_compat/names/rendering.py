"""Released names in `rendering`."""

from stabilize._compat.names.rows import Table, Today, moved, renamed

NAMES: Table = {
    "stabilize.rendering.renderer": {
        "render_video": Today("stabilize._compat.legacy:render_video"),
        "steady_frames": Today("stabilize._compat.legacy:steady_frames"),
        "output_size": Today("stabilize._compat.legacy:output_size"),
        "check_networks": Today("stabilize._compat.legacy:check_networks"),
        "render_part": Today("stabilize._compat.legacy:render_part"),
    },
    "stabilize.rendering.retiming.interpolation": renamed(
        Scene="PairMotion", Moment="IntermediateFrame", with_between="with_interpolation"
    )
    | {"check_between": Today("stabilize._compat.legacy:check_networks")},
    "stabilize.rendering.fill.networks": renamed(
        Filled="FillResult",
        with_network="with_fill_network",
        completed="with_inpainter",
        looked_at="network_input_size",
        from_layers="fill_from_layers",
        from_blend="fill_from_blend",
    )
    | {"check_fill_net": Today("stabilize._compat.legacy:check_networks")},
    "stabilize.rendering.fill": moved("stabilize.rendering.fill.neighbours", "Layer")
    | moved("stabilize.rendering.fill.selection", "Candidate")
    | {
        "fill": Today("stabilize.rendering.fill.neighbours:fill_from_neighbours"),
        "candidates": Today("stabilize.rendering.fill.selection:find_candidates"),
        "most_useful": Today("stabilize.rendering.fill.selection:best_candidate"),
        "fill_rest": Today("stabilize.rendering.fill.neighbours:inpaint_remainder"),
    },
    "stabilize.rendering.fill.neighbours": moved("stabilize.rendering.fill.selection", "Candidate"),
    "stabilize.rendering.restore": {
        "restored": Today("stabilize.rendering.restore.networks:with_restoration"),
        "check_restore": Today("stabilize._compat.legacy:check_networks"),
    },
    "stabilize.rendering.stereo": renamed(both_eyes="stereo_composer", restored_together="with_stereo_restoration")
    | {"check_eyes": Today("stabilize._compat.legacy:check_eyes")},
    "stabilize.rendering.fill.mask": {"check_mask": Today("stabilize._compat.legacy:check_mask")},
    "stabilize.rendering.warp.size": renamed(
        shaped="with_output_aspect",
        reframed="reframed_geometry",
        shown_part="source_region",
        planned_part="planned_source_region",
        kept_size="cropped_size",
        resized="resize_frame",
    ),
    "stabilize.rendering.warp.siting": renamed(siting_of="chroma_siting", between_nodes="node_intervals"),
    "stabilize.rendering.warp.extrapolated_field": renamed(OpenField="ExtrapolatedField", read="sample_grid"),
    "stabilize.rendering.warp.tiles": renamed(
        lay="warp_and_blend", mix="blend_frame", tiles="covering_tiles", at_pixels="nodes_to_pixels"
    ),
    "stabilize.rendering.frames.luma": renamed(levels="downscaled_luma", shown_levels="warped_luma"),
    "stabilize.rendering.frames.matching": renamed(
        Matching="FrameMatcher", check_video="stabilize.video.analysed_video:check_video"
    ),
    "stabilize.rendering.frames.network_view": renamed(View="NetworkView", run="run_network"),
    "stabilize.rendering.frames.rgb": renamed(
        levels_of="signal_levels", as_rgb="frame_to_rgb", as_frame="rgb_to_frame", change="add_difference"
    ),
    "stabilize.rendering.frames.window": renamed(windows="sliding_windows"),
    "stabilize.rendering.overlays.shapes": renamed(without_faint="drop_faint_shapes", grown="dilate_matte"),
    "stabilize.rendering.fill.push_pull": renamed(spread="push_pull"),
    "stabilize.rendering.fill.residual_flow": renamed(with_flow="build_flow_layers"),
    "stabilize.rendering.fill.layers": renamed(
        Place="Placement",
        place="locate_nodes",
        on_grid="resample_nodes",
        luma="luma_at_nodes",
        at_nodes="sample_overview",
        aligned="align_neighbour",
    )
    | moved("stabilize._compat.fill", "compare_neighbour"),
    "stabilize.rendering.fill.lighting": moved("stabilize._compat.fill", "measure_tint"),
    "stabilize.rendering.fill.borders": renamed(
        black="pad_black", mirror="pad_mirror", blur="pad_blur", with_border="pad_for_field"
    ),
    "stabilize.rendering.fill.people": renamed(people_in="detect_people"),
    "stabilize.rendering.restore.deblur": renamed(deblurred="with_deblurring", sharp_around="find_sharp_neighbours"),
    "stabilize.rendering.retiming.duplicates": renamed(without_doubles="drop_duplicates"),
    "stabilize.rendering.retiming.scene_motion": renamed(
        Departure="CellFlow", scene_motion="estimate_scene_motion", moving_at="motion_at"
    ),
    "stabilize.rendering.retiming.schedule": renamed(
        as_filmed="source_schedule",
        at_even_times="constant_rate_schedule",
        at_own_times="variable_rate_schedule",
        one_after_another="hyperlapse_schedule",
    ),
}
