"""The setting of how strongly each axis is stabilised."""

from dataclasses import dataclass
from typing import Annotated

from stabilize.settings.schema import Settings, about
from stabilize.settings.values import KeyedShare


@dataclass(frozen=True, slots=True)
class AxisStrength(Settings):
    """Stabilisation strength for each axis of the displayed frame, from 0 (unchanged) to 1 (full).

    Each value is a number or a tuple of keyframes `(seconds, value)`.

    Raises:
        UsageError: If a value is out of range.

    Examples:
        >>> AxisStrength(x=0).roll  # keep horizontal motion
        1.0
    """

    x: Annotated[KeyedShare, about("Horizontal stabilisation strength.")] = 1.0
    y: Annotated[KeyedShare, about("Vertical stabilisation strength.")] = 1.0
    roll: Annotated[KeyedShare, about("Stabilisation strength for roll, the rotation in the image plane.")] = 1.0
