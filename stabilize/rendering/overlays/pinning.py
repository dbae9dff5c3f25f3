"""`--pin-overlays`: keep burnt-in overlays in place while the scene behind them is stabilised.

The warp moves the overlay with the frame. That displaced copy is replaced by the scene from neighbouring frames, as in
`rendering.fill`, but pixel by pixel, because a small shake uncovers much between the strokes of a text. Then the
overlay is copied from the input frame.
"""

from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import Float32, StablePath, UInt8
from stabilize.geometry.fill_reach import fill_reach
from stabilize.notes import rendering as rendering_notes
from stabilize.notes.note import Note
from stabilize.rendering.compose import Composed, Composer
from stabilize.rendering.fill.layers import align_neighbour, alignment_grid, locate_nodes, luma_at_nodes, resample_nodes
from stabilize.rendering.fill.neighbours import LAYERS_MAX, inpaint_remainder
from stabilize.rendering.fill.selection import NEW_FRACTION_MIN, find_candidates
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.overlays.mattes import Mattes, ReadFrames
from stabilize.rendering.overlays.shapes import dilate_matte, matte_size
from stabilize.rendering.warp.extrapolated_field import sample_grid
from stabilize.rendering.warp.sampling import rescale_px
from stabilize.rendering.warp.tiles import blend_frame, corners_px, warp_and_blend

FRINGE_PX = 2  # the margin around an overlay, in matte px, that chroma, ringing and the interpolation kernel reach
SAMPLES = 2000  # the number of missing nodes at which neighbours are compared before they are chosen


def with_pinned_overlays(composer: Composer, path: StablePath, read: ReadFrames) -> Composer:
    """Wrap a composer so that overlays keep their position in the frame. Frames without overlays are unchanged."""
    mattes = Mattes(path, read)
    pinned = np.zeros(len(path.timeline), np.int8)  # by index; 1: it has overlays, -1: none, 0: not rendered

    def scene_mask(source: SourceFrame) -> Float32 | None:
        matte = mattes.of(source)
        if matte is None:
            return None
        hidden = dilate_matte(matte, FRINGE_PX).astype(np.float32)
        small = cv2.resize(hidden, source.overview.shape[::-1], interpolation=cv2.INTER_AREA)
        return np.asarray(small == 0, np.float32)

    def pin(composed: Composed) -> None:
        centre, out = composed.window.centre, composed.out
        frame, matte = centre.frame, mattes.of(centre)
        pinned[centre.index] = -1 if matte is None else 1
        if matte is None:
            return
        opacity = np.asarray(cv2.blur(np.pad(matte, (0, 1), "edge").astype(np.float32), (2, 2)), np.float32)  # at nodes
        _erase_overlay(composed, mattes, opacity)
        if frame.size == out.size:
            blend_frame(frame, opacity, out)
        else:
            warp_and_blend(frame, corners_px(frame.size), opacity, out, composed.warp)

    def warnings() -> tuple[Note, ...]:
        if 2 * sum(mattes.has_faint.values()) > len(mattes.has_faint):
            return (rendering_notes.faint_overlay(),)
        if pinned.max() > 0 or not pinned.any():
            return ()
        first, last = (path.timeline.time_at(int(index)) for index in np.flatnonzero(pinned)[[0, -1]])
        return (rendering_notes.no_overlay(first, last),)

    composer = composer.then(pin).with_windows(lambda window: replace(window, scene_mask=scene_mask))
    return replace(composer, warnings=warnings, neighbours=fill_reach)


def _erase_overlay(composed: Composed, mattes: Mattes, covered: Float32) -> None:
    """Replace the displaced overlay by the scene, except where it will be `covered` (rows, cols; the matte's nodes)."""
    window, slot, path, out, warp = composed.window, composed.slot, composed.path, composed.out, composed.warp
    centre, grid = window.centre, (covered.shape[0], covered.shape[1])
    field, size = path.field(centre.index, slot.time_s), centre.frame.size
    border = cv2.BORDER_CONSTANT if path.border == "black" else cv2.BORDER_REFLECT
    known = _shows_scene(mattes.of(centre), size, resample_nodes(field.source_px, grid), border)
    uncovered = (covered < 1).astype(np.float32)
    nodes = np.argwhere((known < 1) & (covered < 1))
    if not len(nodes):
        return
    inpaint_remainder(out, known, 1 - known, warp)  # or specks of the overlay would remain where two neighbours meet
    rows, cols = nodes[:: -(-len(nodes) // SAMPLES)].T
    own = locate_nodes(centre, field, alignment_grid(out.size), window.scene_mask(centre))
    own_luma, neighbours = luma_at_nodes(own), find_candidates(window, slot, path, own)
    visibility = {
        one: _shows_scene(mattes.of(one.source), size, _sample_at_nodes(one.field.source_px, rows, cols, grid))[0]
        for one in neighbours
    }
    for _ in range(LAYERS_MAX):
        missing = 1 - known[rows, cols]
        useful = {
            one: gain
            for one, visible in visibility.items()
            if (gain := float((missing * visible).mean())) >= NEW_FRACTION_MIN
        }
        if not useful:
            break
        best = max(useful, key=lambda one: one.nearness * useful[one])
        del visibility[best]
        placement, confidence = align_neighbour(best.placement, own, own_luma)
        visible = _shows_scene(mattes.of(best.source), size, resample_nodes(placement.source_px, grid))
        new = (1 - known) * uncovered * visible * resample_nodes(confidence, grid)
        known = known + new
        warp_and_blend(
            best.source.frame, placement.source_px, np.asarray(new / np.maximum(known, 1e-6), np.float32), out, warp
        )
    inpaint_remainder(out, known, 1 - known, warp)


def _shows_scene(matte: UInt8 | None, size: tuple[int, int], source_px: Float32, border: int | None = None) -> Float32:
    """Return 1 where a frame of (width, height) shows the scene at `source_px` (rows, cols, 2), and 0 at overlays.

    Beyond the frame the result is 0, unless an OpenCV `border` mode continues the matte there.
    """
    reduced = matte_size(size)
    hidden = np.zeros(reduced[::-1], np.float32) if matte is None else dilate_matte(matte, FRINGE_PX).astype(np.float32)
    x, y = np.moveaxis(rescale_px(source_px, size, reduced), 2, 0)
    mode, beyond = (cv2.BORDER_CONSTANT, 1.0) if border is None else (border, 0.0)
    return np.asarray(1 - cv2.remap(hidden, x, y, cv2.INTER_LINEAR, borderMode=mode, borderValue=beyond), np.float32)


def _sample_at_nodes(values: Float32, rows: np.ndarray, cols: np.ndarray, grid: tuple[int, int]) -> Float32:
    """Sample values on an edge-to-edge node grid at n nodes of a finer `grid`. Return (1, n, channels)."""
    y, x = (
        (at * (coarse - 1) / (fine - 1)).astype(np.float32)[None]
        for at, coarse, fine in zip((rows, cols), values.shape[:2], grid, strict=True)
    )
    return sample_grid(values, x, y)
