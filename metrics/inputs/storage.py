"""Undo how a video was stored, so that the mode `robust` measures only what the stabiliser did.

This module restores the aspect ratio and the levels. `dataset.result_names` undoes a renaming, `matching` a change of
the frame rate, and `robust.regions` padding. The papers' modes measure the stored pixels, as their scripts do.
"""

from collections.abc import Iterator

import numpy as np

from stabilize.metrics.errors import MismatchError
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.levels import find_levels
from stabilize.metrics.inputs.scene import Bars
from stabilize.metrics.inputs.similarity import describe, match
from stabilize.metrics.model import Timing
from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.sift import Features, Matrix
from stabilize.metrics.video import Gray, GrayFrame, Size
from stabilize.notes.note import remark

SAME_ASPECT = 0.005  # log ratio of two aspect ratios; less is the rounding to an even size
MATCH_LONG_SIDE_PX = 256
PANEL_OFFSET_MAX = 0.25  # between two views of one scene, as a fraction of a panel
PANEL_STRETCH_MAX = 0.15  # log stretch of a panel at the input's size; half of an ordinary frame has 0.69
THUMBNAIL_SIZE = 16, 16


def undo_storage(video: Footage, source: Footage | None = None) -> None:
    """Make `video.small` show the frames as they were before they were stored.

    `source` is the input of an output, and has been through this function already.
    """
    if levels := find_levels(video.info):
        of_source = source.small.levels if source else None
        # One scale for both videos keeps their contrast, and so their sharpness, comparable.
        video.restore(video.info.size, of_source if of_source and of_source.covers(levels) else levels)
    if source is not None and _is_stretched(video.small, source.small):
        video.restore(source.info.size, video.small.levels)


def storage_note(name: str, change: str) -> str:
    """Return the note that a change of the "input" or the "output" was undone."""
    return remark("storage_undone", f"the {name}'s {change} was undone")


def storage_notes(video: Footage, name: str) -> tuple[str, ...]:
    """Say what `undo_storage` has undone."""
    notes = []
    if video.small.info.size != video.info.size:
        notes.append(storage_note(name, f"stretch to {video.info.size[0]}x{video.info.size[1]}"))
    if video.small.levels:
        notes.append(storage_note(name, f"scaling to a small part of its {video.info.bits}-bit range"))
    return tuple(notes)


def refuse_comparison_video(out: Footage, ref: Footage) -> None:
    """Raise `MismatchError` if the output shows the scene several times, side by side or stacked."""
    for bars, ref_bars in dict.fromkeys([(Bars(), Bars()), (out.scene.bars, ref.scene.bars)]):
        widening = _log_widening(bars.inner_size(out.info.size), ref_bars.inner_size(ref.info.size))
        count, is_side_by_side = round(np.exp(abs(widening))), widening > 0
        if count < 2:
            continue
        repeats = [_has_equal_panels(bars.remove(frame.gray), count, is_side_by_side) for frame in _probe_frames(out)]
        if sum(repeats) > len(repeats) / 2:
            raise _comparison_error(out, count, is_side_by_side)
    for is_side_by_side in (True, False):
        if _has_squeezed_panels(out, ref, is_side_by_side):
            raise _comparison_error(out, 2, is_side_by_side)


def _comparison_error(out: Footage, count: int, is_side_by_side: bool) -> MismatchError:
    crop = f"iw/{count}:ih:iw-ow:0" if is_side_by_side else f"iw:ih/{count}:0:ih-oh"
    return MismatchError(
        f"{out.info.path} is a comparison video: it shows the scene {count} times. Crop it to the stabilised view; "
        f"for the last one, use FFmpeg with -vf crop={crop}"
    )


def _has_squeezed_panels(out: Footage, ref: Footage, is_side_by_side: bool) -> bool:
    """Return whether each half of an output frame is the input's view, squeezed, although the input does not repeat."""
    for frame, source in ref.frames_at(_probe_frames(out)[:1], Timing(by_index=True)):
        halves = np.array_split(frame.gray, min(2, *frame.gray.shape), axis=int(is_side_by_side))
        if max(_correlation(half, source.gray) for half in halves) <= _correlation(frame.gray, source.gray):
            return False  # an ordinary output needs no SIFT
        of_source, shape = _features(source.gray), source.gray.shape
        for half in halves:
            found = match(of_source, _features(cv2.resize(half, shape[::-1])))
            if found is None or abs(_log_stretch(found.H_second_first, shape)) > PANEL_STRETCH_MAX:
                return False
        output_repeats, input_repeats = (_has_equal_panels(one.gray, 2, is_side_by_side) for one in (frame, source))
        return output_repeats and not input_repeats
    return False


def _correlation(first: Gray, second: Gray) -> float:
    """Return the normalised correlation of the thumbnails of two images."""
    thumbnails = (cv2.resize(gray, THUMBNAIL_SIZE, interpolation=cv2.INTER_AREA) for gray in (first, second))
    return float(cv2.matchTemplate(*thumbnails, cv2.TM_CCOEFF_NORMED).item())


def _has_equal_panels(gray: Gray, count: int, is_side_by_side: bool) -> bool:
    first, *_, last = np.array_split(gray if is_side_by_side else gray.T, min(count, *gray.shape), axis=1)
    found = match(_features(first), _features(last))
    if found is None:
        return False
    size = np.array(first.shape[::-1], float)
    offset = cv2.perspectiveTransform(size[None, None] / 2, found.H_second_first)[0, 0] / size - 0.5
    return bool(abs(offset).max() < PANEL_OFFSET_MAX)


def _log_widening(out: Size, ref: Size) -> float:
    """Return the log of the output's aspect ratio over the input's."""
    (out_width, out_height), (ref_width, ref_height) = out, ref
    return float(np.log(out_width * ref_height / (out_height * ref_width)))


def _is_stretched(out: Footage, ref: Footage) -> bool:
    """Return whether an output got another aspect ratio by scaling, and not by cropping or padding.

    Scaled to the input's size, a stretched output has the input's shapes, and any other one is distorted by the ratio
    of the aspect ratios. Only that ratio is ever undone, so a stabiliser's own distortion still counts.
    """
    widening = _log_widening(out.info.size, ref.info.size)
    if abs(widening) < SAME_ASPECT or not ref.scene.samples:
        return False
    remaining = list(_stretches_at_input_size(out, ref))
    return bool(remaining and abs(np.median(remaining)) < abs(widening) / 2)


def _stretches_at_input_size(out: Footage, ref: Footage) -> Iterator[float]:
    """Yield the log stretch of some output frames, each against an input frame that shows the same view."""
    probes, shape = _probe_frames(out), ref.scene.samples[0].gray.shape
    same_index = {probe.index: [source] for probe, source in ref.frames_at(probes, Timing(by_index=True))}
    described: dict[int, Features] = {}
    for probe in probes:
        features = _features(cv2.resize(probe.gray, shape[::-1], interpolation=cv2.INTER_AREA))
        for source in same_index.get(probe.index, []) + ref.scene.samples[::2]:  # the timing is not known yet
            if source.index not in described:
                described[source.index] = _features(source.gray)
            if found := match(described[source.index], features):
                yield _log_stretch(found.H_second_first, shape)
                break


def _log_stretch(H_out_in: Matrix, shape: tuple[int, ...]) -> float:
    """Return the log of the output's horizontal scale over its vertical one, at the centre of the input."""
    unit_steps = np.array(shape[::-1]) / 2 + [(0, 0), (1, 0), (0, 1)]
    projected = cv2.perspectiveTransform(unit_steps[None], H_out_in)[0]
    horizontal, vertical = np.linalg.norm(projected[1:] - projected[0], axis=0)
    return float(np.log(horizontal / vertical))


def _probe_frames(video: Footage) -> list[GrayFrame]:
    """Return about three of the sample frames."""
    stride = max(1, len(video.scene.samples) // 3)
    return video.scene.samples[stride // 2 :: stride]


def _features(gray: Gray) -> Features:
    return describe(np.ascontiguousarray(gray), np.zeros(gray.shape, bool), MATCH_LONG_SIDE_PX)
