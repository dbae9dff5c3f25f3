"""Released names in `motion`."""

from stabilize._compat.names.rows import Table, Today, renamed

NAMES: Table = {
    "stabilize.motion.display": {"takes_rotation": Today("stabilize._compat.solve_rotation:takes_rotation")},
    "stabilize.motion.estimate": {"estimate_part": Today("stabilize._compat.motion_part:estimate_part")},
    "stabilize.motion.estimate.estimate_motion": renamed(heard="on_frame"),
    "stabilize.motion.eyes": renamed(of_both_eyes="combine_views", with_left_subject="combine_views_with_subject"),
    "stabilize.motion.fitting.field.FieldFitter": renamed(moved="map_points"),
    "stabilize.motion.fitting.mesh.fit_mesh": renamed(trust="weight", outlier="outlier_distance"),
    "stabilize.motion.fitting.smoother": renamed(mean_square="mean_squared_displacement"),
    "stabilize.motion.fitting.smoother.OffsetSmoother.add": renamed(
        jump="acceleration", jump_variance="acceleration_variance"
    ),
    "stabilize.motion.layers.model.LayerEvidence": renamed(visible="background_confidence"),
    "stabilize.motion.layers.model.LayerModel": renamed(rigid="rigidity"),
    "stabilize.motion.observation": renamed(Followed="SubjectObservation"),
    "stabilize.motion.records": renamed(Heard="FrameCallback"),
    "stabilize.motion.records.collect": renamed(heard="on_frame"),
    "stabilize.motion.shots": {"thumbnail": Today("stabilize.motion.tracking.view:thumbnail")},
    "stabilize.motion.stream": {"follow_views": Today("stabilize.motion.tracking.tracks:follow_views")},
    "stabilize.motion.tracking.tracks.found_fraction": renamed(at="corners"),
    "stabilize.pipeline.analysis.Analyser.collect": renamed(heard="on_frame"),
    "stabilize.pipeline.analysis.measure": renamed(heard="on_frame"),
}
