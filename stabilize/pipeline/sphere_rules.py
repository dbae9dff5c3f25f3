"""What cannot be done with 360-degree video, and why."""

from collections.abc import Collection
from typing import Any

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.pipeline.request import RunRequest
from stabilize.settings.config import Config, entries
from stabilize.settings.presets import PRESETS

NO_CROP = "a sphere has no border to crop or fill"
NO_LENS = "a stitched sphere has no lens model"
ONLY_ROTATED = "a sphere is only rotated"
NO_FRAMING = Message("choose a flat view with ", Option("--view"), " and ", Option("--output-size"))
FLAT_ONLY = Message("it needs flat frames, so write a ", Option("--view"), " first")
UNSUPPORTED: dict[str, str] = {
    name: reason
    for reason, names in (
        (NO_CROP, "path.max_crop path.max_borrow path.zoom path.frame path.border path.max_fill path.max_invented"),
        (NO_CROP, "render.fill_net render.no_stretch"),
        (NO_CROP, "render.uncropped render.no_enlarge render.remove_bars decode.active_area"),
        (NO_LENS, "gyro.lens gyro.focal_px gyro.ois gyro.readout_ms path.lens_correction"),
        (ONLY_ROTATED, "fuse.quality path.model path.solver path.look_ahead"),
        (NO_FRAMING, "path.aspect path.center"),
        (Message("lock the view with ", Option("--tripod", True)), "path.lock_at_s"),
        (FLAT_ONLY, "motion.subject path.steady render.deblur render.restore render.pin_overlays"),
        (FLAT_ONLY, "render.slow render.speed render.fps render.hyperlapse"),
        (Message("select the scene with ", Option("--track-region")), "motion.scene"),
        ("a sphere is resampled on the CPU", "render.backend"),
    )
    for name in names.split()
}
HARMLESS_VALUES: dict[str, Any] = {
    "path.solver": "rotation",
    "path.max_borrow": 0,
    "path.steady": "background",
    "gyro.ois": "off",
    "decode.active_area": "off",
}
UNSUPPORTED_PURPOSES = {
    "live": "cannot be stabilised live",
    "tune": "cannot be previewed by `tune`",
    "handover": "cannot be exported to an editor",
    "inverse": "cannot be rendered back to the original",
}


def check_sphere_rules(config: Config, request: RunRequest, *, is_sphere: bool) -> None:
    """Raise UsageError for a setting or an output that does not fit the projection of the video."""
    projection = Option("--projection", "equirect")
    if config.motion.flat and config.decode.projection == "equirect":
        raise UsageError(Message(Option("--flat", True), " contradicts ", projection, ": remove one of them"))
    if not is_sphere:
        if config.render.view is not None:
            raise UsageError(Message(Option("--view"), " needs 360-degree video: remove it, or add ", projection))
        return
    if limit := UNSUPPORTED_PURPOSES.get(request.purpose):
        raise UsageError(f"360-degree video {limit}: use `stabilize run`")
    if request.mask is not None:
        raise UsageError(Message(Option("--mask"), f" cannot be used with 360-degree video: {NO_CROP}"))
    check_sphere_settings(config, request.named)


def check_sphere_settings(config: Config, named: Collection[str] = ()) -> None:
    """Raise UsageError for a setting that a sphere cannot follow. A preset's value counts only if it is `named`."""
    if config.motion.is_log_only:
        reason = " cannot be used with 360-degree video: only the image shows how stitching has rotated it"
        raise UsageError(Message(Option("--flow", "none"), reason))
    for entry, standard in zip(entries(config), entries(), strict=True):
        if entry.name not in UNSUPPORTED:
            continue
        section, _, name = entry.name.partition(".")
        presets = () if entry.name in named else PRESETS.values()
        of_presets = (preset.changes.get(section, {}).get(name, standard.default) for preset in presets)
        if entry.default not in (standard.default, HARMLESS_VALUES.get(entry.name, standard.default), *of_presets):
            is_full_frame = (entry.name, entry.default) == ("path.border", "fill")
            option = Option("--full-frame" if is_full_frame else entry.extra["option"] or entry.name)
            raise UsageError(Message(option, " cannot be used with 360-degree video: ", UNSUPPORTED[entry.name]))
