"""Every setting, described once: type, range, unit, default, and what it does in one sentence.

The checks, the command line options, TOML, the reference page and the JSON schema (`stabilize.config`) are
generated from these descriptions. This package imports nothing heavy, because `--help` needs it.
"""

from stabilize.settings.fuse import FuseConfig
from stabilize.settings.motion import GyroConfig, MotionConfig, SubjectPoint
from stabilize.settings.output import EncodeConfig, RenderConfig
from stabilize.settings.path import PathConfig
from stabilize.settings.source import DecodeConfig, PartConfig
from stabilize.settings.strength import AxisStrength
from stabilize.settings.values import (
    DEVICES,
    MAX_TEXT_CHARACTERS,
    Aspect,
    BackendName,
    Between,
    Border,
    Codec,
    Crop,
    Device,
    Fill,
    FillNet,
    FlowName,
    FrameSize,
    Interpolation,
    KeyedCrop,
    KeyedShare,
    KeyedSmoothness,
    KeyedSpeed,
    Pitch,
    Point,
    RestoreNet,
    Second,
    Share,
    Smoothness,
    SolverName,
    Speed,
    Text,
    Zoom,
)

__all__ = [
    "DEVICES",
    "MAX_TEXT_CHARACTERS",
    "Aspect",
    "AxisStrength",
    "BackendName",
    "Between",
    "Border",
    "Codec",
    "Crop",
    "DecodeConfig",
    "Device",
    "EncodeConfig",
    "Fill",
    "FillNet",
    "FlowName",
    "FrameSize",
    "FuseConfig",
    "GyroConfig",
    "Interpolation",
    "KeyedCrop",
    "KeyedShare",
    "KeyedSmoothness",
    "KeyedSpeed",
    "MotionConfig",
    "PartConfig",
    "PathConfig",
    "Pitch",
    "Point",
    "RenderConfig",
    "RestoreNet",
    "Second",
    "Share",
    "Smoothness",
    "SolverName",
    "Speed",
    "SubjectPoint",
    "Text",
    "Zoom",
]
