"""Parse and check the value of `--view`."""

import math
from typing import NamedTuple

from stabilize.notes.messages import Message, Option
from stabilize.settings.schema import SettingError

# A flat view of 180 degrees would be infinitely wide.
RANGES_DEG = {"yaw": (-360, 360), "pitch": (-90, 90), "field of view": (1, 170)}


class View(NamedTuple):
    """A flat view of a sphere. Yaw turns right, pitch turns up, and the field of view is horizontal."""

    yaw_deg: float
    pitch_deg: float
    fov_deg: float

    @property
    def half_width(self) -> float:
        """Half the width of the view, in focal lengths."""
        return math.tan(math.radians(self.fov_deg) / 2)


def parse_view(text: str | None) -> View | None:
    """Parse three numbers with commas between them. Raises SettingError for an angle that is out of range."""
    if text is None:
        return None
    view = View(*map(float, text.split(",")))
    for angle_deg, (name, (low, high)) in zip(view, RANGES_DEG.items(), strict=True):
        if not low <= angle_deg <= high:
            fault = f"the {name} must be from {low} to {high} degrees; the order is YAW,PITCH,FOV"
            raise SettingError(Message(Option("--view", text), f": {fault}"))
    return view
