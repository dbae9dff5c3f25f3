"""The panels of the path and the renderer: the crop window, the output, its filled pixels, and slit scans."""

import cv2
import numpy as np

from stabilize.core import Float, StablePath, UInt8
from stabilize.core.stable_path import borrows
from stabilize.inspection.drawing import BACKGROUND, RED, YELLOW, Rgb, draw_lines, tint
from stabilize.inspection.layout import Key
from stabilize.inspection.panel import BARS_KEY, Panel, PanelContext, PanelFrame
from stabilize.path.measure import area_fractions
from stabilize.path.whole_frame import active_area_field
from stabilize.rendering.fill.mask import NEIGHBOURS, SYNTHETIC

NEIGHBOUR_COLOUR: Rgb = (40, 200, 255)
WINDOW_CLEARANCE = 0.02  # fraction of the frame that is left around the window, for its roll and wobble
FILL_OPACITY = 0.6


def leaves_frame(path: StablePath) -> bool:
    """Return whether the output may show more than its own input frame: a border, or a borrowed strip."""
    return path.border != "crop" or borrows(path)


def crop_outline(path: StablePath, index: int) -> Float:
    """Return the edge of an output frame in its input frame, as a closed line (k, 2) in the unit frame."""
    nodes = active_area_field(path, index, path.timeline.time_at(index)).source_px.astype(np.float64)
    return path.geometry.to_unit(np.concatenate([nodes[0], nodes[1:, -1], nodes[-1, -2::-1], nodes[-2::-1, 0]]))


def crop_panel(context: PanelContext) -> Panel:
    """Return the panel of the input with the part of it that the output shows."""
    view, geometry = context.input_view, context.input_view.geometry
    frame_area = 4 * geometry.half_extent[0] * geometry.half_extent[1]
    # A filled or borrowing window reaches beyond the frame, which is drawn smaller to leave room for it.
    overhang = max(-float(context.run.solution.path.edge_crop.min()), 0.0)
    scale = 1 / (1 + 2 * (overhang + WINDOW_CLEARANCE)) if leaves_frame(context.path) else 1.0
    offset_px = (1 - scale) * (np.array(view.size) - 1) / 2
    cropping_ratio, is_uncropped = area_fractions(context.run.solution.path), context.run.plan.config.render.uncropped
    bar_fraction = 1 - geometry.width * geometry.height / (geometry.whole.width * geometry.whole.height)
    reference = (
        f"the active area. Black bars take {bar_fraction:.0%} of the frame" if geometry.bars else "the frame's area"
    )

    def draw(frame: PanelFrame) -> tuple[UInt8, str]:
        image, outline = frame.input.copy(), crop_outline(context.path, frame.index)
        context.mark_bars(image)
        if scale < 1:
            T_shrink = np.column_stack([scale * np.eye(2), offset_px])
            image = np.asarray(cv2.warpAffine(image, T_shrink, view.size, borderValue=BACKGROUND), np.uint8)
        draw_lines(image, scale * view.to_px(outline)[None] + offset_px, YELLOW, 2)
        enclosed = cv2.contourArea(outline.astype(np.float32)) / frame_area
        ratio = "Uncropped" if is_uncropped else f"Cropping ratio {cropping_ratio[frame.index]:.2f}"
        return image, f"{ratio}. After wobble correction, the window has {enclosed:.0%} of {reference}."

    legend = [Key("line", YELLOW, "edge of the output"), *([BARS_KEY] if geometry.bars else [])]
    return Panel("Input with the crop window", legend, draw)


def output_panel(context: PanelContext) -> Panel:
    """Return the panel of the rendered frames."""
    zoom, geometry = 1 / context.path.width_share, context.output_view.geometry
    size = f"{geometry.width}x{geometry.height}"
    displayed_size = "{:.0f}x{:.0f}".format(*geometry.displayed_size)
    display = "" if displayed_size == size else f", displayed as {displayed_size}"
    if geometry.is_sphere:
        content = "the whole sphere" if context.run.plan.config.render.view is None else "a flat view of the sphere"
        return Panel("Output", (), lambda frame: (frame.output, f"{size} px, {content}."))
    description = f"{size} px{display}, border: {context.path.border}"
    return Panel("Output", (), lambda frame: (frame.output, f"{description}, zoom {zoom[frame.index]:.2f}."))


def fill_panel(context: PanelContext) -> Panel:
    """Return the panel that says where each pixel of the output comes from."""

    def draw(frame: PanelFrame) -> tuple[UInt8, str]:
        gray = cv2.cvtColor(frame.output, cv2.COLOR_RGB2GRAY)
        image = np.asarray(cv2.cvtColor(gray, cv2.COLOR_GRAY2RGB), np.uint8)
        if frame.fill_mask is None:
            return image, "Nothing is borrowed or filled: the crop stays inside every frame."
        mask = context.output_view.spread(frame.fill_mask)
        is_borrowed, is_synthetic = mask == NEIGHBOURS, mask == SYNTHETIC
        tint(image, is_borrowed, NEIGHBOUR_COLOUR, FILL_OPACITY)
        tint(image, is_synthetic, RED, FILL_OPACITY)
        return image, f"{is_borrowed.mean():.1%} from other frames, {is_synthetic.mean():.1%} synthesised."

    legend = [
        Key("area", (150, 150, 150), "this frame"),
        Key("area", NEIGHBOUR_COLOUR, "other frames"),
        Key("area", RED, "invented or padded"),
    ]
    return Panel("Source of each output pixel", legend, draw)


def slits_panel(context: PanelContext) -> Panel:
    """Return the panel of the slit scans that end with the current frame."""
    scans, timeline = context.scans, context.path.timeline

    def draw(frame: PanelFrame) -> tuple[UInt8, str]:
        duration_s = timeline.time_at(frame.index) - timeline.time_at(max(frame.index + 1 - scans.count, 0))
        return scans.draw(), (
            f"Centre column (y) and row (x) over the last {duration_s:.1f} s; time runs to the right. "
            "Ripples are shake, and slopes are drift."
        )

    return Panel("Slit scans", (), draw)
