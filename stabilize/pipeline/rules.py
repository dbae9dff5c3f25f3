"""The table of unsupported combinations of settings, outputs and inputs. Every entry point checks it first."""

from collections.abc import Collection, Iterator

from stabilize.errors import UsageError
from stabilize.motion.layers.moving_regions import has_moving_regions
from stabilize.notes.messages import Message, Option
from stabilize.path.solvers import FRAME_SOLVERS, NETWORKS, is_default_or_plugin
from stabilize.pipeline.request import Purpose, RunRequest
from stabilize.settings import AxisStrength, Border, RenderConfig
from stabilize.settings.config import Config, entries
from stabilize.settings.entry import Entry
from stabilize.settings.live import LIVE_SETTINGS
from stabilize.settings.schema import brief
from stabilize.settings.values import LEAST_SQUARES

INVERSE_SETTINGS = {"render.interpolation", "render.backend", "render.device"}  # of its section, all that it reads
RUN: tuple[Purpose, ...] = ("run", "tune")
RENDER: tuple[Purpose, ...] = (*RUN, "render")


def check_rules(
    config: Config,
    request: RunRequest,
    *,
    border: Border | None = None,
    stereo: bool | None = None,
    reshaped: bool = False,
) -> None:
    """Raise UsageError for the first unsupported combination.

    The keyword arguments need the video, so an early call leaves them out, and the rules that test them pass.

    Args:
        config: The settings.
        request: The outputs and the entry point.
        border: The border of the saved path, or else of the settings.
        stereo: Whether the frames hold two views.
        reshaped: Whether the output has another aspect ratio than the frame, or a margin around it.
    """
    if request.purpose == "live":
        check_live_settings(config, request.named)
    if request.purpose in (*RUN, "handover", "live"):
        check_model(config, stereo=bool(stereo))
        check_lock(config)
    if request.purpose == "tune":
        require_analysis(config, "`tune` has no motion to show")
    if config.motion.is_log_only and request.purpose in ("run", "handover", "live"):
        check_log_only(config)
    if config.fuse.quality == "high" and request.purpose in (*RUN, "handover"):
        check_quality(config, bool(stereo))
    render, solver, parallel = config.render, config.path.solver, request.workers > 1
    hyperlapse = render.hyperlapse is not None
    not_a_file = request.is_pipe or request.is_sequence
    unused = min((name for name in request.named - INVERSE_SETTINGS if name.startswith("render.")), default=None)
    conflict = pinning_conflict(render, stereo=bool(stereo), reshaped=reshaped)
    # The entry points, the combination, and why it is refused.
    rules: tuple[tuple[tuple[Purpose, ...], object, str], ...] = (
        (RUN, request.scheduler is not None and not parallel,
         Message(Option("--scheduler"), " needs ", Option("--workers"),
                 " N, the number of segments in which the video is rendered")),
        (RUN, parallel and request.mask,
         Message(Option("--mask"), " and ", Option("--workers"), " cannot be used together")),
        (RUN, parallel and request.preview,
         Message(Option("--preview"), " is rendered by one process: remove ", Option("--workers"))),
        (RENDER, not_a_file and (request.mask or request.compare or request.preview or parallel),
         Message(Option("--mask"), ", ", Option("--preview"), ", ", Option("--compare"), " and ", Option("--workers"),
                 " cannot be used with a pipe or an image sequence")),
        (RUN, request.compare and render.has_own_times,
         Message(Option("--compare"), " needs the input's timing: remove ", Option("--slow"), ", ", Option("--speed"),
                 ", ", Option("--fps"), " and ", Option("--hyperlapse"))),
        (RENDER, render.uncropped and border not in (None, "crop"),
         Message(Option("--uncropped", True), f" has no crop to undo with the border '{border}': remove it")),
        (RENDER, render.uncropped and (render.no_enlarge or request.mask),
         Message(Option("--uncropped", True), " cannot be used with ", Option("--no-upscale", True), " or ",
                 Option("--mask"), ": remove one of them")),
        (RENDER, hyperlapse and (render.slow != 1 or render.speed != 1),
         Message(Option("--hyperlapse"), " sets the speed itself: remove ", Option("--slow"), " and ",
                 Option("--speed"))),
        (RUN, hyperlapse and solver != LEAST_SQUARES,
         Message(Option("--hyperlapse"), " needs the default solver: remove ", Option("--solver", solver))),
        (RUN, stereo and solver in FRAME_SOLVERS,
         Message(f"the solver '{solver}' does not support 3-D video: choose another one, or add ",
                 Option("--stereo", "off"))),
        (RUN, render.fill_net and border not in (None, "fill"),
         Message(Option("--fill-net", render.fill_net), " fills the border of the frame: add ",
                 Option("--border", "fill"))),
        (RUN, render.between != "flow" and not render.has_new_pictures,
         Message(Option("--interpolator", render.between), " has no frames to interpolate: add ", Option("--slow"),
                 ", ", Option("--speed"), " or ", Option("--fps"))),
        (RENDER, render.restore == "nafssr" and stereo is False,
         Message(Option("--restore", "nafssr"), " needs both views of a 3-D video: add ", Option("--stereo", "sbs"),
                 " or ", Option("--stereo", "tab"))),
        (RENDER, render.pin_overlays and conflict,
         Message(Option("--pin-overlays", True), " is not possible with ", conflict or "", "; remove one of them")),
        (("tune",), hyperlapse,
         Message("`tune` cannot preview a hyperlapse: use ", Option("--hyperlapse"), " with `stabilize run`")),
        (("handover",), hyperlapse,
         "a hyperlapse cannot be exported to an editor: remove render.hyperlapse, or use `stabilize run`"),
        (("handover",), stereo,
         Message("3-D video cannot be exported to an editor: use `stabilize run`, or add ", Option("--stereo", "off"),
                 " if it is 2-D")),
        (("inverse",), stereo,
         Message("the edited video is 3-D, but ", Option("--inverse"),
                 " takes one view: export a single view of the edit")),
        (("inverse",), unused,
         Message(f"{unused} has no effect with ", Option("--inverse"), ", which restores the frames of the original")),
    )  # fmt: skip
    for purposes, applies, message in rules:
        if applies and request.purpose in purposes:
            raise UsageError(message)


def require_analysis(config: Config, consequence: str) -> None:
    """Raise UsageError for `--flow none`. `consequence` says what the caller would lack."""
    if config.motion.is_log_only:
        advice = "remove it, or use it with `stabilize run`"
        raise UsageError(Message(Option("--flow", "none"), f" skips the analysis, so {consequence}: {advice}"))


def check_log_only(config: Config) -> None:
    """Raise UsageError for a setting that cannot work with `--flow none`."""
    motion, path, flow = config.motion, config.path, Option("--flow", "none")
    if config.gyro.use == "off":
        raise UsageError(Message(flow, " needs a gyro log, but ", Option("gyro.use"), " is off: remove one of them"))
    needs_analysis = (
        (motion.subject is not None, Option("--subject")),
        (path.steady == "subject", Option("--stabilize-on", "subject")),
        (path.center, Option("--center")),
        (path.has_own_borrow_limit, Option("--max-borrow")),
        (motion.ignore is not None, Option("--ignore")),
        (motion.track_region is not None, Option("--track-region")),
        (motion.scene != "auto", Option("--scene", motion.scene)),
        (path.lock_at_s is not None, Option("--lock-at")),
        (path.tripod, Option("--tripod", True)),  # the gyro's unknown bias would make the locked view drift
        (config.fuse.quality == "high", Option("--quality", "high")),
        (path.solver in NETWORKS, Option("--solver", path.solver)),
    )
    for applies, option in needs_analysis:
        if applies:
            raise UsageError(Message(option, " needs the motion analysis, which ", flow, " skips: remove one of them"))


def pinning_conflict(render: RenderConfig, *, stereo: bool, reshaped: bool) -> str | None:
    """Return what rules out `--pin-overlays`, and why; None if nothing does. See `check_rules` for the arguments."""
    if reshaped:
        return Message(
            Option("--aspect"),
            ", ",
            Option("--frame", "expand"),
            " or ",
            Option("--output-size"),
            " with another aspect ratio: the overlay would not fit",
        )
    if stereo:
        return "stereo video: the overlay would get the wrong depth"
    if render.has_own_times:
        return Message(
            Option("--slow"),
            ", ",
            Option("--speed"),
            ", ",
            Option("--output-fps"),
            " or ",
            Option("--hyperlapse"),
            ": overlays cannot be pinned in retimed video",
        )
    return (
        Message(Option("--fill-net"), ": the network would copy the overlay into the border")
        if render.fill_net
        else None
    )


def check_model(config: Config, *, stereo: bool) -> None:
    """Raise UsageError if the warp could leave the family that `--model` names."""
    path = config.path
    if path.model == "mesh":
        return
    only_shifts = path.model == "translation"
    crop_varies = isinstance(path.max_crop, tuple) and len({limit for _, limit in path.max_crop}) > 1
    conflicts = (
        (path.solver not in (LEAST_SQUARES, "online"), Option("--solver", path.solver), "chooses its own kind of warp"),
        (config.fuse.quality == "high", Option("--quality", "high"), "bends the frame locally"),
        (path.lens_correction > 0, Option("--lens-correction"), "bends the frame"),
        (path.has_own_borrow_limit, Option("--max-borrow"), "adds pixels of other frames"),
        (only_shifts and path.horizon_deg is not None, Option("--horizon"), "rotates the frame"),
        (
            only_shifts and crop_varies and path.output_border == "crop",
            Message("a varying ", Option("--max-crop")),
            "changes the zoom",
        ),
    )
    model = Option("--model", path.model)
    for applies, option, effect in conflicts:
        if applies:
            raise UsageError(Message(model, " cannot be used with ", option, f", which {effect}: remove one of them"))
    if stereo and not only_shifts:
        reason = " cannot keep the disparity of 3-D video horizontal: remove it, or use "
        raise UsageError(Message(model, reason, Option("--model", "translation")))


def check_lock(config: Config) -> None:
    """Raise UsageError for a setting that contradicts the view of `--lock-at`."""
    path = config.path
    if path.lock_at_s is None:
        return
    conflicts = (
        (not is_default_or_plugin(path.solver), Option("--solver", path.solver)),
        (config.render.hyperlapse is not None, Option("--hyperlapse")),
        (path.center, Option("--center", True)),
        (path.strength != AxisStrength(), Option("--strength")),
        (path.horizon_deg is not None, Option("--horizon")),
    )
    for applies, option in conflicts:
        if applies:
            reason = ", which would move the view: remove one of them"
            raise UsageError(Message(Option("--lock-at"), " cannot be used with ", option, reason))
    if path.has_own_borrow_limit:
        reason = ", which adds pixels of other frames: remove one of them"
        raise UsageError(Message(Option("--lock-at"), " cannot be used with ", Option("--max-borrow"), reason))


def check_quality(config: Config, stereo: bool | None) -> None:
    """Raise UsageError if `--quality high` cannot be used. `stereo` is None if there is no video."""
    if conflict := quality_conflict(config, stereo):
        raise UsageError(Message(Option("--quality", "high"), " ", conflict))


def quality_conflict(config: Config, stereo: bool | None) -> str | None:
    """Return why `--quality high` cannot be used, or None if it can."""
    solver, fuse = config.path.solver, config.fuse
    rules = (
        (not is_default_or_plugin(solver), Message("needs the default solver: remove ", Option("--solver", solver))),
        (
            config.render.hyperlapse is not None,
            Message("smooths frames that ", Option("--hyperlapse"), " skips: remove one of them"),
        ),
        (config.path.model != "mesh", Message("bends the frame: remove ", Option("--model", config.path.model))),
        (stereo, Message("would change the depth of 3-D video: remove it, or add ", Option("--stereo", "off"))),
        (
            not (fuse.wobble_limit and fuse.wobble_s),
            Message("corrects wobble: set ", Option("fuse.wobble_limit"), " and ", Option("fuse.wobble_s"), " above 0"),
        ),
        (stereo is None, Message("reads the frames again: give the video with ", Option("--video"))),
    )
    return next((message for applies, message in rules if applies), None)


def check_live_settings(config: Config, named: Collection[str] = ()) -> None:
    """Raise UsageError for a setting that live video cannot follow. A default value counts only if it is `named`."""
    if has_moving_regions(config.motion):
        raise UsageError("live video takes one mask image for all frames: use `stabilize run` for a mask video")
    for entry, reason in unsupported_live_settings(config, named):
        value = True if entry.default is True else brief(entry.default)
        option = Option(entry.extra["option"] or entry.name, value)
        raise UsageError(Message(option, f" is not possible with live video: {reason}; use `stabilize run` for it"))


def check_live_log(config: Config, *, has_log: bool) -> None:
    """Raise UsageError if the command `live` has a log that is switched off, or settings that need one and none."""
    if has_log and config.gyro.use == "off":
        raise UsageError(
            Message(Option("--gyro"), " is given, but ", Option("gyro.use"), " is off: remove one of them")
        )
    if has_log:
        return
    defaults = {entry.name: entry.default for entry in entries()}
    changed = (entry for entry in entries(config) if entry.default not in (defaults[entry.name], "off"))
    options = [Option(entry.extra["option"] or entry.name) for entry in changed if entry.name.startswith("gyro.")]
    if config.motion.is_log_only:
        options.insert(0, Option("--flow", "none"))
    if options:
        reason = " is not possible with live video: it has no gyro log; add "
        raise UsageError(Message(options[0], reason, Option("--gyro")))


def unsupported_live_settings(config: Config, named: Collection[str] = ()) -> Iterator[tuple[Entry, str]]:
    """Yield each setting that live video cannot follow, with the reason."""
    defaults = {entry.name: entry.default for entry in entries()}
    for entry in entries(config):
        if entry.name == "decode.active_area":
            continue
        key = entry.name if entry.name in LIVE_SETTINGS else entry.name.partition(".")[0]
        possible, reason = LIVE_SETTINGS.get(key, ((entry.default,), ""))
        if (entry.name in named or entry.default != defaults[entry.name]) and entry.default not in possible:
            yield entry, reason
