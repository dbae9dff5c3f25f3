"""The table of unsupported combinations of settings, outputs and inputs. Every entry point checks it first."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from stabilize.errors import UsageError
from stabilize.path.solvers import FRAME_SOLVERS
from stabilize.pipeline.request import Purpose, Request
from stabilize.settings import Border, RenderConfig
from stabilize.settings.config import Config, entries
from stabilize.settings.entry import Entry
from stabilize.settings.live import LIVE_SETTINGS
from stabilize.settings.schema import brief

INVERSE_SETTINGS = {"render.interpolation", "render.backend", "render.device"}  # of its section, all that it reads
RUN: tuple[Purpose, ...] = ("run", "tune")
RENDER: tuple[Purpose, ...] = (*RUN, "render")


def check_rules(
    config: Config,
    request: Request,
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
         "--scheduler needs --workers N, the number of segments in which the video is rendered"),
        (RUN, parallel and request.mask,
         "--mask and --workers cannot be used together"),
        (RUN, parallel and request.preview,
         "--preview is rendered by one process: remove --workers"),
        (RENDER, not_a_file and (request.mask or request.compare or request.preview or parallel),
         "--mask, --preview, --compare and --workers cannot be used with a pipe or an image sequence"),
        (RUN, request.compare and render.has_own_times,
         "--compare needs the input's timing: remove --slow, --speed, --fps and --hyperlapse"),
        (RUN, request.mask and border == "crop",
         "--mask marks filled borders, and a cropped output has none: add --full-frame or --frame expand"),
        (RENDER, hyperlapse and (render.slow != 1 or render.speed != 1),
         "--hyperlapse sets the speed itself: remove --slow and --speed"),
        (RUN, hyperlapse and solver != "l1",
         f"--hyperlapse needs the default solver: remove --solver {solver}"),
        (RUN, stereo and solver in FRAME_SOLVERS,
         f"the solver '{solver}' does not support 3-D video: choose another one, or add --stereo off"),
        (RUN, render.fill_net and border not in (None, "fill"),
         f"--fill-net {render.fill_net} fills the border of the frame: add --border fill"),
        (RUN, render.between != "flow" and not render.has_new_pictures,
         f"--interpolator {render.between} has no frames to interpolate: add --slow, --speed or --fps"),
        (RENDER, render.restore == "nafssr" and stereo is False,
         "--restore nafssr needs both views of a 3-D video: add --stereo sbs or --stereo tab"),
        (RENDER, render.pin_overlays and conflict,
         f"--pin-overlays is not possible with {conflict}; remove one of them"),
        (("tune",), hyperlapse,
         "`tune` cannot preview a hyperlapse: use --hyperlapse with `stabilize run`"),
        (("handover",), hyperlapse,
         "a hyperlapse cannot be exported to an editor: remove render.hyperlapse, or use `stabilize run`"),
        (("handover",), stereo,
         "3-D video cannot be exported to an editor: use `stabilize run`"),
        (("inverse",), stereo,
         "the edited video is 3-D, but --inverse takes one view: export a single view of the edit"),
        (("inverse",), unused,
         f"{unused} has no effect with --inverse, which restores the frames of the original"),
    )  # fmt: skip
    for purposes, applies, message in rules:
        if applies and request.purpose in purposes:
            raise UsageError(message)


def pinning_conflict(render: RenderConfig, *, stereo: bool, reshaped: bool) -> str | None:
    """Return what rules out `--pin-overlays`, and why; None if nothing does. See `check_rules` for the arguments."""
    if reshaped:
        return "--aspect, --frame expand or --output-size with another aspect ratio: the overlay would not fit"
    if stereo:
        return "stereo video: the overlay would get the wrong depth"
    if render.has_own_times:
        return "--slow, --speed, --output-fps or --hyperlapse: overlays cannot be pinned in retimed video"
    return "--fill-net: the network would copy the overlay into the border" if render.fill_net else None


def check_quality(config: Config, stereo: bool | None) -> None:
    """Raise UsageError if `--quality high` cannot be used. `stereo` is None if there is no video."""
    if conflict := quality_conflict(config, stereo):
        raise UsageError(f"--quality high {conflict}")


def quality_conflict(config: Config, stereo: bool | None) -> str | None:
    """Return why `--quality high` cannot be used, or None if it can."""
    solver, fuse = config.path.solver, config.fuse
    rules = (
        (solver != "l1", f"needs the default solver: remove --solver {solver}"),
        (config.render.hyperlapse is not None, "smooths frames that --hyperlapse skips: remove one of them"),
        (stereo, "would change the depth of 3-D video: remove it, or add --stereo off"),
        (not (fuse.wobble_limit and fuse.wobble_s), "corrects wobble: set fuse.wobble_limit and fuse.wobble_s above 0"),
        (stereo is None, "reads the frames again: give the video with --video"),
    )
    return next((message for applies, message in rules if applies), None)


def check_live_settings(config: Config, named: Collection[str] = ()) -> None:
    """Raise UsageError for a setting that live video cannot follow. A default value counts only if it is `named`."""
    for entry, reason in unsupported_live_settings(config, named):
        name = f"{entry.extra['option'] or entry.name} {brief(entry.shown(entry.default))}".removesuffix(" True")
        raise UsageError(f"{name} is not possible with live video: {reason}; use `stabilize run` for it")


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
