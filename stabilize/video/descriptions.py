"""Describe an input and a planned output in the log. A run probes and plans several times, but logs each once."""

import logging
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from stabilize.settings import EncodeConfig
    from stabilize.video.encode.output_plan import OutputPlan
    from stabilize.video.probe import MediaInfo

logger = logging.getLogger(__name__)


def log_input(info: MediaInfo) -> None:
    """Log what probing has found out about a video."""
    video = info.video
    logger.info(
        "input %s: %s, %dx%d px, %s, %.5g fps (%s), %d frames, %.2f s, display rotation %d degrees",
        info.path,
        video.codec,
        video.width,
        video.height,
        video.layout.name,
        video.average_rate,
        "variable" if video.variable_rate else "constant",
        video.frames,
        info.duration_s,
        video.rotation,
    )
    logger.debug("time base %s s, first frame at %.3f s, %s", video.time_base, video.start_s, video.colour)


def log_encoding(plan: OutputPlan, config: EncodeConfig) -> None:
    """Log which encoder writes an output, and why it was chosen."""
    encoding = plan.encoding
    input_codec = plan.info.video.codec
    if config.named_codec is not None:
        reason = "that codec was requested"
    elif encoding.encoder.codec == input_codec:
        reason = "the input has the same codec"
    else:
        reason = f"it suits the container and the bit depth, and the input's codec {input_codec} cannot be kept"
    logger.info(
        "output %s: %dx%d px, %s, encoded by %s because %s",
        plan.target,
        *encoding.size,
        encoding.pix_fmt,
        encoding.encoder.library,
        reason,
    )
    for note in plan.details:  # such as the reason why each hardware encoder was rejected
        logger.info("%s", note.text)
    logger.debug("encoder options: %s; threads: %s", encoding.options, encoding.threads or "automatic")
