"""The table of unsupported combinations of settings, outputs and inputs. Every entry point checks it first."""

from __future__ import annotations

from collections.abc import Collection

from stabilize.config import Config, entries
from stabilize.errors import UsageError
from stabilize.path.solvers import FRAME_SOLVERS
from stabilize.pipeline.request import Purpose, Request
from stabilize.settings import Border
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
    render, solver, parallel = config.render, config.path.solver, request.workers > 1
    pinned, hyperlapse = render.pin_overlays, render.hyperlapse is not None
    not_a_file = request.is_pipe or request.is_sequence
    unused = min((name for name in request.named - INVERSE_SETTINGS if name.startswith("render.")), default=None)
    pinning = "--pin-overlays is not possible with {}: {}; leave one of them out".format
    # The entry points, the combination, and why it is refused.
    rules: tuple[tuple[tuple[Purpose, ...], object, str], ...] = (
        (RUN, request.scheduler is not None and not parallel,
         "--scheduler needs --workers N, the number of segments in which the video is rendered"),
        (RUN, parallel and request.mask,
         "--mask and --workers cannot be used together"),
        (RUN, parallel and request.preview,
         "--preview is rendered by one process: leave --workers out"),
        (RENDER, not_a_file and (request.mask or request.compare or request.preview or parallel),
         "--mask, --preview, --compare and --workers cannot be used with a pipe or an image sequence"),
        (RUN, request.compare and render.has_own_times,
         "--compare shows frames of the same time: leave --slow, --speed, --fps and --hyperlapse out"),
        (RUN, request.mask and border == "crop",
         "--mask needs an output that shows more than its frame: add --full-frame or --frame expand"),
        (RENDER, hyperlapse and (render.slow != 1 or render.speed != 1),
         "--hyperlapse sets the speed itself: leave --slow and --speed out"),
        (RUN, hyperlapse and solver != "l1",
         f"--hyperlapse is stabilised by the solver l1: leave --solver {solver} out"),
        (RUN, stereo and solver in FRAME_SOLVERS,
         f"the solver '{solver}' does not support 3-D video: choose another one, or add --stereo off"),
        (RUN, render.fill_net and border not in (None, "fill"),
         f"--fill-net {render.fill_net} fills the border of the frame: add --border fill"),
        (RUN, render.between != "flow" and not render.has_new_pictures,
         f"--between {render.between} interpolates frames: add --slow, --speed or --fps"),
        (RENDER, render.restore == "nafssr" and stereo is False,
         "--restore nafssr needs both eyes of a 3-D video: add --stereo sbs or --stereo tab"),
        (RENDER, pinned and reshaped,
         pinning("--aspect, --frame expand or an --output-size of another shape", "the overlay would not fit")),
        (RENDER, pinned and stereo,
         pinning("stereo video", "the overlay would get the wrong depth")),
        (RENDER, pinned and render.has_own_times,
         pinning("--slow, --speed, --output-fps or --hyperlapse", "it needs the input's own frames")),
        (RENDER, pinned and render.fill_net,
         pinning("--fill-net", "the network would copy the overlay into the border")),
        (("tune",), hyperlapse,
         "the page shows all frames: give --hyperlapse to `stabilize run`"),
        (("handover",), hyperlapse,
         "no file for editors holds a hyperlapse: leave render.hyperlapse out, or use `run`"),
        (("handover",), stereo,
         "the video is 3-D, and no file for editors holds two eyes: use `run`"),
        (("inverse",), stereo,
         "the edited video is 3-D, and --inverse takes one view: export one eye of the edit"),
        (("inverse",), unused,
         f"{unused} has no effect with --inverse, which restores the frames of the original"),
    )  # fmt: skip
    for purposes, applies, message in rules:
        if applies and request.purpose in purposes:
            raise UsageError(message)


def check_live_settings(config: Config, named: Collection[str] = ()) -> None:
    """Raise UsageError for a setting that live video cannot follow. A default value counts only if it is `named`."""
    defaults = {entry.name: entry.default for entry in entries()}
    for entry in entries(config):
        if entry.name == "decode.active_area":
            continue
        key = entry.name if entry.name in LIVE_SETTINGS else entry.name.partition(".")[0]
        possible, reason = LIVE_SETTINGS.get(key, ((entry.default,), ""))
        if (entry.name in named or entry.default != defaults[entry.name]) and entry.default not in possible:
            name = f"{entry.extra['option'] or entry.name} {brief(entry.default)}".removesuffix(" True")
            raise UsageError(f"{name} is not possible with live video: {reason}; `stabilize run` has it")
