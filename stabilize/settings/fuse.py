"""Settings of the fusion stage: the local correction that removes wobble."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Any, Literal

from msgspec import Meta

from stabilize.settings.implied import sets_implied
from stabilize.settings.schema import Settings, about

WOBBLE_LIMIT = 0.03


@sets_implied
@dataclass(frozen=True, slots=True, kw_only=True)
class FuseConfig(Settings):
    """Settings of the local correction that removes wobble: rolling shutter, parallax jitter and lens shift.

    The `fuse` table of `docs/reference/settings.md` describes every field. `dataclasses.replace` passes all fields, so
    to make the default limit hard with it, also pass `auto_wobble_limit=False`.

    Raises:
        UsageError: If a value is out of range.

    Examples:
        >>> FuseConfig(wobble_limit=0).wobble_limit  # no local correction
        0.0
    """

    quality: Annotated[
        Literal["standard", "high"],
        about(
            "high: steadier walks, but slower.",
            option="--quality",
            metavar="LEVEL",
            details="It removes the bob of near objects by their depth.",
        ),
    ] = "standard"
    depth: Annotated[
        bool,
        about(
            "With high quality, remove the parallax of the camera's bob.",
            details="Turn it off if the background wavers beside near objects.",
        ),
    ] = True
    dense: Annotated[bool, about("With high quality, remove the jitter that optical flow still shows.")] = True
    wobble_s: Annotated[
        float,
        Meta(ge=0, le=5),
        about(
            "Time scale of the wobble correction.",
            unit="s",
            details="Faster local motion, such as rolling shutter, is removed; slower motion is kept as parallax. "
            "0 keeps all local motion.",
        ),
    ] = 0.3
    wobble_limit: Annotated[
        float,
        Meta(ge=0, le=0.2),
        about(
            "Largest wobble correction of a point, as a fraction of half the long side of the frame. "
            "Unless you set it, fast wobble may exceed it. "
            "--tripod may correct perspective by up to four times as much."
        ),
    ] = WOBBLE_LIMIT
    auto_wobble_limit: Annotated[
        bool,
        about(
            "Let fast, well-measured wobble exceed the default limit.",
            details="Setting a wobble limit turns this off.",
        ),
    ] = True

    @staticmethod
    def with_implied(values: Mapping[str, Any]) -> Mapping[str, Any]:
        """Keep the two settings of the wobble limit consistent.

        A given limit is hard, unless it is the default and comes with `auto_wobble_limit`.
        """
        if "wobble_limit" not in values:
            return {**values, "wobble_limit": WOBBLE_LIMIT} if values.get("auto_wobble_limit") is True else values
        if values["wobble_limit"] == WOBBLE_LIMIT:
            return {"auto_wobble_limit": False, **values}
        return {**values, "auto_wobble_limit": False}

    @property
    def is_wobble_limit_hard(self) -> bool:
        """Whether `wobble_limit` also applies to fast wobble."""
        return not self.auto_wobble_limit
