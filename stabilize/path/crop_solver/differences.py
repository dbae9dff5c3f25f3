"""Differences of a path of similarities, as linear operators on the crop poses.

Poses are pairs of complex numbers (`fields.similarity`). With the camera's pose C_t and the crop's pose B_t the
output's path is P_t = C_t B_t, and with F_t the map from frame t + 1 back to frame t, P_{t+1} - P_t = C_t (F_t B_{t+1}
- B_t): linear in B, exact, and free of the drift of C (Grundmann et al. 2011, eq. 5, with the higher orders carried
through F as well instead of dropped).
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float
from stabilize.geometry.similarity import Complex, inverse, to_complex


@dataclass(frozen=True, slots=True)
class Tap:
    """One of the poses in a difference."""

    frames_ahead: int
    path: int = 0
    """Index among the paths that are solved jointly; 0 is the crop's."""


@dataclass(frozen=True, slots=True)
class Difference:
    """A difference of the poses of n frames on k paths, complex, for z and w alike.

    r_t = sum_j factor[j, t] B_{t + taps[j].frames_ahead} + offset_t, on the path of each tap, for m frames t.
    """

    factor: Complex
    """(taps, m)."""
    offset: Complex
    """(m, 2)."""
    taps: tuple[Tap, ...]
    """In the order of the frames, and of the paths within a frame."""

    def __call__(self, poses: Complex) -> Complex:
        """Apply the linear part to poses (n, k, 2), and return (m, 2)."""
        out = np.zeros_like(self.offset)
        for factor, tap in zip(self.factor, self.taps, strict=True):
            out += factor[:, None] * poses[tap.frames_ahead :, tap.path][: len(factor)]
        return out

    def adjoint(self, rows: Complex, shape: tuple[int, int]) -> Complex:
        """Apply the transposed linear part to rows (m, 2), and return (n, k, 2); `shape` is (n, k)."""
        out = np.zeros((*shape, 2), complex)
        for factor, tap in zip(self.factor, self.taps, strict=True):
            out[tap.frames_ahead :, tap.path][: len(factor)] += factor.conj()[:, None] * rows
        return out

    def times(self, factor: Complex) -> Difference:
        """Return the difference with each row rotated and scaled by a factor (m,)."""
        return replace(self, factor=self.factor * factor, offset=self.offset * factor[:, None])

    def on_path(self, path: int) -> Difference:
        """Return the same difference of another path."""
        return replace(self, taps=tuple(Tap(tap.frames_ahead, path) for tap in self.taps))


def between_paths(frames: int) -> Difference:
    """Return the distance of path 0 from path 1 in each frame."""
    ones = np.ones(frames, complex)
    return Difference(np.stack([ones, -ones]), np.zeros((frames, 2), complex), (Tap(0, 0), Tap(0, 1)))


def distance_from(pose: Float) -> Difference:
    """Return the crop's distance from some poses (m, 4), in the first m frames."""
    return Difference(np.ones((1, len(pose)), complex), -to_complex(pose), (Tap(0),))


def _complex(quotient: ArrayLike) -> Complex:
    """Cast a complex array that was divided by a real one, which NumPy's stubs take for real."""
    return np.asarray(quotient, np.complex128)


def differences(steps: Complex, interval: Float, orders: int = 3) -> list[Difference]:
    """Return the differences of orders 1 to `orders`, for the steps (n-1, 2) from each frame to the next.

    `interval` (n-1,) is the time between frames in units of the median interval, so that frames at uneven times do not
    look like shake.
    """
    back = inverse(steps)
    ones = np.ones(len(back), complex)
    factor = _complex(np.stack([-ones, back[:, 0]]) / interval)
    offset = _complex(np.stack([np.zeros_like(ones), back[:, 1]], axis=1) / interval[:, None])
    result = [Difference(factor, offset, (Tap(0), Tap(1)))]
    span = interval
    for _ in range(orders - 1):
        if factor.shape[1] < 2:
            break
        span = (span[1:] + span[:-1]) / 2
        carry = back[: factor.shape[1] - 1, 0]
        grown = np.zeros((len(factor) + 1, factor.shape[1] - 1), complex)
        grown[1:] += carry * factor[:, 1:]
        grown[:-1] -= factor[:, :-1]
        offset = _complex((carry[:, None] * offset[1:] - offset[:-1]) / span[:, None])
        factor = _complex(grown / span)
        result.append(Difference(factor, offset, tuple(map(Tap, range(len(factor))))))
    return result
