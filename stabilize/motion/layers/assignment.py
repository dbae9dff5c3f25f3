"""The stage that tells the background's matches from all others, before the camera is fitted.

It passes overlapping windows of a shot to `layers.decision`. A match loses its weight as far as it is probably a rider,
which must be neither the background nor the subject. A mover keeps its weight, and the camera fit is told that it is
not the background. Live video cannot wait, so it uses what the latest window showed in each cell.

The window is a few seconds and not the whole shot, because the waiting frames stay in memory, and the camera fit should
run while later frames are tracked.
"""

from collections import deque
from dataclasses import dataclass, field, replace

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.geometry.frame_rate import RateMeter
from stabilize.motion.layers.cell_flow import TINY, Cells, join_steps, pair_cells
from stabilize.motion.layers.classifier import BACKGROUND, MOVER, RIDER
from stabilize.motion.layers.decision import WindowLayers, decide_layers
from stabilize.motion.layers.overlays import overlay_regions
from stabilize.motion.layers.rules import NEIGHBOURS, discount_sway
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import Assignment, View


@dataclass(slots=True)
class _Pair:
    """Two consecutive frames of a shot."""

    corners: Corners
    """The points of the earlier frame."""
    cells: Cells
    posteriors: list[Float32] = field(default_factory=list)
    """The class probabilities (3, c) of its matches in each window that it has been part of."""
    separated: float = 0.0
    """The largest `WindowLayers.separated` that a window gave it."""


class LayerAssigner:
    """Passes views on with their `assignment`, at most `look_ahead` frames late; at once if it is `live`.

    `tick_s` is the time base in seconds. `scene_shakes` says that no calm layer is the background, and `locks` that the
    view locks onto key frames. The views must have passed a `CoherenceMeter`.
    """

    def __init__(
        self,
        tick_s: float,
        parameters: MotionParameters,
        *,
        live: bool,
        scene_shakes: bool = False,
        locks: bool = False,
    ) -> None:
        self._rate, self._stride = RateMeter(tick_s), 1
        self._parameters, self._thresholds = parameters, parameters.classifier
        self._live, self._scene_shakes, self._locks = live, scene_shakes, locks
        self._waiting: deque[tuple[View, _Pair | None]] = deque()
        self._previous: View | None = None
        self.latest: WindowLayers | None = None
        """The result of the shot's latest window."""
        self.look_ahead = 0 if live else self._thresholds.window_steps

    def push(self, view: View) -> list[View]:
        """Add the next view, and return those that are decided now."""
        self._stride = round(self._rate.push(view.pts))
        previous, self._previous, pair, decided = self._previous, view, None, []
        if previous is None or view.is_cut:
            decided = self.finish()
            self._start_shot()
        elif not view.is_duplicate:  # In a duplicate, everything stops at once, which would pass for shake.
            pair = self._add_pair(previous, view)
            if view.coherence is not None:
                self._coherence.append(view.coherence)
        self._waiting.append((view, pair))
        if self._live:
            period = self._thresholds.live_update_steps * self._stride
            if pair is not None and self._pair_count % period == period // 2:
                self._decide()
            return self._release(keep=0)
        self.look_ahead = max(self.look_ahead, self._window_pairs)
        if len(self._waiting) > self._window_pairs:
            self._decide()
            decided += self._release(keep=self._window_pairs // 2)
        return decided

    def finish(self) -> list[View]:
        """Return the views that are still waiting at the end of the video or of a shot."""
        if self._waiting and self._decided_count != self._pair_count:
            self._decide()
        return self._release(keep=0)

    @property
    def _window_pairs(self) -> int:
        return self._thresholds.window_steps * self._stride

    def _start_shot(self) -> None:
        self._pairs: list[_Pair] = []
        self._coherence: deque[Float32] = deque(
            maxlen=self._thresholds.window_steps // self._thresholds.coherence_steps
        )
        self.latest, self._overlay_area = None, 0.0
        self._pair_count = self._decided_count = 0  # pairs of the shot: so far, and up to the latest window

    def _add_pair(self, previous: View, view: View) -> _Pair:
        pair = _Pair(previous.corners, pair_cells(previous, view))
        self._pairs = [*self._pairs, pair][-self._window_pairs :]
        self._pair_count += 1
        return pair

    def _decide(self) -> None:
        """Classify the window that ends with the latest pair, unless the shot is too short for that."""
        if len(self._coherence) < 2 or len(self._pairs) < self._thresholds.coherence_steps * self._stride:
            return
        steps = join_steps([pair.cells for pair in self._pairs], self._stride)
        # The separation concerns the matches of this window, which live video has already passed on.
        layers = self.latest = decide_layers(
            steps,
            np.array(self._coherence),
            self._scene_shakes,
            self._thresholds,
            separates_riders=not self._live,
            previous=self.latest,
        )
        self._decided_count = self._pair_count
        for index, pair in enumerate(self._pairs):
            pair.posteriors.append(layers.posterior[index // self._stride])
            pair.separated = max(pair.separated, layers.separated[index // self._stride])
        self._overlay_area = (
            sum(area for *_, area in overlay_regions(layers.overlay, self._parameters)) / layers.overlay.size
        )

    def _release(self, keep: int) -> list[View]:
        return [self._assign(*self._waiting.popleft()) for _ in range(len(self._waiting) - keep)]

    def _assign(self, view: View, pair: _Pair | None) -> View:
        view, layers = replace(view, overlay=self._overlay_area), self.latest
        if pair is None or layers is None or view.matches is None:
            return view
        first, *others = pair.posteriors or [layers.prior]
        probability = sum(others, first) / (1 + len(others))
        rider = probability[RIDER]
        # The camera fit remembers foreground by cell. Behind a net, that would soon exclude every cell.
        not_background = 1 - probability[BACKGROUND] - pair.separated * rider
        foreground = np.interp(not_background, self._thresholds.foreground_range, (0, 1)).astype(np.float32)
        matches = replace(view.matches, weight=view.matches.weight * (1 - rider[pair.corners.cell]))
        is_apart = np.interp(probability[MOVER], self._thresholds.apart_range, (0, 1)).astype(np.float32)
        # Jello and tracking noise go to and fro too, and the classifier is unsure about them. But they have no inertia.
        is_body = is_apart * np.maximum(layers.inertia, foreground)
        swaying = (is_body * layers.sway).reshape(pair.corners.grid)
        background_weight = pair.cells["weight"].ravel() * (1 - rider) * (1 - foreground)
        camera_weight = discount_sway(swaying, background_weight, self._thresholds)
        if self._locks:  # A locked view shows every drift, so a mover may not measure the acceleration either.
            camera_weight *= (1 - foreground) ** 2
        # The cells on a screen's outline belong to neither layer clearly, but would be enough for a subject.
        sliding = (is_apart * layers.sliding).reshape(pair.corners.grid)
        screen = np.asarray(cv2.dilate(sliding, NEIGHBOURS), np.float32)
        camera_weight = np.maximum(camera_weight, TINY)
        assignment = Assignment(foreground, rider, layers.ambiguity, layers.rattle, camera_weight, screen)
        return replace(view, matches=matches, assignment=assignment)
