"""The frames that may fill the border of another frame. The path solver and the renderer share this definition.

They are a few *near* frames on both sides, and the *anchors* within reach. Anchors are evenly spaced frames of the
video, so consecutive output frames use the same ones, which reduces flicker.
"""

from dataclasses import dataclass, replace

from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, rate_factor

NEAR_STEPS = (1, 2, 3, 4, 6, 8)  # distances of the near frames, in both directions
REACH_S = 1.0  # distance of the furthest anchor; frames beyond it are used only in a hold
ANCHOR_INTERVAL_S = 1 / 6
# Later frames stay in memory until their own turn, whereas of the earlier ones only near frames and anchors are needed.
# With this limit, about 60 frames are held at any frame rate.
FRAMES_AHEAD_MAX = 48
# While the output stands still, a mosaic of up to four more frames serves each section of a shot that is this long.
MOSAIC_SECTION_S = 30.0
# The strips of a crop come from fewer frames, because the default must stay small: about 20 are held at any frame rate.
STRIP_NEAR_STEPS = (1, 2, 3)
STRIP_FRAMES_AHEAD = 10


@dataclass(frozen=True, slots=True)
class FillReach:
    """The neighbours of a frame, in frames of one video."""

    before: int
    """Distance of the earliest one."""
    after: int
    """Distance of the latest one."""
    anchor_every: int
    """A frame is an anchor if its index in the path is a multiple of this."""
    near: tuple[int, ...] = NEAR_STEPS
    """Distances of the near frames."""

    def offsets(self, index: int) -> list[int]:
        """Return the offsets from frame `index` to its neighbours, nearest first. Callers limit them to its shot."""
        near = [sign * distance for distance in self.near for sign in (-1, 1)]
        within_reach = range(-self.before, self.after + 1)
        far = [step for step in within_reach if abs(step) > self.near[-1] and (index + step) % self.anchor_every == 0]
        return near + sorted(far, key=abs)


def fill_reach(interval_s: float) -> FillReach:
    """Return the reach for frames that are `interval_s` apart. Below 30 fps it has as many frames as at 30 fps."""
    rate_hz = rate_factor(interval_s) / REFERENCE_INTERVAL_S
    frames = round(REACH_S * rate_hz)
    return FillReach(frames, min(frames, FRAMES_AHEAD_MAX), round(ANCHOR_INTERVAL_S * rate_hz))


def strip_reach(interval_s: float) -> FillReach:
    """Return the reach within which a crop borrows strips, like `fill_reach`."""
    return replace(fill_reach(interval_s), after=STRIP_FRAMES_AHEAD, near=STRIP_NEAR_STEPS)
