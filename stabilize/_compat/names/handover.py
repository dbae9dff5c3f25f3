"""Released names in `handover`."""

from stabilize._compat.names.rows import Table, renamed

NAMES: Table = {
    "stabilize.handover.formats": renamed(
        Wanted="ExportRequest", Written="ExportResult", check_wanted="check_export", hand_over="export_files"
    ),
    "stabilize.handover.formats.check_export": renamed(wanted="request"),
    "stabilize.handover.formats.export_files": renamed(wanted="request"),
    "stabilize.handover.gyroflow": renamed(SAMPLES_PER_FRAME="stabilize.handover.image_rates:SAMPLES_PER_FRAME_MIN"),
    "stabilize.handover.inverse.render_inverse": renamed(filmed="original"),
    "stabilize.handover.maps": renamed(
        turned_size="rotated_size",
        filmed_size="input_size",
        steady_size="output_size",
        steady_map="warp_map",
        inverse_map="invert_map",
        at_pixels="upsample_map",
        stored_field="map_to_warp_field",
        HALF="MAP_HALF_EXTENT",
        INVERSE_ROUNDS_MAX="INVERSE_ITERATIONS_MAX",
        INVERSE_ERROR_SHARE="INVERSE_TOLERANCE",
    ),
    "stabilize.handover.placement": renamed(place="fit_placement"),
    "stabilize.handover.placement.Placement": renamed(filmed_size="input_size", steady_size="output_size"),
    "stabilize.handover.tables": renamed(video_facts="video_properties", listed="rounded_list"),
    "stabilize.handover.trf": renamed(FIELD_FACTS="FIELD_ATTRIBUTES", AGAIN="RERUN_ADVICE"),
    "stabilize.handover.vidstab": renamed(FIELDS_SHARE="FIELD_GRID_FRACTION", FIELDS="FIELD_GRID"),
}
