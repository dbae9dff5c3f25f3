"""The interface of the steps through which `MotionStream` passes each frame."""

from collections.abc import Iterable
from typing import Any, Protocol


class Stage[In, Out](Protocol):
    """Passes frames on in their order, at most `look_ahead` frames late."""

    @property
    def look_ahead(self) -> int:
        """The number of later frames that a frame may wait for."""

    def push(self, frame: In, /) -> list[Out]:
        """Add a frame, and return those that are decided now."""

    def finish(self) -> list[Out]:
        """Return the frames that are waiting."""


def push_all[In, Out](stage: Stage[In, Out], frames: Iterable[In], is_end: bool = False) -> list[Out]:
    """Push frames through a stage, and return those that are decided; at the end of a video, all."""
    return [one for frame in frames for one in stage.push(frame)] + (stage.finish() if is_end else [])


class Chain:
    """Several stages that act as one."""

    def __init__(self, stages: Iterable[Stage[Any, Any]]) -> None:
        self.stages = list(stages)

    @property
    def look_ahead(self) -> int:
        """The sum of those of the stages."""
        return sum(stage.look_ahead for stage in self.stages)

    def push(self, frame: Any, /) -> list[Any]:
        """Add a frame, and return those that the last stage has decided now."""
        return self.run([frame], is_end=False)

    def finish(self) -> list[Any]:
        """Return the frames that are waiting in any stage."""
        return self.run([], is_end=True)

    def run(self, frames: list[Any], is_end: bool) -> list[Any]:
        """Pass frames through one stage after the other, like `push_all`."""
        for stage in self.stages:
            frames = push_all(stage, frames, is_end)
        return frames
