"""Retime audio to follow a speed change, with its pitch either kept or scaled by the speed.

The pitch is kept by overlap-add. Each block starts within SEARCH_S of its nominal input time, where it best continues
the previous block (WSOLA, Verhelst and Roelands 1993). FFmpeg's atempo filter has no speed ramps, and drifts from the
video when it is reconfigured during a stream.
"""

from collections.abc import Iterator
from fractions import Fraction
from math import ceil

import numpy as np

from stabilize.core import Float, Float32
from stabilize.settings import Pitch
from stabilize.video.speed import TimeMap

BLOCK_S = 0.02  # in which one piece passes into the next: some periods of a voice
SEARCH_S = 0.0065  # half a period of the lowest voice, either way
IN_STEP = 0.05  # of likeness, that a piece may lose for beginning at the moment that is shown
SINC_ZEROS = 16  # of the kernel that reads between samples, either way
SILENCE = 1e-6


class AudioRetimer:
    """Retimes audio (channels, n) by a time map. The first sample is at the input time `start_s`."""

    def __init__(self, pace: TimeMap, start_s: Fraction, rate_hz: int, pitch: Pitch) -> None:
        self._pace, self._start_s, self._rate_hz = pace, start_s, rate_hz
        self._block, self._search = (max(1, round(rate_hz * s)) for s in (BLOCK_S, SEARCH_S))
        self._made = self._as_from_tape if pitch == "follow" else self._joined
        self._fade_in = np.sin(np.linspace(0, np.pi / 2, self._block, endpoint=False)) ** 2
        self._continued = 0  # the sample that follows the last piece
        self._blocks = self._taken = 0
        self._held: Float | None = None
        self._first = 0  # number of the first sample that is held

    def add(self, samples: Float32) -> Iterator[Float32]:
        """Take more input samples, and yield the output samples that are complete."""
        if self._held is None:
            self._first = -self._reach(1.0)
            self._held = np.zeros((len(samples), -self._first))
        self._taken += samples.shape[1]
        self._held = np.hstack([self._held, samples])
        begin, end = self._place(self._blocks), self._place(self._blocks + 1)
        while end + self._reach(end - begin) <= self._first + np.size(self._held, 1):
            yield self._made(begin, end).astype(np.float32)
            self._blocks += 1
            begin, end = end, self._place(self._blocks + 1)
        spent = min(int(begin) - self._reach(end - begin), self._continued) - self._first
        if spent > 0:
            self._held, self._first = self._held[:, spent:], self._first + spent

    def finish(self) -> Iterator[Float32]:
        """Yield the remaining output samples."""
        if self._held is None:
            return
        ends_s = self._start_s, self._start_s + Fraction(self._taken, self._rate_hz)
        begin_s, end_s = map(self._pace.shown, ends_s)
        left = round((end_s - begin_s) * self._rate_hz) - self._blocks * self._block
        silence = np.zeros((len(self._held), self._block), np.float32)
        while left > 0:
            for block in self.add(silence):
                if left > 0:
                    yield block[:, :left]
                left -= self._block

    def _place(self, block: int) -> float:
        """The sample of the file at the beginning of a block."""
        shown_s = self._pace.shown(self._start_s) + Fraction(block * self._block, self._rate_hz)
        return float((self._pace.filmed(shown_s) - self._start_s) * self._rate_hz)

    def _reach(self, samples: float) -> int:
        """How far beside a block that takes so many samples others are read."""
        step = max(samples / self._block, 1.0)
        return max(2 * self._block + self._search, ceil(SINC_ZEROS * step)) + 1

    def _read(self, start: int, count: int) -> Float:
        assert self._held is not None
        return self._held[:, start - self._first : start - self._first + count]

    def _joined(self, begin: float, end: float) -> Float:
        """A block at the pitch of the file: the piece before fades out while another one fades in."""
        old, earliest = self._read(self._continued, self._block), round(end) - self._block - self._search
        near = self._read(earliest, self._block + 2 * self._search)
        chosen = _best_start(near.mean(axis=0), old.mean(axis=0))
        self._continued = earliest + chosen + self._block
        return np.asarray(old + (near[:, chosen : chosen + self._block] - old) * self._fade_in)

    def _as_from_tape(self, begin: float, end: float) -> Float:
        """A block whose samples are read where they lie, with less treble where they lie far apart (Smith 1984)."""
        assert self._held is not None
        step = (end - begin) / self._block
        places, treble = begin + step * np.arange(self._block) - self._first, 1 / max(step, 1.0)
        zeros = ceil(SINC_ZEROS / treble)
        around = np.floor(places).astype(np.intp)[:, None] + np.arange(1 - zeros, zeros + 1)
        away = (places[:, None] - around) * treble
        kernel = treble * np.sinc(away) * np.cos(np.pi / 2 * (away / SINC_ZEROS).clip(-1, 1)) ** 2
        return np.stack([(channel[around] * kernel).sum(axis=1) for channel in self._held])


def _best_start(near: Float, old: Float) -> int:
    """Where a part of the sound `near` (n,) is most like another one (m,), those in the middle being preferred."""
    starts, size = len(near) - len(old) + 1, 1 << (len(near) - 1).bit_length()
    products = np.fft.irfft(np.fft.rfft(near, size) * np.fft.rfft(old, size).conj(), size)[:starts]
    energy = np.concatenate([[0.0], np.cumsum(near**2)])
    likeness = products / np.sqrt(((energy[len(old) :] - energy[:starts]) * (old @ old)).clip(0) + SILENCE)
    return int(np.argmax(likeness - IN_STEP * np.linspace(-1, 1, starts) ** 2))
