"""Plan an output: container, encoding and losses. No file is opened."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

from localfiles.reading import PathLike
from stabilize.settings import EncodeConfig
from stabilize.video.codecs import Encoding, choose_encoding
from stabilize.video.containers import Container, container_of
from stabilize.video.losses import losses
from stabilize.video.output_limits import check_output_size
from stabilize.video.probe import MediaInfo
from stabilize.video.stereo import with_mark


@dataclass(frozen=True, slots=True)
class OutputPlan:
    """How an output will be written, from the video, the name of the output and the settings."""

    info: MediaInfo
    """The input; its origin is that of the output."""
    target: Path
    """Path of the output, as given."""
    size: tuple[int, int]
    """(width, height) in px of the frames that the encoder gets."""
    container: Container
    """Container of the output."""
    encoding: Encoding
    """Encoding of the video track."""
    overwrite: bool
    """Whether to replace an existing file."""
    warnings: tuple[str, ...]
    """What is lost or converted, except other tracks."""
    is_recording: bool = False
    """Whether the source cannot be read again, so that the file must be playable at all times and is never removed."""


def _on_ticks(info: MediaInfo) -> MediaInfo:
    """Move the origin to the next frame, for containers that count frames: they round the times of the others to it."""
    video = info.video
    first, step = round(video.start_s / float(video.time_base)), 1 / (video.average_rate * video.time_base)
    return replace(info, origin=info.origin + round((first - info.origin) % step))


def plan_output(
    info: MediaInfo, target: PathLike, config: EncodeConfig | None = None, size: tuple[int, int] | None = None
) -> OutputPlan:
    """Plan how `target` is written. `size` is (width, height) in px, by default that of the input.

    Raises UsageError for settings that do not fit the video or the container.
    """
    config = config or EncodeConfig()
    size = size or (info.video.width, info.video.height)
    check_output_size(size)
    container = container_of(target)
    info = _on_ticks(info) if container.time_base == 0 else info
    encoding = with_mark(choose_encoding(config, info.video, container, size), info.video.stereo)
    return OutputPlan(
        info=info,
        target=Path(target),
        size=size,
        container=container,
        encoding=encoding,
        overwrite=config.overwrite,
        warnings=(*encoding.notes, *losses(info, container, encoding)),
    )
