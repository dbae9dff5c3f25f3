"""Released names in the packages beside `stabilize`."""

from stabilize_aliases.names.rows import Table, Today, moved, renamed

NAMES: Table = {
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
    "stabilize_gyro.readers": moved("stabilize_gyro.readers.formats", "detect_format")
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
    "stabilize_aliases.names": moved("stabilize_aliases.modules", "OLD_MODULES"),
    "stabilize_aliases.old_names": renamed(moved_module_spec="stabilize_aliases.importing:alias_spec"),
}
