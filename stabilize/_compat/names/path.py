"""Released names in `path`."""

from stabilize._compat.names.rows import Table, Today, moved, renamed

NAMES: Table = {
    "stabilize.notes.path": renamed(fine_jitter="near_objects_bob")
    | moved("stabilize.reporting.advice.crop_limit", "larger_max_crop"),
    "stabilize.reporting.summary": moved("stabilize.reporting.advice.crop_limit", "larger_max_crop"),
    "stabilize.path.diagnose": moved("stabilize.reporting.advice.diagnosis", "diagnose"),
    "stabilize.path.whip_pans": renamed(
        stretches="stabilize.geometry.smoothing:true_runs", between_sweeps="between_whip_pans"
    ),
    "stabilize.path.crop_solver.inputs.SolverInput": renamed(window="output_margin"),
    "stabilize.path.crop_solver.objective": moved("stabilize.path.crop_solver.inputs", "solver_input stored_strength")
    | renamed(
        scaled="stabilize.path.crop_solver.inputs:apply_strength",
        wanted_steps="stabilize.path.crop_solver.inputs:steps_to_stabilise",
    ),
    "stabilize.path.parameters": renamed(BalanceParameters="ReweightingParameters"),
    "stabilize.path.crop_solver.parameters.ObjectiveParameters": renamed(
        short_pan="short_pan_distance",
        hold="tripod_speed_weight",
        hold_speed="tripod_creep_speed",
        reach="full_frame_centring",
    ),
    "stabilize.path.crop_solver.parameters.ReweightingParameters": renamed(
        shakier="added_shake_ratio",
        compare_s="comparison_sigma_s",
        unseen="visibility_thresholds",
        unpaid="ineffective_shake_ratio",
        free_loss="tolerated_crop_loss",
        pay_s="effectiveness_sigma_s",
        ripple="visible_breathing",
        calm="light_shake",
        calm_factor_max="light_shake_factor_max",
        calm_s="averaging_sigma_s",
        uncertain="uncertain_step_error",
    ),
    "stabilize.path.crop_solver.parameters.SmoothnessParameters": renamed(
        unseen="invisible_shake", enough="negligible_shake_fraction", stretch_s="comparison_sigma_s"
    ),
    "stabilize.path.parameters.DiagnosisParameters": renamed(
        shaky="visible_acceleration",
        own_fraction="path_acceleration_fraction",
        apart_fraction="other_layer_fraction",
        locked="lock_tolerance",
        drifting="drift_tolerance",
        blurred="blurred_sharpness_ratio",
    ),
    "stabilize.path.crop_solver.hyperlapse": renamed(hastened="scale_wobble_window"),
    "stabilize.path.learned": moved("stabilize.path.learned.dvs", "solve_dvs poses_between turns_by_time picture_flow"),
    "stabilize.path.measure": moved("stabilize.reporting.evidence", "Evidence evidence crop_breathing crop_speed")
    | moved("stabilize.geometry.smoothing", "running_sum")
    | renamed(from_smooth="stabilize.geometry.smoothing:high_pass"),
    "stabilize.path.online": moved("stabilize._compat.legacy", "next_poses"),
    "stabilize.path.online.solver": moved("stabilize._compat.legacy", "solve_causally"),
    "stabilize.path.online.zoom": moved("stabilize.path.online.shake", "recent_sway"),
    "stabilize.path.prepare.subject": moved("stabilize.reporting.evidence", "subject_shake"),
    "stabilize.path.rotation": moved("stabilize.path.rotation.path", "RotationPath"),
    "stabilize.path.learned.frame_networks": {
        name: Today(f"stabilize._compat.legacy:{name}") for name in ("solve_dut", "solve_yu2020", "vertex_paths")
    }
    | {"one_for_each": Today("stabilize.video.analysed_video:images_on_timeline")},
}
