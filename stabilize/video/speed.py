"""Map input time to output time for slow motion and speed ramps."""

from bisect import bisect_right
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property

from stabilize.settings import RenderConfig

BISECTIONS = 48  # of the time between two key frames: far below one audio sample
type Time = Fraction | float  # s; a float only where it is infinite


@dataclass(frozen=True)  # no slots: they leave no place for what is cached
class TimeMap:
    """A monotonic map between input time and output time, in s, that maps 0 to 0."""

    keys: tuple[tuple[Fraction, Fraction], ...] = ((Fraction(0), Fraction(1)),)
    """Key frames in order: the input time, and the slow-motion factor there.

    The factor is interpolated by smoothstep (3 u^2 - 2 u^3), and is constant outside the key frames."""

    @property
    def is_as_filmed(self) -> bool:
        """Whether the speed is unchanged throughout."""
        return all(slowness == 1 for _, slowness in self.keys)

    @cached_property
    def _stretches(self) -> tuple[tuple[Fraction, Fraction, Fraction, Fraction], ...]:
        """(begin, begin in the output, slowness there, its change to the next key) from each key frame on."""
        stretches, shown = [], self.keys[0][0] * self.keys[0][1]
        for (begin, slowness), (end, following) in zip(self.keys, (*self.keys[1:], self.keys[-1]), strict=True):
            stretches.append((begin, shown, slowness, following - slowness))
            shown += (end - begin) * (slowness + following) / 2
        return tuple(stretches)

    def shown(self, time: Time) -> Time:
        """Return the output time of an input time."""
        number = bisect_right(self.keys, time, key=lambda key: key[0]) - 1
        return self._shown(max(number, 0), time)

    def _shown(self, number: int, time: Time) -> Time:
        begin, shown, slowness, change = self._stretches[number]
        even = shown + (time - begin) * slowness
        if not change or time <= begin:
            return even
        length = self.keys[number + 1][0] - begin
        share = (time - begin) / length
        return even + length * change * (share**3 - share**4 / 2)

    def filmed(self, time: Time) -> Time:
        """Return the input time of an output time."""
        number = max(bisect_right(self._stretches, time, key=lambda stretch: stretch[1]) - 1, 0)
        begin, shown, slowness, change = self._stretches[number]
        if not change or time <= shown:
            return begin + (time - shown) / slowness
        low, high = float(begin), float(self.keys[number + 1][0])
        for _ in range(BISECTIONS):
            middle = (low + high) / 2
            low, high = (middle, high) if self._shown(number, middle) <= time else (low, middle)
        return Fraction(low)


NORMAL_SPEED = TimeMap()


def build_time_map(config: RenderConfig, start_s: Fraction) -> TimeMap:
    """Return the time map of the settings, whose key frames count from the input time `start_s`."""
    keys = config.speed if isinstance(config.speed, tuple) else ((0.0, config.speed),)
    slow = _simple(config.slow) / (config.hyperlapse or 1)
    return TimeMap(tuple((start_s + _simple(at_s), slow / _simple(speed)) for at_s, speed in keys))


def _simple(number: float) -> Fraction:
    return Fraction(number).limit_denominator(1000)
