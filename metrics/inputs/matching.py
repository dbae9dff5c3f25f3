"""Check that an output shows its input's footage, and find the time in the input of each output frame.

The pairing by index is tested first. If it fails, a few sample frames of the shorter video are looked for in the other
one. A frame is more similar to its own source frame than to any other, even in a static scene, because both share their
noise, blur and moving objects.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from stabilize.metrics.errors import MismatchError
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.index_check import pairs_by_index
from stabilize.metrics.inputs.scene import SAMPLED_S, Bars
from stabilize.metrics.inputs.similarity import count_distinctive, look_alike
from stabilize.metrics.inputs.takes import Moment, are_unrelated, changes, is_degraded
from stabilize.metrics.model import Series, Timing
from stabilize.metrics.papers.sift import Features
from stabilize.metrics.parallel import Work
from stabilize.metrics.robust.cells import detect_corners
from stabilize.metrics.robust.finish import Sample, estimate_finish
from stabilize.metrics.sphere.footage import SphereFootage
from stabilize.metrics.sphere.projection import check_seam
from stabilize.metrics.video import DEFAULT_FPS, GrayFrame, VideoInfo, frame_times, pairing_tolerance_s

QUICK, THOROUGH = (4, 224), (8, 448)  # number of probe frames, and the long side in px at which they are compared
FEATURES_MIN = 30  # with fewer, a frame that finds no match proves nothing
COARSE_STEP_S = 0.25  # between the frames of a long search range that are tried first
TIMING_GAIN_MIN = 1.1  # by which an offset or a speed must increase the similarity
OTHER_MOMENT_S = 0.4  # closer frames may be the same moment, if a tool has resampled the timestamps
OWN_MOMENT_MIN = 0.85  # similarity to the paired frames, over that to the best frames of other moments
SPHERE_OWN_MOMENT_MIN = 0.5  # the same for spheres, whose similarity also depends on their orientations
SAME_TIME_S = 1e-6  # by which the timestamps of one clock may differ
LOST_FRAMES_MAX = 2  # that tools lose at the end, because they work on pairs or triples of frames
SAME_RATE = 0.015  # relative difference of two frame intervals, one of which may be rounded to milliseconds
DELAY_MAX_S = 2.0  # of a filter that looks ahead, or that skips its first frames
DELAY_FRACTION_MAX = 1 / 3  # of the duration, so that most probes have a partner
DELAY_ERROR_S = 0.1  # of the first estimate
DELAY_PROBE_FRAMES = (-5, -1, 1, 5)  # where a better match reveals a delay
OTHER_SCENE = "the videos show different footage"
OTHER_TAKE = "the videos show the same scene, but not the same moments (another take or part, or a speed ramp)"
NEARBY_S = (-1.2, -0.8, -0.4, -0.2, 0.2, 0.4, 0.8, 1.2)  # where better matches reveal a varying speed


def find_timing(out: Footage, ref: Footage, work: Work | None = None) -> Timing:
    """Return how the output's time maps to the input's. Raises `MismatchError` if they show different footage."""
    work = work or Work()
    # Both videos are decoded at the same time.
    if out.info.path == ref.info.path or not all(list(work.map(lambda video: video.scene.samples, (out, ref)))):
        return Timing()
    is_sphere = isinstance(out, SphereFootage)
    if is_sphere:
        check_seam(out)
        check_seam(ref)
    pairings = _index_pairings(out.info, ref.info)
    for pairing in () if is_sphere else pairings:
        if pairs_by_index(out, ref, pairing.frames, pairing.shift, is_expected=pairing.is_expected):
            return pairing.timing
    expected = (pairing.timing for pairing in pairings if pairing.is_expected and pairing.timing.by_index)
    return _search_timing(out, ref, next(expected, None), work)


@dataclass(frozen=True)
class _IndexPairing:
    """The hypothesis that output frame i was made from input frame i + `shift`."""

    timing: Timing
    frames: int
    """Number of pairs."""
    shift: int = 0
    is_expected: bool = False
    """Whether the frame counts alone suggest it."""


def _index_pairings(out: VideoInfo, ref: VideoInfo) -> list[_IndexPairing]:
    """Return the ways in which the frames may correspond one to one, starting with the most likely one."""
    out_s, ref_s = frame_times(out), frame_times(ref)
    common, lost = min(len(out_s), len(ref_s)), len(ref_s) - len(out_s)
    if not (out_s[:common].any() and ref_s[:common].any()):
        return []
    clock_errors_s = np.abs(out_s[:common] - ref_s[:common])
    # If the counts differ, frames may have been dropped anywhere. Timestamps show where, so only evidence from the
    # sampled part of the video overrules them.
    sampled_error_s = clock_errors_s[out_s[:common] <= SAMPLED_S].max()
    if clock_errors_s.max() < SAME_TIME_S or (lost and sampled_error_s < pairing_tolerance_s(ref)):
        return [_IndexPairing(Timing(), common, is_expected=not lost)]
    timing = Timing(speed=float(ref_s[common - 1] / out_s[common - 1]), by_index=True)
    if not lost:
        return [_IndexPairing(timing, common, is_expected=True)]
    interval_ratio = np.median(np.diff(out_s)) / max(np.median(np.diff(ref_s)), SAME_TIME_S)
    is_same_duration = abs(out_s[-1] - ref_s[-1]) < 2 * pairing_tolerance_s(ref)
    if is_same_duration or abs(interval_ratio - 1) < SAME_RATE:  # frames were dropped or repeated, not relabelled
        return []
    # A method that needs a window of frames loses them at the start, or at both ends.
    shifts = sorted({lost // 2, lost} - {0}) if 0 < lost <= DELAY_MAX_S * ref.fps else []
    shifted = (_IndexPairing(replace(timing, offset_s=shift / ref.fps), common, shift) for shift in shifts)
    return [_IndexPairing(timing, common, is_expected=abs(lost) <= LOST_FRAMES_MAX), *shifted]


def _search_timing(out: Footage, ref: Footage, by_index: Timing | None, work: Work) -> Timing:
    """Search for a delay, a trim or a change of speed. `by_index` competes with them. Raises `MismatchError`."""
    is_sphere = isinstance(out, SphereFootage)
    is_longer = out.info.duration_s > ref.info.duration_s > 0
    short, long = (ref, out) if is_longer else (out, ref)
    by_index = by_index.inverse() if by_index and is_longer else by_index
    quick = _search(short, long, *QUICK, work)
    best = quick.best_timing(short.info, by_index)
    if not is_sphere and not _is_longer(long.info, short.info) and quick.may_be_delayed(best):
        limit_s = min(DELAY_MAX_S, DELAY_FRACTION_MAX * short.info.duration_s)
        best = _search(short, long, *THOROUGH, work).delayed(quick.best_offset(-limit_s, limit_s, 0.0)) or best
    if best.similarity <= best.elsewhere:
        best = _search(short, long, *THOROUGH, work).best_timing(short.info, by_index)
    reason = _sphere_mismatch(best) if is_sphere else _flat_mismatch(short, long, best, work)
    if reason and (is_sphere or not _differ_by_a_lens(best.moments)):
        raise MismatchError(
            f"{out.info.path} does not match {ref.info.path}: {reason}. "
            "Use the video that it was made from as the reference, or measure it without a reference"
        )
    return best.timing.inverse() if is_longer else best.timing


def _is_longer(long: VideoInfo, short: VideoInfo) -> bool:
    return short.duration_s > 0 and long.duration_s - short.duration_s >= pairing_tolerance_s(long)


def _flat_mismatch(short: Footage, long: Footage, best: _Trial, work: Work) -> str:
    """Return why two flat videos do not match at their best timing; empty if they do."""
    if _is_worse(best.similarity, best.elsewhere) and best.is_conclusive() and not is_degraded(changes(best.moments)):
        return OTHER_TAKE if best.elsewhere else OTHER_SCENE
    if _is_other_take(short, long, best, work):
        return OTHER_TAKE
    is_retimed = long.info.duration_s - short.info.duration_s > OTHER_MOMENT_S and not best.timing.by_index
    return OTHER_TAKE if is_retimed and _closer_look(short, long, work).drifts(best.timing) else ""


def _differ_by_a_lens(moments: Sequence[Moment]) -> bool:
    """The tests for another take align frames by homographies, so they prove nothing under a lens correction."""
    samples = [Sample(one.grays[0], detect_corners(one.grays[0]).reliable, one.grays[1]) for one in moments]
    finish = estimate_finish(samples)
    return finish is not None and finish.lens is not None


def _sphere_mismatch(best: _Trial) -> str:
    """Return why two spheres do not match at their best timing; empty if they do."""
    if best.similarity > SPHERE_OWN_MOMENT_MIN * best.elsewhere or not best.is_conclusive():
        return ""
    return OTHER_TAKE if best.elsewhere else f"{OTHER_SCENE}, or only one of them is a whole sphere"


def _search(short: Footage, long: Footage, count: int, long_side: int, work: Work) -> _Search:
    scene = short.scene
    probes = [scene.samples[i] for i in np.unique(np.linspace(0, len(scene.samples) - 1, count).round().astype(int))]
    features = dict(work.map(lambda frame: (frame.index, scene.features(frame, long_side)), probes))
    return _Search(long, probes, features, long_side, scene.bars, work)


def _closer_look(short: Footage, long: Footage, work: Work) -> _Search:
    return _search(short, long, THOROUGH[0], QUICK[1], work)


def _is_other_take(short: Footage, long: Footage, best: _Trial, work: Work) -> bool:
    """One rough comparison clears most outputs, so the others are made only if it does not."""
    first = next(changes(best.moments, is_rough=True), None)
    if first is None or not first.is_suspect:
        return False
    return are_unrelated(changes(_closer_look(short, long, work).moments(best.timing)[1]))


def _is_conclusive(first: Features, second: Features) -> bool:
    """Return whether a failed match proves that two frames differ. Two views of a repetitive pattern fail too."""
    if min(len(first.points), len(second.points)) < FEATURES_MIN:
        return False
    return any(count_distinctive(frame) >= FEATURES_MIN for frame in (first, second)) or not look_alike(first, second)


def _is_worse(similarity: float, other: float) -> bool:
    """A similarity is a count of matches, so it is uncertain by its square root."""
    return similarity + math.sqrt(similarity) <= OWN_MOMENT_MIN * other


@dataclass(frozen=True)
class _Trial:
    timing: Timing
    similarity: float
    """Total similarity of the probes to the frames that this timing pairs them with."""
    elsewhere: float
    """Total similarity of the probes to their best frames at other moments."""
    probe_count: int
    """Number of probes, including those without a paired frame."""
    moments: list[Moment]
    """The paired frames."""

    def is_conclusive(self) -> bool:
        """Return whether a failed match proves something for most probes. This compares all pairs of features."""
        return sum(_is_conclusive(*moment.features) for moment in self.moments) > self.probe_count / 2


@dataclass(frozen=True)
class _Search:
    """The probe frames of the shorter video, and the longer video in which they are looked for."""

    video: Footage
    probes: list[GrayFrame]
    features: dict[int, Features]
    """Of the probes, by frame index."""
    long_side: int
    probe_bars: Bars
    work: Work

    def best_timing(self, short: VideoInfo, by_index: Timing | None = None) -> _Trial:
        """Try equal indices and equal timestamps. Then, if the lengths differ, try a trim and a change of speed."""
        plain = self._trial(Timing())
        if by_index and (indexed := self._trial(by_index)).similarity >= indexed.elsewhere:
            plain = indexed if TIMING_GAIN_MIN * indexed.similarity >= plain.similarity else plain
        if plain.timing.by_index or not _is_longer(self.video.info, short):
            return plain
        slack_s = self.video.info.duration_s - short.duration_s
        timings = Timing(self._offset(slack_s)), Timing(speed=self.video.info.duration_s / short.duration_s)
        best = max((self._trial(timing) for timing in timings if timing != Timing()), key=lambda one: one.similarity)
        return best if best.similarity > TIMING_GAIN_MIN * plain.similarity else plain

    def may_be_delayed(self, plain: _Trial) -> bool:
        """Return whether the probes match other frames better than those with their own timestamps."""
        # A delay may repeat the first frame or lose the last, so the probes between them are the most reliable.
        inner = replace(self, probes=self.probes[1:-1])
        steps_s = [frames / (self.video.info.fps or DEFAULT_FPS) for frames in DELAY_PROBE_FRAMES]
        own, nearby = (sum(inner._best_similarities(Timing(), steps).values()) for steps in ((0.0,), steps_s))
        return nearby > own or plain.elsewhere > plain.similarity

    def delayed(self, rough_offset_s: float) -> _Trial | None:
        """Return the trial of the exact delay near an offset, if it is clearly better than none for every probe.

        A sum would not do: in a static scene, some probes resemble another frame more than their own by chance.
        """
        timing = Timing(self.best_offset(rough_offset_s - DELAY_ERROR_S, rough_offset_s + DELAY_ERROR_S, 0.0))
        own, moved = (self._best_similarities(one, (0.0,)) for one in (Timing(), timing))
        gains = [moved[index] / max(own[index], 1) for index in own.keys() & moved.keys() if index]
        is_better = len(gains) >= QUICK[0] and min(gains) > 1 and np.median(gains) > TIMING_GAIN_MIN
        return self._trial(timing) if is_better else None

    def drifts(self, timing: Timing) -> bool:
        """Return whether several probes match a nearby frame better than the one that they are paired with."""
        own = self._best_similarities(timing, (0.0,))
        best = self._best_similarities(timing, NEARBY_S)
        counts = [(own[index], best[index]) for index in own if best.get(index)]
        slightly_worse = sum(mine + math.sqrt(mine) < other for mine, other in counts)
        return sum(_is_worse(*pair) for pair in counts) > 1 or slightly_worse >= THOROUGH[0] / 2

    def moments(self, timing: Timing) -> tuple[Series, list[Moment]]:
        """Return the times of the probes that this timing pairs with a frame, and those pairs."""
        pairs = self.video.frames_at(self.probes, timing)
        return np.array([probe.t_s for probe, _ in pairs]), list(self.work.map(self._moment, pairs))

    def _features(self, frame: GrayFrame) -> Features:
        return self.video.scene.features(frame, self.long_side)

    def _moment(self, pair: tuple[GrayFrame, GrayFrame]) -> Moment:
        probe, frame = pair
        grays = self.probe_bars.remove(probe.gray), self.video.scene.bars.remove(frame.gray)
        return Moment(grays, (self.features[probe.index], self._features(frame)))

    def _best_similarities(self, timing: Timing, steps_s: Sequence[float]) -> dict[int, float]:
        """Return each probe's highest similarity to the frames that lie `steps_s` from its paired frame."""
        moved = (replace(probe, t_s=probe.t_s + step_s / timing.speed) for probe in self.probes for step_s in steps_s)
        best: dict[int, float] = {}
        pairs = self.video.frames_at(sorted(moved, key=lambda probe: probe.t_s), timing)
        for ((index, _, similarity),) in self.work.map(self._compare, ((frame, [probe]) for probe, frame in pairs)):
            best[index] = max(best.get(index, 0.0), similarity)
        return best

    def _trial(self, timing: Timing) -> _Trial:
        t_s, moments = self.moments(timing)
        own, found = ([moment.features[side] for moment in moments] for side in (0, 1))
        similarity = self.video.scene.similarity
        paired = sum(map(similarity, own, found, strict=True))
        elsewhere = sum(
            max((similarity(one, found[j]) for j in np.flatnonzero(abs(t_s - t) >= OTHER_MOMENT_S)), default=0.0)
            for one, t in zip(own, t_s, strict=True)
        )
        return _Trial(timing, paired, elsewhere, len(self.probes), moments)

    def _offset(self, slack_s: float) -> float:
        margin_s = 2 * pairing_tolerance_s(self.video.info)
        low_s, high_s = 0.0, slack_s + margin_s
        if slack_s > 4 * COARSE_STEP_S:
            coarse_s = self.best_offset(low_s, high_s, COARSE_STEP_S)
            low_s, high_s = max(coarse_s - COARSE_STEP_S, 0), coarse_s + COARSE_STEP_S
        return self.best_offset(low_s, high_s, 0.0)

    def best_offset(self, low_s: float, high_s: float, step_s: float) -> float:
        """Return the offset in the range with the highest total similarity, from frames at least `step_s` apart."""
        curves: defaultdict[int, list[tuple[float, float]]] = defaultdict(list)  # (offset, similarity) of each probe
        for points in self.work.map(self._compare, self._candidates(low_s, high_s, step_s)):
            for index, offset_s, similarity in points:
                curves[index].append((offset_s, similarity))
        if not curves:
            return 0.0
        offsets_s = np.unique([offset_s for curve in curves.values() for offset_s, _ in curve])
        total = np.sum([np.interp(offsets_s, *np.transpose(curve)) for curve in curves.values()], axis=0)
        return float(offsets_s[np.argmax(total)])

    def _candidates(self, low_s: float, high_s: float, step_s: float) -> Iterator[tuple[GrayFrame, list[GrayFrame]]]:
        """Yield frames at least `step_s` apart, each with the probes that an offset in the range pairs it with."""
        last_s, reach_s = -math.inf, step_s + pairing_tolerance_s(self.video.info)
        for frame in self.video.frames():
            if frame.t_s > self.probes[-1].t_s + high_s + reach_s:
                return
            near = [probe for probe in self.probes if low_s - reach_s <= frame.t_s - probe.t_s <= high_s + reach_s]
            if near and frame.t_s - last_s >= step_s:
                last_s = frame.t_s
                yield frame, near

    def _compare(self, candidate: tuple[GrayFrame, list[GrayFrame]]) -> list[tuple[int, float, float]]:
        """Return the index, offset and similarity of each probe."""
        frame, probes = candidate
        found, similarity = self._features(frame), self.video.scene.similarity
        return [(one.index, frame.t_s - one.t_s, similarity(self.features[one.index], found)) for one in probes]
