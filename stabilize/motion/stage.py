"""The interface of the steps through which `MotionStream` passes each frame."""

from collections.abc import Iterable
from typing import Protocol


class Stage[In, Out](Protocol):
    """Passes frames on in their order, at most `look_ahead` frames late."""

    look_ahead: int

    def push(self, frame: In, /) -> list[Out]:
        """Add a frame, and return those that are decided now."""

    def finish(self) -> list[Out]:
        """Return the frames that are waiting."""


def push_all[In, Out](stage: Stage[In, Out], frames: Iterable[In], is_end: bool = False) -> list[Out]:
    """Push frames through a stage, and return those that are decided; at the end of a video, all."""
    return [one for frame in frames for one in stage.push(frame)] + (stage.finish() if is_end else [])
