"""The key of a batch job in version 0.4, which is all that its ledgers record of the settings and the time range."""

import hashlib
import json
import os
import tomllib
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.settings.config_file import to_toml
from stabilize.settings.migrations import FORMER_SOLVER
from stabilize.settings.values import LEAST_SQUARES
from stabilize.storage.input_files import installed_weights, lens_profiles, networks_of, setting_files
from stabilize.storage.motion_file import fingerprint

if TYPE_CHECKING:
    from stabilize.batches.jobs import Job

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


def key_in_version_0_4(job: Job) -> str:
    """Return the key that version 0.4 gave to the same job. Raises InputError."""
    config = replace(job.config, encode=replace(job.config.encode, overwrite=False))
    settings = tomllib.loads(to_toml(config))
    sections = {
        section: {name: settings[section][name] for name in names.split() if name in settings[section]}
        for section, names in SETTINGS_OF_0_4.items()
    }
    if sections["path"]["solver"] == LEAST_SQUARES:
        sections["path"]["solver"] = FORMER_SOLVER
    if sections["decode"]["deinterlace"] == "auto":
        sections["decode"]["deinterlace"] = "frame"  # the default of version 0.4
    networks = *networks_of(config, "motion"), "people", *networks_of(config, "path"), *networks_of(config, "render")
    files = *job.files, *filter(os.path.isfile, (*job.logs(), *setting_files(config))), *installed_weights(networks)
    facts = ["0.4.0", sections, *(fingerprint(file).sha256 for file in files), *folder_state(config.gyro.lens)]
    return hashlib.sha256(json.dumps(facts).encode()).hexdigest()


def folder_state(given: Path | str | None) -> list[tuple[str, int, int]]:
    """Return name, size and modification time of the profiles in a folder of lenses."""
    stats = ((file.name, file.stat()) for file in lens_profiles(given) if os.path.isfile(file))
    return [(name, status.st_size, status.st_mtime_ns) for name, status in stats]
