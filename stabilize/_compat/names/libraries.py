"""Released names in `gyro`, `metrics` and the support code."""

from stabilize._compat.names.rows import Table, Today, moved, renamed

_MESSAGE = Today("stabilize.text.messages:Message")  # for the subclasses of it that pickled results name

NAMES: Table = {
    "stabilize._compat.system": renamed(old_names="stabilize._compat:old_names", aliases="stabilize._compat:names"),
    "stabilize.gyro.estimate.integrate": moved("stabilize.gyro.estimate.quaternions", "running_quaternions"),
    "stabilize.metrics.cli": {
        name: Today(f"stabilize.metrics.dataset.cli:{name}") for name in ("score", "score_command")
    },
    "stabilize.metrics.inputs.matching": moved("stabilize.metrics.inputs.footage", "retimed"),
    "stabilize.metrics.judging": moved("stabilize.metrics.modes", "MODES parse_modes"),
    "stabilize.metrics.compat.programs": moved("stabilize.metrics.released", "judge_program"),
    "stabilize.metrics.compat.nndvs": moved("stabilize.metrics.released", "judge_nndvs"),
    "stabilize.metrics.sphere.scores": moved("stabilize.metrics.released", "judge_sphere"),
    "stabilize.metrics.robust.judge": moved("stabilize.metrics.robust.camera_scores", "Vibration"),
    "stabilize.metrics.tables": {
        name: Today(f"stabilize.metrics.dataset.formats:{name}") for name in ("as_csv", "as_latex", "as_markdown")
    }
    | moved("stabilize.metrics.digits", "number"),
    "stabilize.metrics.notes": renamed(TypedNote="stabilize.notes.note:remark"),
    "stabilize.metrics.model.Judgement": {"says": Today("notes")},
    "stabilize.metrics.model.Judgement.scores": {
        "shake_walk": Today("vibration_walk"),
        "shake_jitter": Today("vibration_tremor"),
    },
    "stabilize.gyro.estimate.vectors": moved("stabilize.gyro.arrays", "cross"),
    "stabilize.gyro.readers.cameras.packed": moved("stabilize.gyro.arrays", "positions_in_blocks"),
    "stabilize.gyro.readers.cameras.samples": moved("stabilize.gyro.readers.cameras.series", "derivative"),
    "stabilize.gyro.readers": moved("stabilize.gyro.log", "GyroLog")
    | moved("stabilize.gyro.errors", "GyroError InputError LogError NoLogError UsageError")
    | moved("stabilize.gyro.readers.folders", "select_log")
    | moved("stabilize.gyro.readers.formats", "detect_format")
    | moved(
        "stabilize.gyro.readers.discovery",
        "BLACKBOX_SUFFIXES IN_TRACK IN_TRAILER has_camera_metadata stated_by_camera",
    )
    | moved("stabilize.gyro.locations", "SIDE_FILES"),
    "stabilize.gyro.readers.assemble": moved("stabilize.gyro.locations", "file_beside") | {"StatedUnitNote": _MESSAGE},
    "stabilize.gyro.estimate.match": {"AcceptedLogNote": _MESSAGE},
    "stabilize.gyro.estimate.known.contradictions": {"Contradiction": _MESSAGE},
    "stabilize.gyro.estimate.ois_calibration": {"OisNote": _MESSAGE},
    "stabilize.gyro.readers.discovery": moved("stabilize.gyro.locations", "SIDE_FILES"),
    "stabilize.gyro.lens": {"refocused": Today("refocus_lens"), "resized": Today("resize_lens")},
    "stabilize.gyro.lens.library": moved("stabilize._compat.job_keys", "folder_state"),
    "stabilize.gyro.lens.calibrate.Calibration": {"views_seen": Today("views_total")},
    "stabilize.gyro.estimate": {"known_settings": Today("prior_settings"), "without_shift": Today("remove_lens_shift")},
    "stabilize.gyro.estimate.integrate.OrientationTrack": {"known": Today("covers")},
    "stabilize.gyro.estimate.result.self_calibrated_lens": {"prior_std": Today("width")},
    "stabilize.gyro.estimate.result.SyncResult": {"held": Today("unobservable")},
    "stabilize.gyro.estimate.evidence": renamed(is_surely_steadied="is_clearly_stabilized"),
    "stabilize.gyro.estimate.model": renamed(
        Turns="MatchRotations", match_turns="match_rotations", normals_after="normals_from_rotations"
    ),
    "stabilize.gyro.estimate.model.MatchRotations": renamed(lever_s="since_middle_s", turned="rotation_rad"),
    "stabilize.gyro.estimate.model.Normals": renamed(
        turns="rotations", per_px="ray_per_px", n="normal", noise="normal_per_px"
    ),
    "stabilize.gyro.estimate.model.Observations": renamed(
        flat="normalized", some="subsample_pairs", only="select_pairs", thinned="subsample_matches"
    ),
    "stabilize.gyro.estimate.model.normals_from_rotations": renamed(turns="rotations"),
    "stabilize.gyro.estimate.model.observe": renamed(flat="normalized"),
    "stabilize.gyro.estimate.model.undistort": renamed(flat="normalized"),
    "stabilize.gyro.estimate.ois": renamed(estimate_shift="stabilize.gyro.estimate.ois_from_video:estimate_shift"),
    "stabilize.gyro.estimate.problem": renamed(
        Points="NormalizedMatches", picture_rates="visual_rates", turning_during="integrate_during"
    ),
    "stabilize.gyro.estimate.problem.NormalizedMatches": renamed(flat="normalized"),
    "stabilize.gyro.estimate.residuals": renamed(
        Point="Residuals", with_new_bend="update_direction_offsets", Kind="MotionModel"
    ),
    "stabilize.gyro.estimate.residuals.Residuals": renamed(
        e="error_px", m="pair_direction", bend="direction_offset", with_pairs_moved="with_pair_step"
    ),
    "stabilize.gyro.estimate.residuals.jacobian": renamed(point="residuals"),
    "stabilize.gyro.estimate.residuals.pair_jacobian": renamed(point="residuals"),
    "stabilize.gyro.estimate.residuals.residual_px": renamed(m="direction"),
    "stabilize.gyro.estimate.residuals.update_direction_offsets": renamed(point="residuals"),
    "stabilize.gyro.estimate.solve": renamed(own_turns_noise_ratio="free_rotation_noise_ratio"),
    "stabilize.gyro.estimate.solve.Fit": renamed(focal_off="focal_equations"),
    "stabilize.gyro.estimate.turning": renamed(
        Place="SplinePosition", Turning="GyroSpline", turning="integrate_to_spline"
    ),
    "stabilize.gyro.estimate.turning.GyroSpline": renamed(place="locate"),
    "stabilize.gyro.estimate.turning.SplinePosition": renamed(share="fraction"),
    "stabilize.gyro.estimate.visual.camera_rates": renamed(flat="normalized"),
    "stabilize._compat.names": moved("stabilize._compat.modules", "OLD_MODULES"),
    "stabilize._compat.packages": moved("stabilize.runtime.import_path", "ROOT leave_current_folder"),
    "stabilize._compat.old_names": renamed(
        keep_old_names="stabilize._compat:keep_old_names",
        told="redirect_deprecations",
        name_today="resolve_alias",
        moved_module_spec="stabilize._compat.importing:alias_spec",
    ),
}
