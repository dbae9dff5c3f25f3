"""The released fields of `stabilize.Parameters` that no longer have any effect.

To retire a field or a whole group, delete it from its class and add its path here, such as "path.repair" or
"motion.mesh.stiffness". `retiring` does the rest, with the defaults in `released_parameters.json`.
"""

RETIRED: list[str] = [
    # One path on each line, in alphabetical order.
    "path.coverage.ease_s",
    "path.coverage.forced_move_smoothness_s",
    "path.distortion.trial_smoothness_s",
    "path.holds",
    "path.intent",
    "path.objective.acceleration_time",
    "path.objective.drift_times_s",
    "path.objective.full_frame_centring",
    "path.objective.resting_speed",
    "path.objective.shake",
    "path.objective.short_pan_distance",
    "path.objective.short_shot_s",
    "path.objective.smooth_sigma",
    "path.objective.tripod_creep_speed",
    "path.objective.visible_zoom_time_s",
    "path.objective.zoom_limit_s",
    "path.objective.zoom_masking_speed",
    "path.objective.zoom_speed_max",
    "path.objective.zoom_times",
    "path.repair",
    "path.reweighting",
    "path.smoothness",
    "path.sweeps",
]
