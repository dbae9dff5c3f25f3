"""Released names in the settings, the pipeline and the commands."""

from stabilize._compat.names.rows import Table, Today, moved, renamed

NAMES: Table = {
    "stabilize.batches.jobs": renamed(replacing="allow_overwrite"),
    "stabilize.batches.ledger.Ledger": renamed(made="may_replace", close="refresh"),
    "stabilize.batches.worker": renamed(Ended="JobResult", steadied="run_job_in_subprocess"),
    "stabilize.batches.workers": renamed(
        processes="local_workers", cluster="cluster_workers", clips_that_fit="default_worker_count"
    ),
    "stabilize.cli.options": moved("stabilize.settings.parsing", "parse_clock"),
    "stabilize.cli.saved": moved("stabilize.storage.motion_file", "check_origin"),
    "stabilize.config": {"WarpConfig": Today("RenderConfig")},
    "stabilize.inspection.path_plot": moved("stabilize.reporting.displayed", "scene_motion")
    | moved("stabilize.charts.panels", "colour"),
    "stabilize.notes.note": renamed(NOTE="NOTE_PREFIX"),
    "stabilize.rendering.warp.cpu_backend": {"WarpConfig": Today("stabilize.settings.output:RenderConfig")},
    "stabilize.settings.config.Config": {"warp": Today("render")},
    "stabilize.settings.path.FuseConfig": {
        "doubt": Today("unused_doubt", "no longer has any effect: all motion estimates have the same weight"),
    },
    "stabilize.settings.path.PathConfig": {
        "loss": Today("unused_loss", "no longer has any effect: the solver always minimises squared shake"),
    },
    "stabilize.pipeline.online": moved("stabilize._compat.legacy", "solve_online"),
    "stabilize.pipeline": moved(
        "stabilize.pipeline.stages",
        "CameraRotation Config MediaInfo Motion Request SolvedPath StablePath plan_run",
    )
    | {
        "Clip": Today("stabilize._compat.clip:Clip"),
        "used_video": Today("select_video"),
        "motion_look_ahead": Today("stabilize.pipeline.analysis:motion_look_ahead"),
        "duration_s": Today("stabilize.pipeline.analysis:duration_s"),
        "check_output": Today("stabilize._compat.legacy:check_output"),
    },
    "stabilize.pipeline.array_input": moved("stabilize._compat.clip", "open_clip"),
    "stabilize.pipeline.checkpoints.path_checkpoint": moved("stabilize._compat.clip", "solve_with_checkpoint"),
    "stabilize.pipeline.solving": moved("stabilize._compat.clip", "solved_path"),
    "stabilize.pipeline.sphere_solving": moved("stabilize._compat.clip", "sphere_solution"),
    "stabilize.streaming.frames": moved("stabilize._compat.live_frames", "planned_frames steady_frames")
    | moved("stabilize.streaming.route", "luma"),
    "stabilize.streaming.sequences": moved("stabilize._compat.clip", "output_arrays"),
    "stabilize.tuning.log": moved("stabilize._compat.clip", "Log"),
    "stabilize.pipeline.checkpoints.motion_cache": {
        "measure_once": Today("measure_cached"),
        "kept_motion": Today("load_cached_motion"),
    },
    "stabilize.pipeline.checkpoints.parts": {
        "stabilize_in_parts": Today("stabilize.pipeline:stabilize_in_parts"),
    },
    "stabilize.pipeline.rules": {
        "check_suited": Today("check_live_settings"),
    },
    "stabilize.pipeline.sinks": {
        "check_sink": Today("stabilize._compat.legacy:check_sink"),
        "open_sink": Today("open_live_sink"),
    },
    "stabilize.streaming.arrays": {"solved": Today("stabilize._compat.legacy:solved")}
    | moved("stabilize.streaming.images", "LAYOUTS"),
    "stabilize.streaming.arrays.live": renamed(turns="rotations"),
    "stabilize.pipeline.stages.solve": {
        "rotation": Today("", "is no longer needed: the motion includes the display rotation"),
    },
    "stabilize.cli.inverse": renamed(shake_again="run_inverse"),
}
