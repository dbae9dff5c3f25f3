"""Released names in `path`."""

from stabilize_aliases.names.rows import Table, Today, moved, renamed

NAMES: Table = {
    "stabilize.path.crop_solver.hyperlapse": renamed(hastened="scale_wobble_window"),
    "stabilize.path.learned": moved("stabilize.path.learned.dvs", "solve_dvs poses_between turns_by_time picture_flow"),
    "stabilize.path.measure": moved("stabilize.reporting.evidence", "Evidence evidence crop_breathing crop_speed")
    | moved("stabilize.geometry.smoothing", "running_sum from_smooth"),
    "stabilize.path.online": moved("stabilize.pipeline.legacy", "next_poses"),
    "stabilize.path.prepare.subject": moved("stabilize.reporting.evidence", "subject_shake"),
    "stabilize.path.rotation": moved("stabilize.path.rotation.path", "RotationPath"),
    "stabilize.path.learned.frame_networks": {
        name: Today(f"stabilize.pipeline.legacy:{name}") for name in ("solve_dut", "solve_yu2020", "vertex_paths")
    },
}
