"""`Config`, which holds all settings of a run, and `entries`, which lists them.

The sibling modules `overrides`, `presets` and `config_file` derive one config from another, and `reference` generates
the documentation. Users import all of these from `stabilize.config`.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, fields, is_dataclass, replace
from typing import Any

from stabilize.settings import (
    DecodeConfig,
    EncodeConfig,
    FuseConfig,
    GyroConfig,
    MotionConfig,
    PartConfig,
    PathConfig,
    RenderConfig,
)
from stabilize.settings.entry import Entry
from stabilize.settings.schema import hints, is_described


@dataclass(frozen=True, slots=True, kw_only=True)
class Config:
    """All settings of a run, in one immutable section per stage. The defaults suit a handheld clip.

    Build one directly, or derive one with `with_preset`, `with_settings` or `load_config`. `docs/reference/settings.md`
    describes every setting.

    Attributes:
        motion: Motion estimation.
        gyro: The gyroscope log and the lens.
        fuse: Correction of rolling shutter and other wobble.
        path: Smoothness, crop limit, borders and framing.
        render: Output size, speed and frame interpolation.
        encode: Codec, quality and bit rate.
        part: The time range to process.
        decode: Deinterlacing, stereo layout and black bars.

    Examples:
        >>> Config(path=PathConfig(max_crop=0.1), encode=EncodeConfig(crf=20)).path.max_crop
        0.1
    """

    motion: MotionConfig = field(default_factory=MotionConfig)
    gyro: GyroConfig = field(default_factory=GyroConfig)
    fuse: FuseConfig = field(default_factory=FuseConfig)
    path: PathConfig = field(default_factory=PathConfig)
    render: RenderConfig = field(default_factory=RenderConfig)
    encode: EncodeConfig = field(default_factory=EncodeConfig)
    part: PartConfig = field(default_factory=PartConfig)
    decode: DecodeConfig = field(default_factory=DecodeConfig)

    def __post_init__(self) -> None:
        if self.path.lock_at_s is not None:  # It implies `--tripod`, whose settings lie in two sections.
            object.__setattr__(self, "path", replace(self.path, tripod=True))
            object.__setattr__(self, "motion", replace(self.motion, reference=True))

    @property
    def effective_decode(self) -> DecodeConfig:
        """The decode settings that a run uses.

        A lens profile describes the whole frame, so giving one turns off the automatic detection of black bars.
        A table of frame times has one row for both fields of an interlaced frame, so they stay one frame.
        """
        decode = self.decode
        if self.gyro.lens is not None and decode.active_area == "auto":
            decode = replace(decode, active_area="off")
        if self.gyro.frame_times is not None and decode.deinterlace == "auto":
            decode = replace(decode, deinterlace="frame")
        return decode

    @property
    def held_path(self) -> PathConfig:
        """The path settings that a run uses.

        `path.steady` says what is held steady: the background or a subject. If the user has selected a subject
        (`motion.subject`), the value "auto" means that subject. A translation neither rolls nor changes the zoom.
        """
        path = self.path
        if path.model == "translation":
            path = replace(path, zoom="static", strength=replace(path.strength, roll=0.0))
        has_selected_subject = self.motion.subject is not None and path.steady == "auto"
        return replace(path, steady="subject") if has_selected_subject else path


def entries(config: Any = None, prefix: str = "") -> Iterator[Entry]:
    """Yield the name, description and value of every setting. Nested tables come last, as TOML requires.

    Args:
        config: A `Config` or one of its sections; None for the defaults.
        prefix: Text to put before each name, such as "path." for the section `path`.
    """
    config = Config() if config is None else config
    values = {member.name: getattr(config, member.name) for member in fields(config)}
    for field_name in sorted(values, key=lambda name: is_dataclass(values[name])):
        value = values[field_name]
        annotation = hints(type(config))[field_name]
        if is_described(annotation):  # sections have no description
            yield Entry(f"{prefix}{field_name}", annotation, value)
        if is_dataclass(value):
            yield from entries(value, f"{prefix}{field_name}.")
