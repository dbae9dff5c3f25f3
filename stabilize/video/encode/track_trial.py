"""Decide what each track becomes, by writing its first packets through the real encoder and muxer into memory.

Whether a muxer accepts a track depends on more than its codec: on the channel layout, the sample rate, the options of
the muxer and the version of FFmpeg. Some refusals come only with the trailer, which a run writes after the whole
render. `track_plan` therefore only proposes, and the first proposal that passes this trial is used.
"""

import io
import logging
import os
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import lru_cache, partial
from typing import Any

import av

from stabilize.errors import UsageError, file_errors
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import as_notes
from stabilize.runtime.memory import memory_shortage
from stabilize.video.decode.container import read_packets
from stabilize.video.decode.open_input import OpenInput, reopen
from stabilize.video.encode.containers import CONTAINERS
from stabilize.video.encode.encoder import with_payload
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.remux import TrackCopy
from stabilize.video.encode.streams import open_output
from stabilize.video.encode.track_plan import TrackPlan, alternatives, describe_track, is_regenerated
from stabilize.video.ffmpeg_log import explained_errors, failure_reason
from stabilize.video.span import WHOLE
from stabilize.video.speed import NORMAL_SPEED
from stabilize.video.tracks import PassedTracks

logger = logging.getLogger(__name__)

TRIAL_PACKETS = 8  # of each track, at most
# How far a file is searched for them. A track without a packet there gets a trial of its header and trailer alone.
SEARCH_PACKETS_MAX = 1000
SEARCH_BYTES_MAX = 32 << 20
_ROOMY_SUFFIXES = (".mov", ".mkv")  # containers that hold nearly any audio as it is

type OpenMuxer = Callable[[io.BytesIO], AbstractContextManager[Any]]


def with_tried_tracks(
    plan: OutputPlan, source: OpenInput | None = None, open_muxer: OpenMuxer | None = None
) -> OutputPlan:
    """Return the plan with a handling of each track that the muxer has accepted.

    A live input, which cannot be read again, needs its `source`. `open_muxer` opens the output container on a file in
    memory, by default as for a file on disk.

    Raises UsageError if audio would be lost, and InputError if the input has changed since it was probed.
    """
    written = [one for one in plan.tracks if not (one.is_lost or is_regenerated(one.track, plan.container))]
    run_trial = partial(_try_tracks, plan, written, source, open_muxer)
    info = source.info if source else plan.info
    if not written:
        tried = {}
    elif open_muxer is None and info.size_bytes:
        with file_errors():
            state = os.stat(info.path)
        facts = state.st_ino, state.st_mtime_ns, info, plan.container, written, plan.is_recording, plan.has_late_audio
        tried = _remembered(_FileTrial(repr(facts), run_trial))
    else:
        tried = run_trial()
    tracks = tuple(tried.get(one.track.index, one) for one in plan.tracks)
    _check_audio(plan, tracks)
    proposed_notes = {one.note for one in plan.tracks}
    messages = [note for note in plan.warnings if note not in proposed_notes]
    messages += as_notes(one.note for one in tracks if one.note)
    return replace(plan, tracks=tracks, warnings=as_notes(messages))


@dataclass(frozen=True, slots=True)
class _FileTrial:
    key: str
    """All that its result depends on."""
    run: Callable[[], dict[int, TrackPlan]] = field(compare=False)


@lru_cache(maxsize=8)  # a run checks its output before the analysis, and plans it again to write it
def _remembered(trial: _FileTrial) -> dict[int, TrackPlan]:
    return trial.run()


def _try_tracks(
    plan: OutputPlan, written: list[TrackPlan], source: OpenInput | None, open_muxer: OpenMuxer | None
) -> dict[int, TrackPlan]:
    """Return the accepted handling of each track that is to be written, by its index."""
    info, container = plan.info, plan.container
    as_file = partial(
        open_output, info=info, container=container, recording=plan.is_recording, late_audio=plan.has_late_audio
    )
    with ExitStack() as stack:
        if source is not None and not source.info.size_bytes:
            packets: Iterable[Any] = source.first_packets
        else:
            copies_video = any(one.track.kind == "video" for one in written)
            source = stack.enter_context(reopen(source.info if source else info, without_frames=not copies_video))
            packets = read_packets(source.container)
        trial = _Trial(plan, source.container, _first_packets(packets, written), open_muxer or as_file)
        return {one.track.index: trial.first_accepted(one) for one in written}


def _first_packets(packets: Iterable[Any], tracks: list[TrackPlan]) -> dict[int, list[Any]]:
    """Collect the first packets of tracks, by index. Of those other than audio, which may be sparse, one is enough."""
    wanted = {one.track.index: TRIAL_PACKETS if one.track.kind == "audio" else 1 for one in tracks if one.is_timed}
    found: dict[int, list[Any]] = defaultdict(list)
    size = 0
    for count, packet in enumerate(packets, start=1):
        index, size = packet.stream_index, size + packet.size
        if index in wanted:
            found[index].append(packet)
            if len(found[index]) == wanted[index]:
                del wanted[index]
        if not wanted or count >= SEARCH_PACKETS_MAX or size >= SEARCH_BYTES_MAX:
            break
    return found


@dataclass(frozen=True, slots=True)
class _Trial:
    """Writes one track at a time, so that a refusal belongs to that track."""

    plan: OutputPlan
    source: Any
    """PyAV's input container."""
    packets: dict[int, list[Any]]
    open_muxer: OpenMuxer

    def first_accepted(self, proposal: TrackPlan) -> TrackPlan:
        """Return the proposal or the first of its alternatives that works; otherwise a plan that leaves it out."""
        cause = self._failure(proposal)
        if cause is None:
            return proposal
        muxer, track = self.plan.container.muxer, proposal.track
        reason = proposal.reason or f"{muxer} refuses it ({cause})"
        for alternative in alternatives(replace(proposal, reason=reason), self.plan.container):
            if self._failure(alternative) is None:
                return alternative
        if proposal.codec:
            reason = f"{reason}, and it cannot be converted to {proposal.codec} ({cause})"
        return TrackPlan(track, reason, is_refused=True)

    def _failure(self, proposal: TrackPlan) -> str | None:
        """Return FFmpeg's reason why a track cannot be written in this way, or None."""
        try:
            with explained_errors():
                self._write(proposal)
        except (av.FFmpegError, ValueError) as error:
            if memory_shortage(error):
                raise
            reason = failure_reason(error)
            logger.info("%s fails as %s: %s", describe_track(proposal.track), proposal.codec or "a copy", reason)
            return reason
        return None

    def _write(self, proposal: TrackPlan) -> None:
        plan, index = self.plan, proposal.track.index
        packets, queue = self.packets.get(index, []), PassedTracks()
        queue.indices = frozenset({index})
        for packet in packets:
            queue.add(with_payload(packet, bytes(packet)))  # writing changes a packet
        start_s = min((one.pts * Fraction(one.time_base) for one in packets if one.pts is not None), default=0)
        info = replace(plan.info, span=WHOLE, pace=NORMAL_SPEED, origin=start_s // plan.info.video.time_base)
        with self.open_muxer(io.BytesIO()) as output:
            copy = TrackCopy(self.source, output, replace(plan, info=info, tracks=(proposal,)))
            if not proposal.is_timed:  # muxers write no file that has only a cover image or an attachment
                return
            try:
                output.start_encoding()
                copy.start(queue)
                copy.finish()
            finally:
                if proposal.codec:  # a live input goes on with the same decoder
                    self.source.streams[index].codec_context.flush_buffers()
            if proposal.track.kind == "audio" and copy.packet_error and not copy.copied_packets:
                raise copy.packet_error
            output.close()


def _check_audio(plan: OutputPlan, tracks: tuple[TrackPlan, ...]) -> None:
    """Raise UsageError for audio that could not be written.

    Audio of an unknown codec fits no output, so it is left out with a warning if other audio remains, or if it is live.
    """
    audio = [one for one in tracks if one.track.kind == "audio"]
    may_lose_unknown = not plan.info.size_bytes or any(not one.is_lost for one in audio)
    for one in audio:
        track = one.track
        if not one.is_refused or (may_lose_unknown and not track.channels):
            continue
        others = (suffix for suffix in _ROOMY_SUFFIXES if CONTAINERS[suffix].muxer != plan.container.muxer)
        suffix = next((suffix for suffix in others if track.codec in CONTAINERS[suffix].audio), None)
        problem = f"{plan.info.path}: {describe_track(track)} cannot be written: {one.reason}; "
        remedy = f"write a {suffix} file, or add " if suffix else "to go on without audio, add "
        raise UsageError(Message(problem, remedy, Option("--no-audio", True)))
