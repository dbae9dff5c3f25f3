"""Which situations the layer classifier is trained on, and how many shots show each."""

from dataclasses import dataclass
from math import pi
from typing import Literal

type Situations = tuple[tuple[str, list[str]], ...]
"""Pairs of a kind of camera and the `THINGS` in front of it. The kinds are those of `camera_path`, "recorded" for the
motion of a real clip, and "fixed" for none."""


@dataclass(frozen=True, slots=True)
class Series:
    """Generated shots that cycle through some situations."""

    count: int
    situations: Situations = ()
    """Without any, the camera and the things are drawn by their frequencies."""
    scene: Literal["clip", "dim", "wall", "abstract", "sky", "night sky"] = "clip"
    """What a generated camera films. Abstract shots have only random patterns, and are not compressed."""
    jello_rad: tuple[float, float] | None = None
    """The range of the phase by which the waves of a vibrating rolling shutter advance in each frame."""


RARE_SHOTS: Situations = (
    *((camera, []) for camera in ("tripod", "stand", "gimbal", "hand")),
    ("stand", ["graphics"]),
    ("hand", ["cockpit"]),
    ("stand", ["ticker"]),
    ("stand", ["graphics"]),
    ("hand", ["ticker"]),
    ("hand", ["dirty glass", "mount"]),
    ("hand", ["dirty glass", "cockpit"]),
    ("hand", ["net", "mount"]),
    ("tripod", ["net", "vehicle"]),
    ("tripod", ["dirty glass", "object"]),
    ("tripod", ["foliage"]),
)
"""Kinds of camera, and things, that hardly ever meet by chance. They get shots of their own."""

HARD_SHOTS: Situations = (
    *((camera, [thing]) for camera in ("jitter", "stand", "hand", "recorded") for thing in ("dashboard", "logo")),
    *((camera, ["drops"]) for camera in ("tripod", "hand", "recorded", "recorded")),
    *((camera, ["clouds"]) for camera in ("tripod", "stand", "jitter")),
    *((camera, ["page"]) for camera in ("hand", "recorded")),
    *(("recorded", [thing, "logo"]) for thing in ("object", "subject", "vehicle")),
    ("jitter", []),
    ("stand", ["ticker"]),
    ("hand", ["cockpit"]),
    ("hand", ["subject"]),
    ("hand", ["drops", "dashboard"]),
    ("tripod", ["dirty glass"]),
    ("stand", ["dirty glass"]),
    ("tripod", ["net"]),
    ("tripod", ["object"]),
)
"""Situations that resemble each other although their backgrounds differ, and therefore need many examples."""
CLOSE_SHOTS: Situations = (
    *((camera, ["close_person"]) for camera in ("tripod", "tripod", "stand", "jitter", "hand", "recorded", "recorded")),
    *((camera, ["page"]) for camera in ("hand", "recorded")),
    ("stand", ["vehicle"]),
    ("stand", ["dashboard"]),
)
"""The same for things that hide most of the scene."""
ABSTRACT_SHOTS: Situations = (
    *(("hand" if camera == "recorded" else camera, names) for camera, names in HARD_SHOTS + CLOSE_SHOTS),
    *(("hand", [thing]) for thing in ("cockpit", "cockpit", "cockpit", "mount", "clouds", "vehicle")),
    *(("tripod", [thing]) for thing in ("object", "train", "foliage", "vehicle", "close_person")),
    *(("stand", [thing]) for thing in ("cockpit", "close_person")),
    ("jitter", ["graphics"]),
)
OUTLINED_SHOTS: Situations = (
    *((camera, ["smooth_display"]) for camera in ("tripod", "tripod", "tripod", "hand", "braced", "stand")),
    *((camera, ["shaky_display"]) for camera in ("hand", "hand", "braced", "braced", "braced", "recorded")),
    *((camera, ["large_object"]) for camera in ("tripod", "hand", "braced", "recorded")),
    *((camera, ["held_object"]) for camera in ("hand", "braced", "recorded")),
    *((camera, [thing]) for camera in ("tripod", "hand", "braced") for thing in ("crowd", "plants")),
    *((camera, ["caustics"]) for camera in ("tripod", "braced")),
    *(("braced", [thing]) for thing in ("dashboard", "net", "dirty glass", "mount")),
    *((camera, ["large_object"]) for camera in ("tripod", "tripod", "braced", "hand")),
    ("tripod", ["shaky_display"]),
    ("tripod", ["vehicle"]),
    ("braced", []),
    ("recorded", ["cockpit"]),
    ("hand", ["cockpit"]),
    ("hand", ["page"]),
)
"""Things that often have more corners than the scene, so that their outline and the way they move must tell them from
it, and the riders that resemble them."""
VEILED_SHOTS: Situations = (
    *((camera, [thing]) for camera in ("braced", "braced", "hand", "tripod") for thing in ("caustics", "net")),
    *((camera, ["dirty glass"]) for camera in ("braced", "hand", "tripod")),
    *(("recorded", [thing]) for thing in ("caustics", "net")),
    *((camera, [thing]) for camera in ("tripod", "braced") for thing in ("foliage", "plants", "crowd")),
)
"""Things that are spread thinly over the whole scene, and are all that can be tracked where it is plain; and things in
the scene that are scattered like them."""
VEHICLE_SHOTS: Situations = (
    *((camera, ["windscreen"]) for camera in ("braced", "braced", "braced", "hand", "stand", "recorded")),
    ("braced", ["cockpit"]),
)
"""Views from a vehicle that does not travel, which resemble a tripod before something large."""
VIBRATING_SHOTS: Situations = (
    *((camera, []) for camera in ("tripod", "tripod", "braced", "braced", "hand", "gimbal", "recorded")),
    *(("tripod", ["plants"]), ("braced", ["plants"]), ("hand", ["mount"])),
    ("recorded", ["mount"]),
)
"""Views through a vibrating rolling shutter, whose bands of rows resemble a rattling mount, and real mounts."""
WAVING_SHOTS: Situations = tuple((camera, []) for camera in ("braced", "hand", "gimbal", "recorded", "tripod"))
"""A vibration near a multiple of the frame rate, whose slow waves resemble things that sway."""
SCREEN_SHOTS: Situations = (
    *(("fixed", ["scrolling_page"]),) * 3,
    *((camera, ["split_screen"]) for camera in ("braced", "hand")),
)
"""Frames that are composed on a computer. The calmer part is the background."""
MOVING_CAMERAS = ("hand", "braced", "jitter", "stand")
PANEL_SHOTS: Situations = (
    *((camera, ["cockpit"]) for camera in (*MOVING_CAMERAS, "stand")),
    *((camera, ["windscreen"]) for camera in ("stand", "stand", "braced")),
    ("tripod", ["large_object"]),
)
"""Large, still panels beside a scene that goes to and fro. They resemble a scrolling page, or a tripod's view."""
TREMBLING_SHOTS: Situations = (
    *((camera, ["page"]) for camera in ("jitter", "jitter", "stand")),
    *((camera, ["cockpit"]) for camera in ("jitter", "stand", "stand")),
)
"""Scenes that only tremble, so that the outline alone tells them from what is in front."""
SWINGING_SHOTS: Situations = (
    *(("swinging", [thing]) for thing in ("dashboard", "dashboard", "banner", "banner", "graphics")),
    ("tripod", ["crowd"]),
)
"""Scenes that swing regularly behind something still, and a crowd that swings in front of a still scene."""
WINDOW_SHOTS: Situations = (
    *((camera, ["window"]) for camera in ("hand", "hand", "braced", "swinging")),
    ("stand", ["shaky_display"]),
)
"""Views through a rattling frame, and a screen that resembles them but also has the shake of its surround."""

SERIES = {
    "random": Series(1150),
    "plain wall": Series(160, scene="wall"),
    "rare": Series(230, RARE_SHOTS),
    "hard": Series(650, HARD_SHOTS),
    "close": Series(280, CLOSE_SHOTS),
    "abstract": Series(900, ABSTRACT_SHOTS, "abstract"),
    "outlined": Series(950, OUTLINED_SHOTS, "dim"),
    "veiled": Series(620, VEILED_SHOTS),
    "vehicle": Series(280, VEHICLE_SHOTS),
    "vibrating": Series(260, VIBRATING_SHOTS, jello_rad=(0.6, pi)),
    "waving": Series(140, WAVING_SHOTS, jello_rad=(0.15, 0.6)),
    "screens": Series(160, SCREEN_SHOTS),
    "lone object": Series(80, tuple((camera, []) for camera in MOVING_CAMERAS), "sky"),
    "eclipse": Series(60, tuple((camera, ["moon"]) for camera in MOVING_CAMERAS), "night sky"),
    "panels": Series(180, PANEL_SHOTS, "abstract"),
    "trembling": Series(180, TREMBLING_SHOTS, "abstract"),
    "swinging": Series(200, SWINGING_SHOTS, "abstract"),
    "windows": Series(160, WINDOW_SHOTS, "abstract"),
    "frozen": Series(60, tuple((camera, ["frozen_blocks"]) for camera in MOVING_CAMERAS), "abstract"),
}
