"""The table of unsupported combinations of settings, outputs and inputs. Every entry point checks it first."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

from stabilize.config import Config, entries
from stabilize.errors import UsageError
from stabilize.path.solvers import FRAME_SOLVERS
from stabilize.pipeline.request import Purpose, Request
from stabilize.settings import Border, PathConfig, RenderConfig
from stabilize.settings.live import LIVE_SETTINGS
from stabilize.settings.schema import brief

INVERSE_SETTINGS = {"render.interpolation", "render.backend", "render.device"}  # of its section, all that it reads


@dataclass(frozen=True, slots=True)
class Run:
    """What the rules test. Facts that need the video are None until it has been probed."""

    request: Request
    render: RenderConfig
    path: PathConfig
    border: Border | None = None
    """The border of the saved path, or else of the settings."""
    stereo: bool | None = None
    """Whether the frames hold two views."""
    reshaped: bool | None = None
    """Whether the output has another aspect ratio than the frame, or a margin around it."""


@dataclass(frozen=True, slots=True)
class Rule:
    """An unsupported combination."""

    purposes: tuple[Purpose, ...]
    """The entry points to which it applies."""
    applies: Callable[[Run], object]
    message: str
    """Why it is refused and what to do; `{render.between}` and the like are filled in from the `Run`."""


WHOLE_RUN: tuple[Purpose, ...] = ("run", "tune")
RENDERING: tuple[Purpose, ...] = (*WHOLE_RUN, "render")
PINNING = "--pin-overlays is not possible with {}: {}; leave one of them out"
RULES = (
    Rule(
        WHOLE_RUN,
        lambda run: run.request.scheduler is not None and run.request.workers == 1,
        "--scheduler needs --workers N, the number of segments in which the video is rendered",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.request.workers > 1 and run.request.mask is not None,
        "--mask and --workers cannot be used together",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.request.workers > 1 and run.request.preview,
        "--preview is rendered by one process: leave --workers out",
    ),
    Rule(
        RENDERING,
        lambda run: (
            (run.request.is_pipe or run.request.is_sequence)
            and (run.request.mask or run.request.compare or run.request.preview or run.request.workers > 1)
        ),
        "--mask, --preview, --compare and --workers cannot be used with a pipe or an image sequence",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.request.compare is not None and run.render.has_own_times,
        "--compare shows frames of the same time: leave --slow, --speed, --fps and --hyperlapse out",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.request.mask is not None and run.border == "crop",
        "--mask needs an output that shows more than its frame: add --full-frame or --frame expand",
    ),
    Rule(
        RENDERING,
        lambda run: run.render.hyperlapse and (run.render.slow != 1 or run.render.speed != 1),
        "--hyperlapse sets the speed itself: leave --slow and --speed out",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.render.hyperlapse and run.path.solver != "l1",
        "--hyperlapse is stabilised by the solver l1: leave --solver {path.solver} out",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.stereo and run.path.solver in FRAME_SOLVERS,
        "the solver '{path.solver}' does not support 3-D video: choose another one, or add --stereo off",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.render.fill_net and run.border not in (None, "fill"),
        "--fill-net {render.fill_net} fills the border of the frame: add --border fill",
    ),
    Rule(
        WHOLE_RUN,
        lambda run: run.render.between != "flow" and not run.render.has_new_pictures,
        "--between {render.between} interpolates frames: add --slow, --speed or --fps",
    ),
    Rule(
        RENDERING,
        lambda run: run.render.restore == "nafssr" and run.stereo is False,
        "--restore nafssr needs both eyes of a 3-D video: add --stereo sbs or --stereo tab",
    ),
    Rule(
        RENDERING,
        lambda run: run.render.pin_overlays and run.reshaped,
        PINNING.format("--aspect, --frame expand or an --output-size of another shape", "the overlay would not fit"),
    ),
    Rule(
        RENDERING,
        lambda run: run.render.pin_overlays and run.stereo,
        PINNING.format("stereo video", "the overlay would get the wrong depth"),
    ),
    Rule(
        RENDERING,
        lambda run: run.render.pin_overlays and run.render.has_own_times,
        PINNING.format("--slow, --speed, --output-fps or --hyperlapse", "it needs the input's own frames"),
    ),
    Rule(
        RENDERING,
        lambda run: run.render.pin_overlays and run.render.fill_net,
        PINNING.format("--fill-net", "the network would copy the overlay into the border"),
    ),
    Rule(
        ("tune",),
        lambda run: run.render.hyperlapse,
        "the page shows all frames: give --hyperlapse to `stabilize run`",
    ),
    Rule(
        ("handover",),
        lambda run: run.render.hyperlapse,
        "no file for editors holds a hyperlapse: leave render.hyperlapse out, or use `run`",
    ),
    Rule(
        ("handover",),
        lambda run: run.stereo,
        "the video is 3-D, and no file for editors holds two eyes: use `run`",
    ),
    Rule(
        ("inverse",),
        lambda run: run.stereo,
        "the edited video is 3-D, and --inverse takes one view: export one eye of the edit",
    ),
)


def check_rules(
    config: Config,
    request: Request,
    *,
    border: Border | None = None,
    stereo: bool | None = None,
    reshaped: bool | None = None,
) -> None:
    """Raise UsageError for the first unsupported combination. The keyword arguments are those of `Run`."""
    if request.purpose == "live":
        check_live_settings(config, request.named)
    unused = sorted(name for name in request.named - INVERSE_SETTINGS if name.startswith("render."))
    if request.purpose == "inverse" and unused:
        raise UsageError(f"{unused[0]} has no effect with --inverse, which restores the frames of the original")
    run = Run(request, config.render, config.path, border, stereo, reshaped)
    for rule in RULES:
        if request.purpose in rule.purposes and rule.applies(run):
            raise UsageError(rule.message.format(render=config.render, path=config.path))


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
