"""The classes and functions that are wrapped when their module is imported, so that released calls still fit.

Each list maps a module to space-separated names in it. Unlike the tables of old names, these lists are always loaded.
"""

FORMER_CLASSES = {"stabilize.core.stable_path": ("StablePath", "stabilize.path.similarity:SimilarityPath")}
"""Module -> a protocol that was released as a class, and the class that its pickles load as."""

WITH_OLD_NAMES = {
    "stabilize.batches.ledger": "Ledger",
    "stabilize.gyro.estimate.integrate": "OrientationTrack",
    "stabilize.gyro.estimate.model": "Observations observe undistort Normals MatchRotations normals_from_rotations",
    "stabilize.gyro.estimate.problem": "NormalizedMatches",
    "stabilize.gyro.estimate.residuals": "Residuals update_direction_offsets residual_px jacobian pair_jacobian",
    "stabilize.gyro.estimate.result": "SyncResult self_calibrated_lens",
    "stabilize.gyro.estimate.solve": "Fit",
    "stabilize.gyro.estimate.turning": "SplinePosition GyroSpline",
    "stabilize.gyro.estimate.visual": "camera_rates",
    "stabilize.gyro.lens.calibrate": "Calibration",
    "stabilize.handover.formats": "check_export export_files",
    "stabilize.handover.inverse": "render_inverse",
    "stabilize.handover.placement": "Placement",
    "stabilize.metrics.model": "Judgement",
    "stabilize.motion.estimate": "estimate_motion",
    "stabilize.motion.fitting.field": "FieldFitter",
    "stabilize.motion.fitting.mesh": "fit_mesh",
    "stabilize.motion.fitting.smoother": "OffsetSmoother.add",
    "stabilize.motion.layers.model": "LayerEvidence LayerModel",
    "stabilize.motion.records": "collect",
    "stabilize.motion.tracking.tracks": "found_fraction",
    "stabilize.path.crop_solver.inputs": "SolverInput",
    "stabilize.pipeline.analysis": "measure Analyser.collect",
    "stabilize.settings.config": "Config",
    "stabilize.settings.path": "FuseConfig PathConfig",
    "stabilize.streaming.arrays": "live",
    "stabilize.training.datasets": "ImageDataset",
    "stabilize.training.job": "TrainingJob",
    "stabilize.training.losses": "follow angle smooth even visible picture barrier differences",
    "stabilize.training.shots": "Footage",
    "stabilize.training.task": "Task Plan Plan.fraction_done",
}
"""Classes with a renamed member, and functions with a renamed keyword. The old names are in `names/`."""

WITH_ADDED_PARAMETERS = {
    "stabilize.path.crop_solver.hyperlapse": "chosen_frames",
    "stabilize.path.crop_solver.inputs": "solver_input",
    "stabilize.path.online.shake": "recent_sway",
    "stabilize.path.online.zoom": "needed_crop first_crop approached_limit Zoom.__init__",
    "stabilize.path.prepare.acceleration_limit": "allowed_acceleration limit_acceleration",
    "stabilize.path.prepare.framing": "framing_of",
    "stabilize.path.prepare.head": "head_boxes",
    "stabilize.path.prepare.subject": "with_subject",
}
"""Functions that were released without their keyword `parameters`."""
