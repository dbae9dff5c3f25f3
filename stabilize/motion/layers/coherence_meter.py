"""The last stage that needs the frames' pixels before the camera is fitted. It measures what the layers need."""

from dataclasses import replace

from stabilize.geometry.coherence import Gradients, coherence
from stabilize.geometry.frame_rate import RateMeter
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.tracking.view import View, without_pixels


class CoherenceMeter:
    """Adds `View.coherence` to every few views of a shot. `tick_s` is the time base in seconds.

    Unless it `keeps_pixels`, the views lose their images, which saves memory while they wait for their layers.
    """

    look_ahead = 0

    def __init__(self, tick_s: float, parameters: MotionParameters, *, keeps_pixels: bool = False) -> None:
        self._rate, self._steps = RateMeter(tick_s), parameters.classifier.coherence_steps
        self._keeps_pixels = keeps_pixels
        self._gradients: Gradients | None = None  # of the frame that the next one is compared with
        self._pair_count = 0  # of the shot, without duplicates

    def push(self, view: View) -> list[View]:
        """Return the next view."""
        period = self._steps * round(self._rate.push(view.pts))
        if self._gradients is None or view.is_cut:
            self._gradients, self._pair_count = Gradients(view.picture.gray), 0
        elif not view.is_duplicate:
            self._pair_count += 1
            if self._pair_count % period == 0:
                earlier, self._gradients = self._gradients, Gradients(view.picture.gray)
                view = replace(view, coherence=coherence(earlier, self._gradients))
        return [view if self._keeps_pixels else without_pixels(view)]

    def finish(self) -> list[View]:
        """Return nothing, since no view waits."""
        return []
