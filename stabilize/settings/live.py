"""The settings that live video restricts. `pipeline.rules` refuses other values; `live --help` hides the options."""

from typing import Any, get_args

from stabilize.settings.values import HwAccel

CROPPED = "it is always cropped"
REAL_TIME = "it cannot be retimed"
NO_SPHERE = "it cannot be 360-degree video"
LIVE_SETTINGS: dict[str, tuple[tuple[Any, ...], str]] = {
    "fuse.quality": (("standard",), "it needs future frames"),
    "path.solver": (("online",), "every solver except online needs the whole video"),
    "path.frame": (("same",), CROPPED),
    "path.border": ((None, "crop"), CROPPED),
    "path.max_borrow": ((0,), "each frame is warped by itself"),
    "path.max_fill": ((), CROPPED),
    "path.max_invented": ((None,), CROPPED),
    "path.lock_at_s": ((None,), "the view must fit future frames"),
    "path.lens_correction": ((0,), "lens distortion is not corrected"),
    "path.horizon_deg": ((None,), "the direction of gravity is estimated from a whole log"),
    "render.deblur": ((False,), "deblurring needs future frames"),
    "render.pin_overlays": ((False,), "filling the background behind an overlay needs future frames"),
    "render.restore": ((None,), "restoration needs future frames"),
    "render.fill_net": ((None,), CROPPED),
    "render.no_stretch": ((False,), CROPPED),
    "render.uncropped": ((False,), CROPPED),
    "render.no_enlarge": ((False,), "the final crop is not known yet"),
    "render.slow": ((1,), REAL_TIME),
    "render.speed": ((1,), REAL_TIME),
    "render.fps": ((None,), REAL_TIME),
    "render.hyperlapse": ((None,), REAL_TIME),
    "render.variable_rate": ((False,), REAL_TIME),
    "render.view": ((None,), NO_SPHERE),
    "decode.projection": (("auto",), NO_SPHERE),
    "decode.hwaccel": (get_args(HwAccel), ""),
    "decode.deinterlace": (("auto", "frame", "field", "off"), ""),
    "decode": (("auto", None), "frames are processed as they arrive"),
    "part": ((None, 0), "it cannot be trimmed"),
}
"""A setting, or a section for all of its settings -> the values that work, and why no other does."""
