"""The interface of the steps through which `MotionStream` passes each frame."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Protocol, TypeVar

In_contra = TypeVar("In_contra", contravariant=True)
Out = TypeVar("Out")


class Stage(Protocol[In_contra, Out]):
    """Passes frames on in their order, at most `look_ahead` frames late."""

    look_ahead: int

    def push(self, frame: In_contra, /) -> list[Out]:
        """Add a frame, and return those that are decided now."""

    def finish(self) -> list[Out]:
        """Return the frames that are waiting."""


def push_all(stage: Stage[In_contra, Out], frames: Iterable[In_contra], is_end: bool = False) -> list[Out]:
    """Push frames through a stage, and return those that are decided; at the end of a video, all."""
    return [one for frame in frames for one in stage.push(frame)] + (stage.finish() if is_end else [])
