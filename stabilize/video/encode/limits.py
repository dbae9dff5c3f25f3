"""Limit the size and length of an output. Settings that are valid alone can multiply to a run that never ends."""

from stabilize.errors import UsageError
from stabilize.files.videos import MAX_PIXELS, MAX_SIDE
from stabilize.notes.messages import Message, Option
from stabilize.video.probe import MediaInfo

FRAMES_MAX = 1 << 23  # 77 hours at 30 frames/s
HOURS_MAX = 100
FRAMES_PER_INPUT_FRAME_MAX = 10_000  # what --slow and --speed reach together
_SIZE_ADVICE = Message("choose a smaller ", Option("--output-size"), " or ", Option("--scale"))
_ADVICE = Message("lower ", Option("--slow"), " or the frame rate, or raise ", Option("--speed"))


def check_output_size(size: tuple[int, int], advice: str = _SIZE_ADVICE) -> None:
    """Raise UsageError if frames of (width, height) px are larger than those that can be read."""
    width, height = size
    if max(size) > MAX_SIDE or width * height > MAX_PIXELS:
        raise UsageError(
            Message(
                f"the output needs frames of {width}x{height}; "
                f"the limit is {MAX_SIDE} px per side and {MAX_PIXELS:,} pixels: ",
                advice,
            )
        )


def check_frame_ratio(source: MediaInfo, output: MediaInfo) -> None:
    """Raise UsageError if retiming makes too many frames of each input frame."""
    if output.video.frames > FRAMES_PER_INPUT_FRAME_MAX * source.video.frames:
        ratio = output.video.frames // source.video.frames
        raise UsageError(
            Message(
                f"the output would have {ratio:,} frames per input frame; "
                f"the limit is {FRAMES_PER_INPUT_FRAME_MAX:,}: ",
                _ADVICE,
            )
        )


def check_output_length(output: MediaInfo, input_frames: int, input_s: float) -> None:
    """Raise UsageError if a retimed output is too long. It may always be as long as the part of the input it shows."""
    if output.video.frames > max(FRAMES_MAX, input_frames):
        excess = f"have {output.video.frames:,} frames; the limit is {FRAMES_MAX:,}"
    elif output.duration_s > max(HOURS_MAX * 3600, input_s):
        excess = f"last {output.duration_s / 3600:,.1f} hours; the limit is {HOURS_MAX}"
    else:
        return
    raise UsageError(
        Message(
            f"the output would {excess}: ",
            _ADVICE,
            "; ",
            Option("--start"),
            " and ",
            Option("--end"),
            " select a shorter range",
        )
    )
