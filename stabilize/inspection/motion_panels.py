"""The panels of the analysis: tracks, flow and mesh. Each shows the motion from the current frame into the next."""

from pathlib import Path

import cv2
import numpy as np

from stabilize.core import Motion, MotionModel, PairStatus, UInt8
from stabilize.geometry.grid import node_positions
from stabilize.geometry.smoothing import in_frames, local_mean, true_runs
from stabilize.inspection.drawing import DISC, DOT, RED, RING, WHITE, YELLOW, Rgb, draw_lines, draw_markers, paste, tint
from stabilize.inspection.flow import flow_colours
from stabilize.inspection.following import subject_weights
from stabilize.inspection.layout import Key
from stabilize.inspection.observed import ObservedRun
from stabilize.inspection.panel import BARS_KEY, Panel, PanelContext, PanelFrame, unavailable_panel
from stabilize.inspection.tracks import LAYER_COLOURS, LAYER_NAMES, MASK_LAYERS, FrameTracks, Layer, subject_cells
from stabilize.inspection.viewport import Viewport, upright_vectors
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.tracking.view import MaskReason
from stabilize.notes.inspection import fit_on_overlay
from stabilize.notes.note import Note
from stabilize.path.solvers import FRAME_SOLVERS

MESH_GAIN = 5  # magnification of the mesh's displacement and of the residuals
RESIDUAL_PX_MAX = 20.0  # longest residual that is drawn, in pixels of the panel
MESH_COLOUR: Rgb = (90, 220, 255)
LAYER_FRACTION_MIN = 0.05  # of the tracks; a smaller layer may be mismatches
OVERLAY_FIT_SIGMA_S = 0.3  # of the window in which most pairs must move like an overlay for a warning
WHEEL_PX = 44
PALETTE = np.array([LAYER_COLOURS[layer] for layer in Layer], np.uint8)
MASK_NAMES = {MaskReason.REGION: "excluded region", MaskReason.DRIFT: "drift mask"}
FAILURES = {
    PairStatus.CUT: "A cut follows.",
    PairStatus.DARK: "Not measured: too dark.",
    PairStatus.BLURRED: "Not measured: blurred.",
    PairStatus.TEXTURELESS: "Not measured: no texture.",
    PairStatus.NO_CONSENSUS: "Not measured: the tracks disagree.",
}


def tracks_panel(context: PanelContext) -> Panel:
    """Return the panel of the tracks by layer, with the masks, the black bars and the subject's outline."""
    run, view, motion = context.run, context.input_view, context.run.motion
    if motion is None or run.recorders is None:
        return unavailable_panel("Tracks", context)
    weights = subject_weights(motion, run.solution.path)

    def draw(frame: PanelFrame) -> tuple[UInt8, str]:
        image, tracks = frame.backdrop.copy(), frame.tracks
        context.mark_bars(image)
        _draw_subject(image, view, motion, frame.index)
        if tracks is not None:
            _draw_tracks(image, view, tracks)
        reason = _reason_without_fit(motion, frame.index)
        if reason or tracks is None:
            return image, reason
        is_outlier = (tracks.layer == Layer.SCENE) & ~tracks.is_inlier
        by_layer = np.bincount(tracks.layer[~is_outlier], minlength=len(Layer))
        counts = {layer.name.lower(): by_layer[layer] for layer in Layer} | {"outliers": is_outlier.sum()}
        layers = ", ".join(f"{count} {name}" for name, count in counts.items() if count)
        return image, f"{_followed_layer(run, frame.index, tracks, weights[frame.index])} Tracks: {layers}."

    settings = run.plan.config.motion
    is_possible = {
        MaskReason.REGION: bool(settings.ignore or settings.track_region),
        MaskReason.DRIFT: settings.reference,
    }
    is_flat = not view.geometry.is_sphere
    legend = [Key("dot", LAYER_COLOURS[one], LAYER_NAMES[one]) for one in Layer if is_flat or one != Layer.SUBJECT]
    legend.append(Key("ring", WHITE, "outlier of the camera fit"))
    legend += [
        Key("area", LAYER_COLOURS[MASK_LAYERS[mask]], MASK_NAMES[mask])
        for mask in MASK_NAMES
        if is_flat and is_possible[mask]
    ]
    legend += [Key("line", LAYER_COLOURS[Layer.SUBJECT], "subject outline")] if motion.subject else []
    legend += [BARS_KEY] if view.geometry.bars else []
    return Panel("Tracks by layer", legend, draw)


def _reason_without_fit(motion: Motion, index: int) -> str:
    """Return why no motion was fitted from a frame into the next, or "" if it was."""
    if index == len(motion.status):
        return "This is the last frame."
    if motion.duplicate is not None and motion.duplicate[index]:
        return "The next frame is a duplicate."
    return FAILURES.get(PairStatus(motion.status[index]), "")


def _followed_layer(run: ObservedRun, index: int, tracks: FrameTracks, subject_weight: float) -> str:
    """Return a sentence that says which layer the path holds steady."""
    if not run.has_saved_path and run.plan.config.path.solver in FRAME_SOLVERS:
        return "The solver's network reads the frames, not these tracks."
    scene = "scene" if tracks.is_inlier.any() else "hidden scene"
    if run.rotation is not None and run.rotation.weight[index] > 0:
        scene += " and gyro"
    percent = round(100 * subject_weight)
    if not percent and not run.solution.path.geometry.is_sphere and _moves_like_overlay(tracks):
        return f"The path follows the {scene}, whose tracks move like the overlay."
    if not percent:
        return f"The path follows the {scene}."
    return f"The path follows the subject by {percent}%, the {scene} by {100 - percent}%."


def _moves_like_overlay(tracks: FrameTracks) -> bool:
    """Return whether the camera's motion fits the tracks that are fixed to the frame, but not many others.

    The fit may then have slipped onto unmasked parts of an overlay, such as raindrops on a windscreen.
    """
    residual = np.hypot(*tracks.residual_unit[tracks.layer == Layer.FIXED.value].T)
    moving_count = np.count_nonzero(tracks.layer == Layer.MOVING.value)
    has_both_layers = min(len(residual), int(moving_count)) > LAYER_FRACTION_MIN * len(tracks.layer)
    return has_both_layers and bool(np.median(residual) < PARAMETERS.subject.fixed_units)


def overlay_fit_notes(run: ObservedRun) -> tuple[Note, ...]:
    """Return a warning with the times at which the fit keeps moving like an overlay, if there are any."""
    motion = run.motion
    if motion is None or run.recorders is None or not len(motion.status) or motion.geometry.is_sphere:
        return ()
    is_on_overlay = np.zeros(len(motion.status), bool)
    for index in np.flatnonzero(motion.measured).tolist():
        tracks = run.recorders.tracks.tracks(motion, index)
        is_on_overlay[index] = tracks is not None and _moves_like_overlay(tracks)
    # A shaking camera is at rest in single pairs, and then moves like any logo.
    sigma_frames = in_frames(OVERLAY_FIT_SIGMA_S, motion.timeline.interval_s)
    is_lasting = local_mean(is_on_overlay[:, None].astype(np.float64), sigma_frames)[:, 0] > 0.5
    return (fit_on_overlay(motion.timeline.ranges_s(true_runs(is_lasting))),) if is_lasting.any() else ()


def _draw_tracks(image: UInt8, view: Viewport, tracks: FrameTracks) -> None:
    if tracks.mask.any():
        mask = view.spread(tracks.mask)
        for reason, layer in MASK_LAYERS.items():
            tint(image, mask == reason.value, LAYER_COLOURS[layer])
    lines = view.to_px(np.stack([tracks.prev_unit, tracks.next_unit], axis=1))
    for layer, colour in LAYER_COLOURS.items():
        draw_lines(image, lines[tracks.layer == layer.value], colour)
    for chosen, marker in ((tracks.is_inlier, DOT), (~tracks.is_inlier, RING)):
        draw_markers(image, lines[chosen, 0], PALETTE[tracks.layer[chosen]], marker)


def _draw_subject(image: UInt8, view: Viewport, motion: Motion, index: int) -> None:
    """Draw a cross at the centre of the subject, and its outline if that is known."""
    if motion.subject is None or motion.subject.share[index] == 0:
        return
    colour = LAYER_COLOURS[Layer.SUBJECT]
    cross_px = np.array([[[-9, 0], [9, 0]], [[0, -9], [0, 9]]])
    draw_lines(image, view.to_px(motion.subject.centre[index]) + cross_px, colour, 2)
    if (cells := subject_cells(motion, index)) is not None:
        outlines, _ = cv2.findContours(view.spread(cells.view(np.uint8)), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
        cv2.polylines(image, outlines, True, colour, 2)


def flow_panel(context: PanelContext) -> Panel:
    """Return the panel of the optical flow in the Middlebury colours, with their wheel in its corner."""
    run, view = context.run, context.input_view
    if run.recorders is None:
        return unavailable_panel("Flow", context)
    recorder = run.recorders.flow
    shot_starts = {shot.start for shot in context.path.shots}
    range_unit = recorder.range_unit()
    scale = f"White is no motion; the wheel's rim is {range_unit * view.geometry.half_long_px:.1f} px per frame."
    axis = np.linspace(-1.1, 1.1, WHEEL_PX, dtype=np.float32)
    wheel = flow_colours(np.dstack(np.meshgrid(axis, axis)))
    wheel[np.hypot(axis, axis[:, None]) > 1] = 0

    def draw(frame: PanelFrame) -> tuple[UInt8, str]:
        image, flow = frame.backdrop.copy(), recorder.flow(int(context.path.timeline.pts[frame.index]))
        if frame.index + 1 in shot_starts:
            return image, "A cut follows, so the flow to the next frame has no meaning and is not used."
        if flow is None or not flow.vectors.size:
            return image, "There is no flow from this frame."
        relative = np.asarray(upright_vectors(flow.vectors, view.geometry.rotation) / range_unit, np.float32)
        if flow.points is None:
            image = view.spread(flow_colours(relative), cv2.INTER_LINEAR)
        else:
            draw_markers(image, view.to_px(flow.points), flow_colours(relative[None])[0], DISC)
        paste(image, wheel, 0, 0)
        return image, f"{'Dense' if flow.points is None else 'Sparse'} flow to the next frame. {scale}"

    directions = {"right": (1, 0), "down": (0, 1), "left": (-1, 0), "up": (0, -1)}
    colours = flow_colours(np.array([list(directions.values())], np.float32))[0].tolist()
    legend = [
        Key("area", (red, green, blue), name) for name, (red, green, blue) in zip(directions, colours, strict=True)
    ]
    method = Path(run.plan.config.motion.flow).name.encode(errors="replace").decode()
    return Panel(f"Flow: {method}", legend, draw)


def mesh_panel(context: PanelContext) -> Panel:
    """Return the panel of the local motion beyond the homography, and of what it leaves unexplained."""
    view, motion = context.input_view, context.run.motion
    if motion is None:
        return unavailable_panel("Mesh", context)
    nodes = node_positions(*motion.mesh_shape, motion.geometry.half_extent)
    px_per_unit = motion.geometry.half_long_px

    def draw(frame: PanelFrame) -> tuple[UInt8, str]:
        image, index = frame.backdrop.copy(), frame.index
        if reason := _reason_without_fit(motion, index):
            return image, reason
        mesh = motion.mesh[index].astype(np.float64)
        grid = view.to_px(nodes + MESH_GAIN * mesh)
        for lines in (grid, grid.swapaxes(0, 1)):
            draw_lines(image, lines, MESH_COLOUR)
        if frame.tracks is not None:
            _draw_residuals(image, view, frame.tracks)
        shift_px = np.hypot(*motion.H_next_prev[index, :2, 2]) * px_per_unit
        camera = "Still camera" if motion.model[index] == MotionModel.STILL else f"Camera shift {shift_px:.1f} px"
        return image, (
            f"{camera}, mesh up to {np.hypot(*mesh.T).max() * px_per_unit:.1f} px, inlier residual "
            f"{motion.residual[index] * px_per_unit:.2f} px. The fit covers {motion.coverage[index]:.0%} of the area."
        )

    legend = [Key("line", MESH_COLOUR, "mesh")]
    if context.run.recorders is not None:
        legend += [Key("line", YELLOW, "residual of an inlier"), Key("line", RED, "residual of an outlier")]
    return Panel(f"Mesh and residual, magnified {MESH_GAIN} times", legend, draw)


def _draw_residuals(image: UInt8, view: Viewport, tracks: FrameTracks) -> None:
    start = view.to_px(tracks.prev_unit)
    residual = view.to_px(tracks.prev_unit + MESH_GAIN * tracks.residual_unit) - start
    shortening = RESIDUAL_PX_MAX / np.maximum(np.hypot(*residual.T), RESIDUAL_PX_MAX)
    lines = np.stack([start, start + residual * shortening[:, None]], axis=1)
    draw_lines(image, lines[~tracks.is_inlier], RED)
    draw_lines(image, lines[tracks.is_inlier], YELLOW)
