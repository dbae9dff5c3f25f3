"""One pass over the frames that measures everything `robust` scores; it keeps about 2 kB per frame.

Tracking and comparing run in parallel across frames. Only the alignment between them is sequential, because each
frame's is predicted from the last one's.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, islice

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.parallel import Work, with_previous
from stabilize.metrics.robust.align import Aligner, Alignment, search
from stabilize.metrics.robust.cells import Corners, detect_corners
from stabilize.metrics.robust.finish import Finish, Sample, estimate_finish
from stabilize.metrics.robust.lens import Positions
from stabilize.metrics.robust.motion import Mask, PairMotion, fit
from stabilize.metrics.robust.overlap import UNKNOWN_STEPS, Comparison, Overlap, compare_frames, steps_in_output
from stabilize.metrics.robust.rest import KeyFrames, KeyStep, track_key_step
from stabilize.metrics.robust.tracking import Step, Track, measure_step
from stabilize.metrics.video import FramePairs, GrayFrame, Size, VideoInfo

FINISH_FRAMES = 48  # that are held at the start of a shot, until its finish has been estimated from them
FAILED_FRAMES_MAX = 8  # in a row that cannot be aligned, after which the finish is doubted
type Overlays = tuple[Mask | None, Mask | None]  # of the output and of the input


@dataclass(frozen=True)
class Measured:
    """Result of one pass: tracks of output and input, and their overlap; the latter two are empty without input."""

    out: Track
    ref: Track
    overlap: Overlap


@dataclass(frozen=True)
class _Pair:
    """An output frame and its input frame, with what the stages have found so far."""

    out: GrayFrame
    ref: GrayFrame | None
    ref_is_new: bool = False
    """False if the input frame is missing, or was paired before."""
    out_key: GrayFrame | None = None
    """The previous key frame, if the output frame is one."""
    ref_key: GrayFrame | None = None
    out_key_step: KeyStep | None = None
    ref_key_step: KeyStep | None = None
    ref_step: Step | None = None
    corners: Corners | None = None
    """Corners of the output frame."""
    out_step: Step | None = None
    finish: Finish = field(default_factory=Finish)
    alignment: Alignment | None = None
    ref_motion: PairMotion | None = None
    """The input's motion in the coordinates of the alignment."""


def measure(
    pairs: FramePairs,
    out: VideoInfo,
    ref: VideoInfo | None,
    overlays: Overlays = (None, None),
    work: Work | None = None,
    *,
    untracked: Overlays = (None, None),
    main_only: bool = False,
) -> Measured:
    """Measure all frames in one streaming pass. `pairs` are at analysis size; `out` and `ref` have the native sizes.

    A mask in `untracked` replaces that in `overlays` for tracking motion, but not for aligning the two videos.
    `main_only` leaves out key frames, wobble, ITF, sharpness and its pulse.
    """
    work = work or Work()
    result = Measured(Track(), Track(cache=work.of_input), Overlap())
    of_input = overlays[1] if untracked[1] is None else untracked[1]
    aligner, pairs = _start_alignment(pairs)
    track_input = partial(_detect_and_track_input, (overlays[0], of_input), work, main_only)
    track_output = partial(_track_output, overlays[0], untracked[0], main_only)
    detected = work.map(track_input, _with_last_input(pairs))
    tracked = _recorded(work.map(track_output, with_previous(detected)), result)
    if ref is None:
        deque(tracked, maxlen=0)
        return replace(result, out=result.out.fitted())
    is_known = False  # whether the previous frame's alignment gave a valid crop
    failed: deque[bool] = deque(maxlen=FAILED_FRAMES_MAX)
    aligned = with_previous(_aligned(_with_finish(tracked, failed), aligner, result.overlap, failed))
    for found, steps in work.map(partial(_overlap, (ref.size, out.size), main_only), aligned):
        result.overlap.add(found, steps if is_known else UNKNOWN_STEPS)
        is_known = bool(np.isfinite(found.visible))
    return Measured(result.out.fitted(), result.ref.fitted(), result.overlap)


def _start_alignment(pairs: FramePairs) -> tuple[Aligner, FramePairs]:
    """Return an aligner that has searched the first pair, and all pairs.

    That search sets the peak memory, so it runs before the tracking threads add their buffers.
    """
    remaining = iter(pairs)
    first = list(islice(remaining, 1))
    B_out_in = next((search(out.gray, ref.gray) for out, ref in first if ref is not None), None)
    return Aligner(B_out_in), chain(first, remaining)


def _with_last_input(pairs: FramePairs) -> Iterator[tuple[_Pair, GrayFrame | None]]:
    """Yield each pair with the last input frame before it."""
    last, out_keys, ref_keys = None, KeyFrames(), KeyFrames()
    for out, ref in pairs:
        is_new = ref is not None and (last is None or ref.index != last.index)
        yield _Pair(out, ref, is_new, out_keys.advance(out), ref_keys.advance(ref) if ref and is_new else None), last
        last = ref or last


def _detect_and_track_input(
    overlays: Overlays, work: Work, main_only: bool, item: tuple[_Pair, GrayFrame | None]
) -> _Pair:
    (pair, last), step = item, None
    if pair.ref_is_new and pair.ref and last:
        prev, gray = last.gray, pair.ref.gray
        key = "step", last.index, pair.ref.index, main_only
        step = work.of_input.cached(key, lambda: measure_step(prev, gray, detect_corners(prev, overlays[1]), main_only))
    if pair.ref and pair.ref_key and not main_only:
        pair = replace(pair, ref_key_step=track_key_step(pair.ref_key, pair.ref, overlays[1]))
    return replace(pair, ref_step=step, corners=detect_corners(pair.out.gray, overlays[0]))


def _track_output(
    overlay: Mask | None, untracked: Mask | None, main_only: bool, item: tuple[_Pair | None, _Pair]
) -> _Pair:
    prev, pair = item
    if prev is None:
        return pair
    if pair.out_key and not main_only:
        excluded = overlay if untracked is None else untracked
        pair = replace(pair, out_key_step=track_key_step(pair.out_key, pair.out, excluded))
    corners = prev.corners if prev.corners and untracked is None else detect_corners(prev.out.gray, untracked)
    return replace(pair, out_step=measure_step(prev.out.gray, pair.out.gray, corners, main_only))


def _recorded(pairs: Iterable[_Pair], result: Measured) -> Iterator[_Pair]:
    for pair in pairs:
        result.out.add(pair.out.t_s, pair.out_step, pair.out_key_step)
        if pair.ref and pair.ref_is_new:
            result.ref.add(pair.ref.t_s, pair.ref_step, pair.ref_key_step)
        yield pair


def _with_finish(pairs: Iterable[_Pair], failed: deque[bool]) -> Iterator[_Pair]:
    """Estimate the finish from the first frames of each shot. Where they do not show it, the next ones are tried.

    `failed` says which of the latest frames could not be aligned. If none could, a lens or a grade is estimated again.
    """
    finish, is_known = Finish(is_assumed=True), False
    held: list[_Pair] = []
    for pair in chain(pairs, [None]):
        ends_shot = pair is None or (pair.ref_step is not None and pair.ref_step.is_cut)
        if held and (ends_shot or len(held) == FINISH_FRAMES):
            samples = [
                Sample(one.out.gray, one.corners.reliable, one.ref.gray) for one in held if one.ref and one.corners
            ]
            found = estimate_finish(samples)
            finish, is_known = found or finish, found is not None and not found.is_fading
            yield from (replace(one, finish=finish) for one in held)
            held = []
        is_outdated = sum(failed) == FAILED_FRAMES_MAX and not finish.is_plain
        is_known = is_known and not (ends_shot or is_outdated)
        if pair is not None and is_known:
            yield replace(pair, finish=finish)
        elif pair is not None:
            held.append(pair)


def _aligned(pairs: Iterable[_Pair], aligner: Aligner, overlap: Overlap, failed: deque[bool]) -> Iterator[_Pair]:
    """Grade each input frame like its output, and align it. Whether that has failed is appended to `failed`."""
    for pair in pairs:
        overlap.finishes[pair.finish] += 1
        if pair.ref is None:
            overlap.unmatched += 1
            yield pair
            continue
        if pair.finish.lens is not aligner.lens:
            aligner = Aligner(lens=pair.finish.lens)
        aligner.is_graded = pair.finish.may_change_brightness
        assert pair.corners is not None
        ref, motions = replace(pair.ref, gray=pair.finish.graded(pair.ref.gray)), _straight_motions(pair)
        alignment = aligner.step(pair.out.gray, ref.gray, pair.corners.reliable, motions)
        failed.append(alignment is None)
        yield replace(pair, ref=ref, alignment=alignment, ref_motion=motions[1])


def _straight_motions(pair: _Pair) -> tuple[PairMotion | None, PairMotion | None]:
    """Return the motions of the output and of the input into a pair, as they are without its lens."""
    of_output, of_input = (step.motion if step else None for step in (pair.out_step, pair.ref_step))
    if (lens := pair.finish.lens) is None:
        return of_output, of_input

    def refit(motion: PairMotion | None, straighten: Callable[[Positions], Positions]) -> PairMotion | None:
        if motion is None:
            return None
        return fit(*(straighten(points.astype(float)).astype(np.float32) for points in (motion.prev, motion.following)))

    return refit(of_output, lens.of_output.apply), refit(of_input, lens.of_input.invert)


def _overlap(
    native: tuple[Size, Size], main_only: bool, item: tuple[_Pair | None, _Pair]
) -> tuple[Comparison, NDArray[np.float64]]:
    prev, pair = item
    if pair.ref is None or pair.alignment is None:
        return Comparison(), UNKNOWN_STEPS
    out, steps = pair.out.gray, UNKNOWN_STEPS
    if prev and prev.alignment and pair.ref_motion and prev.finish.lens is pair.finish.lens:
        steps = steps_in_output(prev.alignment.B_out_in, pair.alignment, pair.ref_motion, (out.shape[1], out.shape[0]))
    return compare_frames(out, pair.ref.gray, pair.alignment, pair.finish, native, main_only=main_only), steps
