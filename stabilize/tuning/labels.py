"""The labels and sections of the settings panel. Help texts, ranges and units come from `stabilize.settings`."""

from typing import Literal, get_args, get_origin

from stabilize.settings.entry import Entry
from stabilize.settings.schema import kinds

SECTIONS: dict[str, dict[str, str]] = {
    "Gyro data": {
        "gyro.nudge_ms": "Sync adjustment",
        "gyro.use": "Use the gyro log",
        "gyro.focal_px": "Focal length",
        "gyro.start_s": "Video start in the log",
        "gyro.axes": "Gyro axes",
        "gyro.readout_ms": "Readout time",
        "gyro.exposure_ms": "Exposure time",
        "gyro.columns": "Log columns",
        "gyro.gyro_unit": "Angular rate unit",
        "gyro.time_unit": "Timestamp unit",
    },
    "Stabilisation": {
        "path.smoothness_s": "Smoothness",
        "path.auto_smoothness": "Automatic smoothing",
        "path.max_crop": "Maximum crop",
        "path.max_borrow": "Maximum borrowed strip",
        "path.zoom": "Zoom mode",
        "path.horizon_deg": "Maximum horizon tilt",
        "path.strength.x": "Horizontal strength",
        "path.strength.y": "Vertical strength",
        "path.strength.roll": "Roll strength",
        "path.tripod": "Tripod mode",
        "path.lock_at_s": "Lock to the frame at",
    },
    "Framing": {
        "path.aspect": "Aspect ratio",
        "path.border": "Border mode",
        "path.frame": "Canvas size",
        "path.max_fill": "Maximum border",
        "path.max_invented": "Maximum invented area",
        "path.center": "Centre the subject",
        "path.lens_correction": "Lens correction",
    },
    "Subject and regions": {
        "path.steady": "Stabilise on",
        "motion.subject": "Subject position",
        "motion.ignore": "Ignored regions",
        "motion.scene": "Layer of the scene",
        "motion.track_region": "Tracked regions",
        "motion.overlays": "Overlay detection",
        "render.pin_overlays": "Keep overlays in place",
    },
    "Speed and frame rate": {
        "render.speed": "Playback speed",
        "render.slow": "Slow-motion factor",
        "render.fps": "Output frame rate",
        "render.between": "Frame interpolation",
        "render.variable_rate": "Variable frame rate",
        "render.pitch": "Audio pitch",
    },
    "Output size and quality": {
        "render.size": "Output size",
        "render.scale": "Output scale",
        "render.no_enlarge": "Never upscale",
        "render.remove_bars": "Remove black bars",
        "render.view": "Flat view of a 360° video",
        "render.uncropped": "Export uncropped",
        "render.interpolation": "Resampling filter",
        "render.deblur": "Reduce motion blur",
        "render.fill_net": "Border fill network",
        "render.no_stretch": "Do not stretch objects over the border",
        "render.restore": "Restoration network",
    },
    "Encoding": {
        "encode.codec": "Video codec",
        "encode.profile": "ProRes or DNxHR profile",
        "encode.crf": "Quality (CRF)",
        "encode.bitrate": "Bit rate",
        "encode.preset": "Encoder preset",
        "encode.no_audio": "Leave out the audio",
        "encode.pix_fmt": "Pixel format",
    },
    "Motion analysis and solver": {
        "motion.flow": "Optical flow method",
        "motion.long_side": "Analysis resolution",
        "motion.mesh": "Measure local motion",
        "motion.reference": "Track against reference frames",
        "motion.flat": "Treat 360° video as flat",
        "fuse.quality": "Quality (Render only)",
        "fuse.depth": "Depth-aware correction",
        "fuse.dense": "Dense correction",
        "fuse.wobble_s": "Wobble filter window",
        "fuse.wobble_limit": "Maximum wobble correction",
        "fuse.auto_wobble_limit": "Automatic wobble limit",
        "path.model": "Warp model",
        "path.solver": "Path solver",
        "path.look_ahead": "Look-ahead",
    },
    "Hardware": {
        "motion.device": "Optical flow device",
        "render.backend": "Render backend",
        "render.device": "Render device",
        "encode.encoder": "Video encoder",
        "encode.threads": "Encoder threads",
    },
}
"""Section title -> dotted setting name -> label, in the order of the panel."""
LABELS = {name: label for labels in SECTIONS.values() for name, label in labels.items()}
OPEN_SECTION = "Stabilisation"
"""The section that is open at first. It fills a laptop's screen, so the sections after it need scrolling."""
PERCENT_SETTINGS = ("path.max_crop", "path.max_borrow", "path.max_fill")
"""Fractions that the page shows in percent, as the summary and the timeline do."""
LIMIT_SLIDER_ENDS = {"path.horizon_deg": ("level", "off")}
"""The labels at both ends of the slider of an optional upper limit. The right end removes the limit."""

FULL_FRAME = {
    "label": "Full frame",
    "option": "--full-frame",
    "description": "Do not crop, and fill the borders from neighbouring frames. The preview hatches them; the 100 % "
    "view shows the fill.",
    "setting": "path.border",
    "value": "fill",
    "below": "path.max_crop",
}
"""A checkbox that stands for one value of a setting, as its option does."""
NEEDS_ANALYSIS = "motion.flow", "none"
"""The value that no menu offers, because the page shows the analysis."""


def choices_of(entry: Entry) -> dict[str, str]:
    """Return the values of a setting's menu with their meanings, which may be empty; nothing if it has no menu."""
    listed = [value for kind in kinds(entry.hint) if get_origin(kind) is Literal for value in get_args(kind)]
    choices = entry.extra["choices"] or dict.fromkeys(listed, "")
    return {value: text for value, text in choices.items() if (entry.name, value) != NEEDS_ANALYSIS}
