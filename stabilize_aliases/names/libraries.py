"""Released names in the packages beside `stabilize`."""

from stabilize_aliases.names.rows import Table, Today, moved, renamed

NAMES: Table = {
    "stabilize_system": renamed(old_names="stabilize_aliases:old_names", aliases="stabilize_aliases:names"),
    "stabilize_gyro.estimate.integrate": moved("stabilize_gyro.estimate.quaternions", "running_quaternions"),
    "stabilize_metrics.cli": {
        name: Today(f"stabilize_metrics.dataset.cli:{name}") for name in ("score", "score_command")
    },
    "stabilize_metrics.matching": moved("stabilize_metrics.footage", "retimed"),
    "stabilize_metrics.tables": {
        name: Today(f"stabilize_metrics.dataset.formats:{name}") for name in ("as_csv", "as_latex", "as_markdown")
    },
    "stabilize_metrics.model.Judgement": {"says": Today("notes")},
    "stabilize_metrics.model.Judgement.scores": {
        "shake_walk": Today("vibration_walk"),
        "shake_jitter": Today("vibration_tremor"),
    },
    "stabilize_gyro.readers.cameras.samples": moved("stabilize_gyro.readers.cameras.series", "derivative"),
    "stabilize_gyro.readers": moved("stabilize_gyro.log", "GyroLog")
    | moved("stabilize_gyro.errors", "GyroError InputError LogError NoLogError UsageError")
    | moved("stabilize_gyro.readers.folders", "select_log")
    | moved("stabilize_gyro.readers.formats", "detect_format")
    | moved(
        "stabilize_gyro.readers.discovery",
        "BLACKBOX_SUFFIXES IN_TRACK IN_TRAILER SIDE_FILES has_camera_metadata stated_by_camera",
    ),
    "stabilize_gyro.lens": {"refocused": Today("refocus_lens"), "resized": Today("resize_lens")},
    "stabilize_gyro.lens.calibrate.Calibration": {"views_seen": Today("views_total")},
    "stabilize_gyro.estimate": {"known_settings": Today("prior_settings"), "without_shift": Today("remove_lens_shift")},
    "stabilize_gyro.estimate.integrate.OrientationTrack": {"known": Today("covers")},
    "stabilize_gyro.estimate.result.self_calibrated_lens": {"prior_std": Today("width")},
    "stabilize_gyro.estimate.result.SyncResult": {"held": Today("unobservable")},
    "stabilize_gyro.estimate.evidence": renamed(is_surely_steadied="is_clearly_stabilized"),
    "stabilize_gyro.estimate.model": renamed(
        Turns="MatchRotations", match_turns="match_rotations", normals_after="normals_from_rotations"
    ),
    "stabilize_gyro.estimate.model.MatchRotations": renamed(lever_s="since_middle_s", turned="rotation_rad"),
    "stabilize_gyro.estimate.model.Normals": renamed(
        turns="rotations", per_px="ray_per_px", n="normal", noise="normal_per_px"
    ),
    "stabilize_gyro.estimate.model.Observations": renamed(
        flat="normalized", some="subsample_pairs", only="select_pairs", thinned="subsample_matches"
    ),
    "stabilize_gyro.estimate.model.normals_from_rotations": renamed(turns="rotations"),
    "stabilize_gyro.estimate.model.observe": renamed(flat="normalized"),
    "stabilize_gyro.estimate.model.undistort": renamed(flat="normalized"),
    "stabilize_gyro.estimate.ois": renamed(estimate_shift="stabilize_gyro.estimate.ois_from_video:estimate_shift"),
    "stabilize_gyro.estimate.problem": renamed(
        Points="NormalizedMatches", picture_rates="visual_rates", turning_during="integrate_during"
    ),
    "stabilize_gyro.estimate.problem.NormalizedMatches": renamed(flat="normalized"),
    "stabilize_gyro.estimate.residuals": renamed(
        Point="Residuals", with_new_bend="update_direction_offsets", Kind="MotionModel"
    ),
    "stabilize_gyro.estimate.residuals.Residuals": renamed(
        e="error_px", m="pair_direction", bend="direction_offset", with_pairs_moved="with_pair_step"
    ),
    "stabilize_gyro.estimate.residuals.jacobian": renamed(point="residuals"),
    "stabilize_gyro.estimate.residuals.pair_jacobian": renamed(point="residuals"),
    "stabilize_gyro.estimate.residuals.residual_px": renamed(m="direction"),
    "stabilize_gyro.estimate.residuals.update_direction_offsets": renamed(point="residuals"),
    "stabilize_gyro.estimate.solve": renamed(own_turns_noise_ratio="free_rotation_noise_ratio"),
    "stabilize_gyro.estimate.solve.Fit": renamed(focal_off="focal_equations"),
    "stabilize_gyro.estimate.turning": renamed(
        Place="SplinePosition", Turning="GyroSpline", turning="integrate_to_spline"
    ),
    "stabilize_gyro.estimate.turning.GyroSpline": renamed(place="locate"),
    "stabilize_gyro.estimate.turning.SplinePosition": renamed(share="fraction"),
    "stabilize_gyro.estimate.visual.camera_rates": renamed(flat="normalized"),
    "stabilize_aliases.names": moved("stabilize_aliases.modules", "OLD_MODULES"),
    "stabilize_aliases.old_names": renamed(
        told="redirect_deprecations",
        name_today="resolve_alias",
        moved_module_spec="stabilize_aliases.importing:alias_spec",
    ),
}
