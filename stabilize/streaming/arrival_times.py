"""Give timestamps to the frames of an MJPEG stream, which has none: by their arrival, or at a stated rate.

FFmpeg counts such frames at 25 per second. The network adds jitter to the times of arrival and delivers a burst after a
stall, and both would look like shake to the solver, so the times are smoothed.
"""

import time
from collections.abc import Callable, Iterator
from fractions import Fraction
from itertools import chain
from typing import Any

MJPEG_DEMUXERS = ("mpjpeg", "mjpeg", "jpeg_pipe")
TIME_BASE = Fraction(1, 90_000)
DEFAULT_RATE = Fraction(25)  # FFmpeg's, for a sender that does not send in real time
MEASURE_S, MEASURE_FRAMES_MAX = 1.0, 300  # over which the frame rate is measured at the start
WAIT_S_MIN = 0.002  # a frame that comes sooner was already waiting in a buffer
WHOLE_RATE_TOLERANCE = 0.03
STALL_S_MIN, STALL_FRAMES_MIN = 0.3, 3  # a longer wait is a stall or a pause, and no jitter
# Per frame: the fractions of their errors by which the time and the frame interval follow the arrivals.
TIME_GAIN, INTERVAL_GAIN = 0.15, 0.05


class ArrivalTimes:
    """Stamps the packets of a stream, and changes its time base to `TIME_BASE`.

    Args:
        stream: PyAV's stream, the only one of its container.
        rate: The frames per second; None: the times of arrival count.
        clock: The time in seconds.
    """

    def __init__(self, stream: Any, rate: Fraction | None, clock: Callable[[], float] = time.monotonic) -> None:
        stream.time_base = TIME_BASE
        self.rate = rate or DEFAULT_RATE
        """In frames per second. It has been measured when the first packet is yielded."""
        self._is_stated, self._clock = rate is not None, clock

    def stamp(self, packets: Iterator[Any]) -> Iterator[Any]:
        """Yield the packets with increasing timestamps from 0. They must be read as they arrive.

        An error of `packets` is raised after all packets before it.
        """
        errors: list[Exception] = []
        packets = _until_error(packets, errors)
        first, is_real_time = ([], False) if self._is_stated else self._measure_rate(packets)
        last_arrival_s = self._clock()
        for number, packet in enumerate(first if is_real_time else chain(first, packets)):
            yield _stamped(packet, float(number / self.rate), float(1 / self.rate))
        if is_real_time:
            yield from self._follow_arrivals(packets, float((len(first) - 1) / self.rate), last_arrival_s)
        if errors:
            raise errors[0]

    def _measure_rate(self, packets: Iterator[Any]) -> tuple[list[Any], bool]:
        """Return the first packets, and whether they came in real time. The very first came while FFmpeg probed."""
        first: list[Any] = []
        arrivals_s: list[float] = []
        asked_s = self._clock()
        for packet in packets:
            first.append(packet)
            now_s = self._clock()
            if arrivals_s or now_s - asked_s > WAIT_S_MIN:
                arrivals_s.append(now_s)
            asked_s = now_s
            if arrivals_s and now_s - arrivals_s[0] >= MEASURE_S:
                rate = (len(arrivals_s) - 1) / (now_s - arrivals_s[0])
                is_whole = abs(round(rate) - rate) < WHOLE_RATE_TOLERANCE * rate
                self.rate = Fraction(round(rate)) if is_whole else Fraction(rate).limit_denominator(100)
                return first, True
            if len(first) >= MEASURE_FRAMES_MAX:
                break
        return first, False

    def _follow_arrivals(self, packets: Iterator[Any], time_s: float, arrival_s: float) -> Iterator[Any]:
        """Stamp the packets that follow one with this timestamp and time of arrival."""
        origin_s, interval_s = arrival_s - time_s, float(1 / self.rate)
        for packet in packets:
            before_s, arrival_s = arrival_s, self._clock()
            wait_s = arrival_s - before_s
            if wait_s < max(STALL_S_MIN, STALL_FRAMES_MIN * interval_s):
                interval_s += INTERVAL_GAIN * (wait_s - interval_s)
                error_s = arrival_s - origin_s - (time_s + interval_s)
                time_s += max(interval_s + TIME_GAIN * error_s, interval_s / 2, WAIT_S_MIN / 2)
                yield _stamped(packet, time_s, interval_s)
                continue
            burst = self._read_burst(packet, packets, interval_s)
            arrival_s = burst[-1][1]
            spacing_s = max(min(interval_s, (arrival_s - origin_s - time_s) / len(burst)), WAIT_S_MIN / 2)
            for number, (delayed, came_s) in enumerate(burst, start=1):
                captured_s = min(came_s, arrival_s - (len(burst) - number) * spacing_s)
                time_s = max(captured_s - origin_s, time_s + spacing_s)
                yield _stamped(delayed, time_s, interval_s)

    def _read_burst(self, first: Any, packets: Iterator[Any], interval_s: float) -> list[tuple[Any, float]]:
        """Return the packets after a stall with their times of arrival, up to the first that was not delayed."""
        burst = [(first, self._clock())]
        for packet in packets:
            burst.append((packet, self._clock()))
            if burst[-1][1] - burst[-2][1] > interval_s / 2 or len(burst) >= MEASURE_FRAMES_MAX:
                break
        return burst


def _until_error(packets: Iterator[Any], errors: list[Exception]) -> Iterator[Any]:
    try:
        yield from packets
    except Exception as error:  # noqa: BLE001 - raised again by `stamp`
        errors.append(error)


def _stamped(packet: Any, time_s: float, duration_s: float) -> Any:
    packet.time_base = TIME_BASE
    packet.pts = packet.dts = round(time_s / TIME_BASE)
    packet.duration = round(duration_s / TIME_BASE)
    return packet
