"""Pass an iterator of frames through the stages of live video, which run side by side. No stage holds a frame back."""

from collections.abc import Iterable, Iterator

from stabilize.errors import InputError
from stabilize.runtime.parallel import prefetch
from stabilize.streaming.route import Arrival, Decision, LiveRoute
from stabilize.video.frame import Frame


def routed_frames(route: LiveRoute, frames: Iterable[Frame]) -> Iterator[Frame]:
    """Yield the stabilised frames. Frame k does not wait for any frame after k + `look_ahead`."""

    def decisions(arrivals: Iterator[Arrival]) -> Iterator[Decision]:
        try:
            for arrival in arrivals:
                yield from route.decide(arrival)
        except InputError:  # The source has broken off, but the frames in the look-ahead have arrived.
            yield from route.finish()
            raise
        yield from route.finish()

    with (
        prefetch(map(route.track, map(route.prepare, frames)), 1, wait=False) as tracked,
        prefetch(decisions(tracked), 1, wait=False) as decided,
    ):
        yield from map(route.render, decided)
