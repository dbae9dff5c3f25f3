"""The alias table: import paths and names of released versions, and what replaces them.

`old_names` applies it. A moved module needs only its row in `OLD_MODULES`. A module that stays in place and loses a
name also calls `keep_old_names(__name__)`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Today:
    """The replacement of a released name."""

    name: str
    """The current name in the same place, or `module:name` for one in another module."""
    remark: str = ""
    """What has changed, for the warning, where that is more than the name."""


OLD_NAMES: Mapping[str, Mapping[str, Today]] = {
    "stabilize.config": {"WarpConfig": Today("RenderConfig")},
    "stabilize.config.Config": {"warp": Today("render")},
    "stabilize.settings.path.FuseConfig": {
        "doubt": Today("unused_doubt", "has no effect any more: all measured steps count alike"),
    },
    "stabilize.settings.path.PathConfig": {
        "loss": Today("unused_loss", "has no effect any more: shake always counts by its squares"),
    },
    "stabilize.pipeline.solve": {
        "rotation": Today("", "is no longer needed: the motion has the rotation that players apply"),
    },
    "stabilize.gyroscope.fields": {"horizon_notes": Today("stabilize.gyroscope.horizon:horizon_notes")},
    "stabilize.video.encode": {
        "FrameEncoder": Today("stabilize.video.encode.encoder:FrameEncoder"),
        "ordinary_scheduling": Today("stabilize.video.encode.encoder:ordinary_scheduling"),
    },
    "metrics.model.Judgement": {"says": Today("notes")},
    "metrics.model.Judgement.scores": {
        "shake_walk": Today("vibration_walk"),
        "shake_jitter": Today("vibration_tremor"),
    },
    "gyro.lens": {"refocused": Today("refocus_lens"), "resized": Today("resize_lens")},
    "gyro.lens.calibrate.Calibration": {"views_seen": Today("views_total")},
    "gyro.estimate": {"known_settings": Today("prior_settings"), "without_shift": Today("remove_lens_shift")},
    "gyro.estimate.integrate.OrientationTrack": {"known": Today("covers")},
    "gyro.estimate.result.self_calibrated_lens": {"prior_std": Today("width")},
    "gyro.estimate.result.SyncResult": {"held": Today("unobservable")},
}
"""A module (by its current path), a class, or a group of names -> released name -> its replacement."""

OLD_MODULES: Mapping[str, str] = {
    "stabilize.archive": "stabilize.storage.archive",
    "stabilize.artifacts": "stabilize.storage.motion_file",
    "stabilize.batches.footage": "stabilize.training.clip_loader",
    "stabilize.batches.parts": "stabilize.pipeline.parts",
    "stabilize.caches": "stabilize.runtime.caches",
    "stabilize.checks": "stabilize.core.checks",
    "stabilize.fuse": "stabilize.gyroscope.fuse",
    "stabilize.heap": "stabilize.runtime.heap",
    "stabilize.kept_motions": "stabilize.pipeline.motion_cache",
    "stabilize.matches": "stabilize.core.matches",
    "stabilize.nets.ca_udhn": "stabilize.nets.flow.ca_udhn",
    "stabilize.nets.checkpoints": "stabilize.nets.weights.checkpoints",
    "stabilize.nets.difrint": "stabilize.nets.fill.difrint",
    "stabilize.nets.download": "stabilize.nets.weights.download",
    "stabilize.nets.dut": "stabilize.nets.path.dut",
    "stabilize.nets.dut_flow": "stabilize.nets.flow.dut",
    "stabilize.nets.dvs": "stabilize.nets.path.dvs",
    "stabilize.nets.edvr": "stabilize.nets.restoration.edvr",
    "stabilize.nets.encoder": "stabilize.nets.flow.encoder",
    "stabilize.nets.estimator": "stabilize.nets.flow.estimator",
    "stabilize.nets.exported": "stabilize.nets.onnx_runtime",
    "stabilize.nets.film": "stabilize.nets.interpolation.film",
    "stabilize.nets.flavr": "stabilize.nets.interpolation.flavr",
    "stabilize.nets.flownet2": "stabilize.nets.flow.flownet2",
    "stabilize.nets.fusta": "stabilize.nets.fill.fusta",
    "stabilize.nets.gmflow": "stabilize.nets.flow.gmflow",
    "stabilize.nets.interpolator": "stabilize.nets.interpolation.interpolator",
    "stabilize.nets.loaded": "stabilize.nets.weights.state_dict",
    "stabilize.nets.multigrid": "stabilize.nets.flow.multigrid",
    "stabilize.nets.nafssr": "stabilize.nets.restoration.nafssr",
    "stabilize.nets.neighbours": "stabilize.nets.fill.neighbours",
    "stabilize.nets.ovs": "stabilize.nets.fill.ovs",
    "stabilize.nets.people": "stabilize.nets.person_segmentation",
    "stabilize.nets.pickled": "stabilize.nets.weights.pickled_module",
    "stabilize.nets.pictures": "stabilize.nets.frame_network",
    "stabilize.nets.pwc": "stabilize.nets.flow.pwc",
    "stabilize.nets.pwc_small": "stabilize.nets.flow.pwc_small",
    "stabilize.nets.raft": "stabilize.nets.flow.raft",
    "stabilize.nets.rife": "stabilize.nets.interpolation.rife",
    "stabilize.nets.rrin": "stabilize.nets.interpolation.rrin",
    "stabilize.nets.safetensors_file": "stabilize.nets.weights.safetensors_file",
    "stabilize.nets.stabnet": "stabilize.nets.path.stabnet",
    "stabilize.nets.sttn": "stabilize.nets.restoration.sttn",
    "stabilize.nets.superslomo": "stabilize.nets.interpolation.superslomo",
    "stabilize.nets.training": "stabilize.training",
    "stabilize.nets.training.cameras": "stabilize.training.cameras",
    "stabilize.nets.training.flow": "stabilize.training.flow",
    "stabilize.nets.training.footage": "stabilize.training.shots",
    "stabilize.nets.training.losses": "stabilize.training.losses",
    "stabilize.nets.training.meshes": "stabilize.training.meshes",
    "stabilize.nets.training.perceptual": "stabilize.training.perceptual",
    "stabilize.nets.training.photometric": "stabilize.training.photometric",
    "stabilize.nets.training.picture_examples": "stabilize.training.frame_examples",
    "stabilize.nets.training.picture_sets": "stabilize.training.datasets",
    "stabilize.nets.training.picture_tasks": "stabilize.training.frame_tasks",
    "stabilize.nets.training.quaternions": "stabilize.training.quaternions",
    "stabilize.nets.training.rounding": "stabilize.nets.quantisation",
    "stabilize.nets.training.saved": "stabilize.training.checkpoint_file",
    "stabilize.nets.training.scenes": "stabilize.training.scenes",
    "stabilize.nets.training.steady_frames": "stabilize.training.xu2018",
    "stabilize.nets.training.task": "stabilize.training.task",
    "stabilize.nets.training.trainer": "stabilize.training.trainer",
    "stabilize.nets.training.turns": "stabilize.training.dvs",
    "stabilize.nets.training.warp_fields": "stabilize.training.yu2020",
    "stabilize.nets.xu2018": "stabilize.nets.path.xu2018",
    "stabilize.nets.yu2020": "stabilize.nets.path.yu2020",
    "stabilize.online": "stabilize.pipeline.online",
    "stabilize.parallel": "stabilize.runtime.parallel",
    "stabilize.path_file": "stabilize.storage.path_file",
    "stabilize.path_page": "stabilize.reporting.path_plot",
    "stabilize.plugins": "stabilize.runtime.plugins",
    "stabilize.preview": "stabilize.pipeline.preview",
    "stabilize.progress": "stabilize.runtime.progress",
    "stabilize.report": "stabilize.reporting.report",
    "stabilize.schema": "stabilize.settings.schema",
    "stabilize.solution": "stabilize.reporting.solution",
    "stabilize.spool": "stabilize.runtime.spool",
    "stabilize.streaming.suited": "stabilize.pipeline.rules",
    "stabilize.timeline": "stabilize.core.timeline",
    "stabilize.verdict": "stabilize.reporting.summary",
    "stabilize.video.codecs": "stabilize.video.encode.codecs",
    "stabilize.video.colour": "stabilize.video.metadata.colour",
    "stabilize.video.completeness": "stabilize.video.decode.completeness",
    "stabilize.video.containers": "stabilize.video.encode.containers",
    "stabilize.video.description": "stabilize.video.metadata.description",
    "stabilize.video.even_times": "stabilize.video.encode.constant_rate",
    "stabilize.video.fields": "stabilize.video.decode.interlace_detection",
    "stabilize.video.interlacing": "stabilize.video.decode.deinterlace",
    "stabilize.video.layouts": "stabilize.video.pixel_formats",
    "stabilize.video.losses": "stabilize.video.encode.losses",
    "stabilize.video.marks": "stabilize.video.metadata.side_data",
    "stabilize.video.matroska": "stabilize.video.metadata.matroska",
    "stabilize.video.mux": "stabilize.video.encode.mux",
    "stabilize.video.open_input": "stabilize.video.decode.open_input",
    "stabilize.video.output": "stabilize.video.encode.streams",
    "stabilize.video.pace": "stabilize.video.speed",
    "stabilize.video.packing": "stabilize.video.stereo_packing",
    "stabilize.video.part": "stabilize.video.decode.trim",
    "stabilize.video.picture_output": "stabilize.video.encode.sequence_writer",
    "stabilize.video.pictures": "stabilize.video.image_sequence",
    "stabilize.video.plan": "stabilize.video.encode.plan",
    "stabilize.video.quicktime": "stabilize.video.metadata.quicktime",
    "stabilize.video.read_report": "stabilize.video.decode.read_report",
    "stabilize.video.reader": "stabilize.video.decode.reader",
    "stabilize.video.recorded": "stabilize.video.metadata.recording_time",
    "stabilize.video.remux": "stabilize.video.encode.remux",
    "stabilize.video.retimed": "stabilize.video.retiming",
    "stabilize.video.segments": "stabilize.video.encode.segments",
    "stabilize.video.shrink": "stabilize.video.decode.downscale",
    "stabilize.video.sound": "stabilize.video.audio.transcode",
    "stabilize.video.source": "stabilize.video.decode.container",
    "stabilize.video.stereo": "stabilize.video.metadata.stereo",
    "stabilize.video.tempo": "stabilize.video.audio.tempo",
    "stabilize.video.texts": "stabilize.video.encode.subtitles",
    "stabilize.video.timestamps": "stabilize.video.decode.timestamps",
    "stabilize.video.writer": "stabilize.video.encode.writer",
}
"""Released import path -> current import path."""
