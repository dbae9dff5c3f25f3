"""Which settings live video can follow: those that need the whole video, or a log of it, are refused by name."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from stabilize.config import Config, entries
from stabilize.errors import UsageError
from stabilize.settings.schema import brief

CROPPED = "what lies beyond the frame is not known yet, so the picture is cropped"
NO_LOG = "there is no gyroscope log yet"
# What each of these settings may be, and why nothing else; a section stands for all its settings.
POSSIBLE: dict[str, tuple[tuple[Any, ...], str]] = {
    "path.solver": (("online",), "every solver but online needs the whole video"),
    "path.zoom": (("dynamic",), "a constant zoom needs the whole video"),
    "path.frame": (("same",), CROPPED),
    "path.border": ((None, "crop"), CROPPED),
    "path.max_fill": ((), CROPPED),
    "path.lens_correction": ((0,), "the lens is shown as it is"),
    "path.horizon_deg": ((None,), NO_LOG),
    "render.deblur": ((False,), "the sharp frames after a blurred one come too late"),
    "render.pin_overlays": ((False,), "the frames that show the scene behind an overlay come too late"),
    "render.restore": ((None,), "the frames after one come too late"),
    "render.fill_net": ((None,), CROPPED),
    "render.no_enlarge": ((False,), "how much will be cropped is not known yet"),
    "render.hyperlapse": ((None,), "all that comes is shown"),
    "render.variable_rate": ((False,), "live video keeps its times"),
    "decode": (("frame", "auto", None), "each frame becomes one picture, when it comes"),
    "gyro": ((None, "off"), NO_LOG),
    "part": ((None, 0), "all that comes is shown"),
}


def check_suited(config: Config, named: Collection[str] = ()) -> None:
    """Raise UsageError for a setting that would have no effect. Defaults are no wish, unless they are `named`."""
    defaults = {entry.name: entry.default for entry in entries()}
    for entry in entries(config):
        if entry.name == "decode.active_area":
            continue
        key = entry.name if entry.name in POSSIBLE else entry.name.partition(".")[0]
        possible, reason = POSSIBLE.get(key, ((entry.default,), ""))
        wished = entry.name in named or entry.default != defaults[entry.name]
        if wished and entry.default not in possible:
            name = f"{entry.extra['option'] or entry.name} {brief(entry.default)}".removesuffix(" True")
            raise UsageError(f"{name} is not possible with live video: {reason}; `stabilize run` has it")
