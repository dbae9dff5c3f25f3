"""Notes on how the two videos were read and paired."""

from stabilize.files.images import sequences_among
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.storage import storage_note
from stabilize.metrics.model import Timing
from stabilize.metrics.names import distinct_names
from stabilize.metrics.video import VideoInfo
from stabilize.notes.note import UNTYPED, remark


def damage_notes(video: Footage, name: str) -> tuple[str, ...]:
    """Say what was missing or damaged in the frames that have been read of the "input" or the "output"."""
    defects, skips = [], []
    for images in sequences_among(video.info.images):
        if images.missing:
            defects.append(f"the numbers of the images have gaps ({images.missing} missing), which count as jerks")
        if images.incomplete_marker:
            defects.append("the image sequence is incomplete, because the run that wrote it has not finished")
    if concealed := video.log.concealed:
        defects.append(f"damaged images ({len(concealed)}, such as {min(concealed)}) were decoded only in part")
    if video.log.damaged:
        skips.append(f"damaged packets ({video.log.damaged}) were skipped")
    if video.log.untimed:
        skips.append(f"frames with missing or invalid timestamps ({video.log.untimed}) were skipped")
    return (*(remark(UNTYPED, text, name) for text in defects), *(remark("skipped", text, name) for text in skips))


def timing_notes(timing: Timing, out: VideoInfo, ref: VideoInfo) -> tuple[str, ...]:
    """Describe a trim, a delay, or a change of the speed or the frame rate."""
    names = distinct_names({out.path, ref.path})
    if timing.by_index:
        is_relabelled = abs(timing.speed - 1) > 0.01 and not out.images
        return (storage_note("output", f"relabelling as {out.fps:.3g} fps"),) * is_relabelled
    if timing.speed != 1:
        text = f"plays at {timing.speed:.3g}x speed; the input was measured at that speed too"
        return (remark("retimed", text, names[out.path]),)
    if timing.offset_s < 0:  # `CommonFrames` says which part was measured
        return (remark(UNTYPED, f"delayed by {-timing.offset_s:.2f} s", names[out.path]),)
    if timing.offset_s == 0:
        return ()
    times = f"{timing.offset_s:.2f} to {timing.offset_s + out.duration_s:.2f} s"
    return (remark(UNTYPED, f"shows {times} of {names[ref.path]}; only that part was compared", names[out.path]),)
