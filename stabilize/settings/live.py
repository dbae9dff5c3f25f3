"""The settings that live video restricts. `pipeline.rules` refuses other values; `live --help` hides the options."""

from __future__ import annotations

from typing import Any

CROPPED = "the scene beyond the frame is not known yet, so the frame is cropped"
NO_LOG = "there is no gyroscope log yet"
REAL_TIME = "live video keeps its timestamps"
LIVE_SETTINGS: dict[str, tuple[tuple[Any, ...], str]] = {
    "path.solver": (("online",), "every solver but online needs the whole video"),
    "path.zoom": (("dynamic",), "a constant zoom needs the whole video"),
    "path.frame": (("same",), CROPPED),
    "path.border": ((None, "crop"), CROPPED),
    "path.max_fill": ((), CROPPED),
    "path.lens_correction": ((0,), "lens distortion is not corrected"),
    "path.horizon_deg": ((None,), NO_LOG),
    "render.deblur": ((False,), "the sharp frames after a blurred one come too late"),
    "render.pin_overlays": ((False,), "the frames that show the scene behind an overlay come too late"),
    "render.restore": ((None,), "the following frames come too late"),
    "render.fill_net": ((None,), CROPPED),
    "render.no_enlarge": ((False,), "the final crop is not known yet"),
    "render.slow": ((1,), REAL_TIME),
    "render.speed": ((1,), REAL_TIME),
    "render.fps": ((None,), REAL_TIME),
    "render.hyperlapse": ((None,), REAL_TIME),
    "render.variable_rate": ((False,), REAL_TIME),
    "decode": (("frame", "auto", None), "each frame is processed whole, as it arrives"),
    "gyro": ((None, "off"), NO_LOG),
    "part": ((None, 0), "every frame that arrives is shown"),
}
"""A setting, or a section for all of its settings -> the values that work, and why no other does."""
