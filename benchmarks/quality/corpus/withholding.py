"""Hide the surroundings of some points from the stabiliser, so that its warps can be judged at those points.

Two trackers that look at the same corner share its noise. A flexible warp that follows the noise therefore looks
steadier at that corner, although it shakes the scene. It cannot follow the noise of a corner that it has not seen.

Like `warps.py`, this module runs on any version since 0.5, so it imports no other benchmark.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np

import stabilize
from stabilize.core import FrameGeometry, Motion
from stabilize.fusion.depth.refinement.flow import FlowMeter, NodeFlow
from stabilize.geometry.grid import node_positions, sample
from stabilize.motion.sources import SOURCES, Follow, PicturePair, PointMatches, at_points
from stabilize.pipeline.source import select_video
from stabilize.settings import Device

LONG_SIDE = 640
# From this distance along x or y, the stabiliser's window of 13 px does not overlap the reference tracker's of 16 px.
CLEARANCE_PX = 15


@dataclass(frozen=True, slots=True)
class Withholding:
    """The stages of the stabiliser for one video, without any match near the withheld points."""

    video: Path
    tracks: np.ndarray
    """(3, n-2, k) positions x + iy at a long side of 640, as `clips.choose_withheld` returns them."""

    def is_near(self, frame: int, points: np.ndarray, geometry: FrameGeometry) -> np.ndarray:
        """Return which points (m, 2) of a frame, in the units of the motion, are too close to a withheld point."""
        # The frame is the first, the middle or the last one of the tracks that start 0, 1 or 2 frames earlier.
        rows = [self.tracks[age, frame - age] for age in range(3) if 0 <= frame - age < self.tracks.shape[1]]
        withheld = np.concatenate(rows)
        withheld = np.unique(withheld[np.isfinite(withheld)])
        scale = max(geometry.displayed_size) / LONG_SIDE
        x, y = geometry.displayed_to_unit((np.column_stack([withheld.real, withheld.imag]) + 0.5) * scale - 0.5).T
        distance = np.maximum(np.abs(points[:, :1] - x), np.abs(points[:, 1:] - y))
        return np.asarray((distance < CLEARANCE_PX * scale / geometry.half_long_px).any(axis=1))

    def analyse(self, config: stabilize.Config | None = None, parameters: stabilize.Parameters | None = None) -> Motion:
        """Run `stabilize.analyse` with a flow method that loses every point near a withheld one.

        Raises ValueError for settings with which the analysis would see those points, or other frames.
        """
        config = config or stabilize.Config()
        source, info = SOURCES[config.motion.flow], select_video(self.video, config)
        if source.further or config.motion.reference or config.motion.subject:
            raise ValueError("points cannot be withheld from fallback flows, key frames or the tracker of a subject")
        geometry, frames = info.video.geometry, count()

        def open_flow(device: Device) -> Follow:
            follow = source.open(device)

            def follow_with_gaps(pairs: Sequence[PicturePair]) -> list[PointMatches]:
                found = []
                for pair, flow in zip(pairs, follow(pairs), strict=True):
                    matches, size = at_points(flow, pair), pair.prev.gray.shape[::-1]
                    points = (2 * (pair.points + 0.5) / size - 1) * geometry.half_extent
                    is_near = self.is_near(next(frames), points, geometry)
                    found.append(replace(matches, weight=matches.weight * ~is_near))
                return found

            return follow_with_gaps

        with patch.dict(SOURCES, {config.motion.flow: replace(source, open=open_flow)}):
            motion = stabilize.analyse(info, config, parameters=parameters)
        if len(motion.timeline) != self.tracks.shape[1] + 2:
            raise ValueError(f"the analysis of {self.video.name} has other frames than its withheld points")
        if next(frames) != len(motion.timeline) - 1:
            raise ValueError("points can be withheld only from an analysis that tracks each pair once, in order")
        return motion

    def solve(self, motion: Motion, config: stabilize.Config | None = None, **options: Any) -> Any:
        """Run `stabilize.solve`. `--quality high` measures the frames again, and loses the same places there."""
        config = config or stabilize.Config()
        if config.fuse.quality != "high":
            return stabilize.solve(motion, config, **options)
        if config.path.lens_correction:
            raise ValueError("points cannot be withheld from high quality with lens correction")
        measure = FlowMeter.measure

        def measure_with_gaps(meter: FlowMeter, frame: int, images: Any) -> NodeFlow:
            flow, geometry = measure(meter, frame, images), meter.camera.geometry
            nodes = node_positions(*meter.shape, geometry.half_extent).reshape(-1, 2)  # 0.5 has no `node_points`
            in_input = nodes + sample(meter.camera.wobble[frame : frame + 1], nodes, geometry.half_extent)[0]
            is_kept = ~self.is_near(frame, in_input, geometry).reshape(meter.shape)
            return NodeFlow(flow.forward * is_kept, flow.backward * is_kept, flow.weight * is_kept)

        with patch.object(FlowMeter, "measure", measure_with_gaps):
            return stabilize.solve(motion, config, video=select_video(self.video, config), **options)
