"""The key of a batch job in version 0.4, which is all that its ledgers record of the settings and the time range."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

SETTINGS_OF_0_4 = {
    "motion": "long_side flow device mesh reference flat overlays ignore track_region subject",
    "gyro": "use columns gyro_unit time_unit focal_px lens nudge_ms",
    "fuse": "quality depth dense wobble_s wobble_limit",
    "path": "solver look_ahead smoothness_s auto_smoothness max_crop zoom frame border max_fill steady aspect "
    "center tripod lens_correction horizon_deg strength",
    "render": "interpolation backend device fill_net restore scale size slow speed pitch fps between no_enlarge "
    "remove_bars deblur variable_rate hyperlapse pin_overlays",
    "encode": "codec crf preset pix_fmt overwrite threads bitrate encoder no_audio",
    "part": "start_s end_s",
    "decode": "deinterlace fps stereo eyes active_area hwaccel",
}


def key_facts_of_0_4(settings: Mapping[str, Any]) -> list[object]:
    """Return the version and the settings as 0.4 hashed them, given today's settings as parsed TOML."""
    sections = {
        section: {name: settings[section][name] for name in names.split() if name in settings[section]}
        for section, names in SETTINGS_OF_0_4.items()
    }
    return ["0.4.0", sections]
