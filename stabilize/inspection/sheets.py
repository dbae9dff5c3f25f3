"""Render a run and draw its panels, one sheet for each frame."""

from collections.abc import Callable, Generator, Sequence
from contextlib import closing
from dataclasses import replace

import numpy as np

from stabilize.core import UInt8
from stabilize.inspection.hold_strip import draw_hold_strip
from stabilize.inspection.layout import TEXT_WIDTH_PX_MIN, Sheet
from stabilize.inspection.motion_panels import flow_panel, mesh_panel, overlay_fit_notes, tracks_panel
from stabilize.inspection.observed import ObservedRun
from stabilize.inspection.output_panels import crop_panel, fill_panel, leaves_frame, output_panel, slits_panel
from stabilize.inspection.panel import Panel, PanelContext, PanelFrame
from stabilize.inspection.slits import ClipScans, ScrollingScans, slits_of
from stabilize.inspection.viewport import Viewport
from stabilize.notes.note import Note, as_notes
from stabilize.rendering.renderer import FrameRenderer
from stabilize.runtime import spool
from stabilize.video.decode.trim import frame_number
from stabilize.video.frame import Frame

PANELS: dict[str, Callable[[PanelContext], Panel]] = {
    "tracks": tracks_panel,
    "flow": flow_panel,
    "mesh": mesh_panel,
    "crop": crop_panel,
    "output": output_panel,
    "fill": fill_panel,
    "slits": slits_panel,
}
ANALYSIS_PANELS = frozenset({"tracks", "flow", "mesh"})  # these need an observed analysis
SPHERE_PANELS = "tracks", "flow", "output", "slits"


class SheetRenderer:
    """Draws the named panels of a run, each with an even `long_side` in px. Raises like `FrameRenderer`."""

    def __init__(self, run: ObservedRun, names: Sequence[str], long_side: int) -> None:
        plan, path = run.plan, run.solution.path
        self.run = run
        self._has_masks = "fill" in names and (leaves_frame(path) or plan.config.render.uncropped)
        self._own_notes = overlay_fit_notes(run) if run.unavailable is None else (run.unavailable,)
        self._has_slits = "slits" in names
        render = plan.config.render
        if render.vf is not None:  # the panels draw the warp's geometry on the output
            from stabilize.rendering.filters.stage import colour_settings

            render = colour_settings(render)
        self._renderer = FrameRenderer(plan.info, path, render, masks=self._has_masks)
        geometry = replace(path.geometry, rotation=plan.info.video.rotation)
        input_view = Viewport.within(geometry, (long_side, long_side))
        width, height = self._renderer.size
        output_view = Viewport.within(replace(geometry.whole, width=width, height=height), input_view.size)
        scans = ScrollingScans((max(input_view.size[0], TEXT_WIDTH_PX_MIN), input_view.size[1]))
        self._context = PanelContext(run, self._renderer.path, input_view, output_view, scans)
        self._panels = [PANELS[name](self._context) for name in names]
        self._sheet = Sheet([(panel.title, panel.legend) for panel in self._panels], scans.size)
        self.size = self._sheet.size
        """(width, height) of a sheet."""
        self.indices = np.flatnonzero(plan.info.span.contains_each(path.timeline.pts))
        """The frames of the path that lie in the selected part of the video."""
        self.first_number = frame_number(plan.info.video, int(path.timeline.pts[0]))
        """The number in the input of the path's first frame."""
        self._clip_scans = ClipScans(path.timeline.time_s[self.indices])

    @property
    def notes(self) -> tuple[Note, ...]:
        """The warnings and notes of all stages so far, after those of the inspection."""
        solution = self.run.solution.as_rendered(self.run.plan.config.render)
        return as_notes((*self._own_notes, *solution.evidence.notes, *self._renderer.warnings))

    def stills(self) -> list[tuple[str, UInt8]]:
        """Return the slit scans of all rendered frames with their captions, if that panel is shown."""
        return self._clip_scans.stills() if self._has_slits else []

    def time_s(self, index: int) -> float:
        """Return the time of a frame in the input file, as `--start` counts it."""
        timeline = self.run.solution.path.timeline
        return float((int(timeline.pts[index]) - self.run.plan.source.origin) * timeline.time_base)

    def frames_for(self, index: int) -> slice:
        """Return the frames that must be rendered to draw one: the slit scans also show those before it."""
        count = self._context.scans.frames_max if self._has_slits else 1
        return slice(max(index + 1 - count, int(self.indices[0])), index + 1)

    def frames(self, part: slice | None = None) -> Generator[tuple[Frame, PanelFrame]]:
        """Yield each output frame with what its panels need. Draw it before taking the next one."""
        context, motion, recorders = self._context, self.run.motion, self.run.recorders
        colour = self.run.plan.info.video.colour
        context.scans.start(len(self.indices) if part is None else part.stop - part.start)
        with closing(self._renderer.frames_with_input(part)) as frames:
            for source, output in frames:
                before = context.input_view.rgb(source.whole or source.frame, colour)
                after = context.output_view.rgb(output, self._renderer.output.video.colour)
                if self._has_slits:
                    slits = slits_of(before, after)
                    context.scans.add(slits)
                    self._clip_scans.add(slits)
                mask = self._renderer.pop_mask(output.pts).planes[0] if self._has_masks else None
                tracks = recorders.tracks.tracks(motion, source.index) if recorders and motion else None
                yield output, PanelFrame(source.index, before, after, mask, tracks)
                if motion is not None and source.index % spool.CHUNK_FRAMES == 0:
                    spool.release(motion.mesh)

    def draw(self, frame: PanelFrame) -> UInt8:
        """Return the RGB sheet (height, width, 3) of the latest frame of `frames`."""
        sheet = self._sheet.draw(self._heading(frame.index), [panel.draw(frame) for panel in self._panels])
        origin_s = self.time_s(0)
        holds_s = tuple((origin_s + start_s, origin_s + end_s) for start_s, end_s in self.run.solution.evidence.holds_s)
        span_s = self.time_s(int(self.indices[0])), self.time_s(int(self.indices[-1]))
        is_sphere = self.run.solution.path.geometry.is_sphere
        draw_hold_strip(self._sheet.strip(sheet), None if is_sphere else holds_s, span_s, self.time_s(frame.index))
        return sheet

    def _heading(self, index: int) -> str:
        run, shots = self.run, self.run.solution.path.shots
        solver = "rotation" if run.solution.path.geometry.is_sphere else run.plan.config.path.solver
        parts = ["saved path" if run.has_saved_path else f"solver {solver}"]
        if run.solution.gyro_weight is not None:
            parts.append(f"trust in the log {run.solution.gyro_weight[index]:.2f}")
        else:
            parts.append("with a gyro log" if run.solution.evidence.gyro_used else "no gyro log used")
        parts.append(f"shot {sum(shot.start <= index for shot in shots)} of {len(shots)}")
        parts += [f"frame {self.first_number + index}", f"{self.time_s(index):.3f} s"]
        return " | ".join(parts)
