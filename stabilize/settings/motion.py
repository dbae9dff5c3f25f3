"""How motion is measured: in the picture, and by a gyroscope."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Literal

from msgspec import Meta

from localfiles.old_names import positional_fields
from stabilize.settings.regions import SEPARATOR, parse_regions
from stabilize.settings.schema import Settings, about
from stabilize.settings.values import DEVICES, Device, FlowName, Point, Text


@dataclass(frozen=True, slots=True)
class SubjectPoint:
    """Where an object is at some time."""

    x_px: float
    """In the displayed frame; the centre of the box, if there is one."""
    y_px: float
    time_s: float
    """Since the first frame."""
    size_px: tuple[float, float] | None = None
    """Width and height of a box around the object; None for a point."""


@positional_fields("long_side flow device mesh reference flat subject", "long_side flow mesh reference")
@dataclass(frozen=True, slots=True, kw_only=True)
class MotionConfig(Settings):
    """How the motion of a video is measured."""

    long_side: Annotated[
        Annotated[int, Meta(ge=64, le=4096)], about("Long side of the frames for the analysis.", unit="px")
    ] = 640
    flow: Annotated[
        FlowName,
        about(
            "How points are tracked from frame to frame; also FILE.onnx, of `stabilize export`.",
            "--flow",
            choices={
                "klt": "pyramidal Lucas-Kanade at corners",
                "dis": "dense inverse search",
                "raft-small": "the small network of RAFT",
                "raft": "the large one",
                "pwc": "the network PWC-Net",
                "gmflow": "the network GMFlow",
                "flownet2": "the networks of FlowNet 2.0 together",
                "flownet2-s": "one of them, the simplest",
                "flownet2-sd": "another, for small motion",
                "flownet2-c": "another, which compares features",
                "ca-udhn": "the network CA-UDHN, which sees one homography",
                "dut": "the networks of DUT, which see a mesh",
                "pwc-small": "a small, quick network that you train",
                "multigrid": "a network that you train, which sees a homography and a mesh",
                "auto": "klt, and where that finds little motion or none, dis, and raft-small if its weights are here",
            },
            plugins=True,
            suffix=".onnx",
        ),
    ] = "klt"
    device: Annotated[
        Device,
        about(
            "Device of the networks for optical flow.",
            "--device",
            choices=DEVICES,
        ),
    ] = "auto"
    mesh: Annotated[
        bool, about("Measure parallax and rolling-shutter wobble on a mesh, in addition to one homography.")
    ] = True
    reference: Annotated[
        bool, about("Measure against key frames instead of the previous frame: no drift, for a camera on a tripod.")
    ] = False
    flat: Annotated[bool, about("Treat a 360-degree video as the flat picture that is stored.", "--flat")] = False
    overlays: Annotated[
        Literal["auto", "off"],
        about(
            "Whether timestamps, logos, subtitles, a dashboard and other things fixed to the frame are detected.",
            choices={"auto": "they are detected and not tracked", "off": "they are tracked like the scene"},
        ),
    ] = "auto"
    ignore: Annotated[
        Text | None,
        about(
            "Do not track this region: a rectangle X,Y,WIDTH,HEIGHT in pixels or percent, or a mask image that is "
            "white there. Repeat the option, or separate several by ';'.",
            "--ignore",
            metavar="REGION",
            none="none",
            separator=SEPARATOR,
        ),
    ] = None
    track_region: Annotated[
        Text | None,
        about(
            "Track only this region, given as for --ignore.",
            "--track-region",
            metavar="REGION",
            none="the whole frame",
            separator=SEPARATOR,
        ),
    ] = None
    subject: Annotated[
        Point | None,
        about(
            "Track an object through its shot and hold it steady: a point on it, or a box around it (left, top, width, "
            "height), in the displayed frame, and the time at which it is there, in seconds or as MM:SS.",
            "--subject",
            "px",
            "X,Y[,W,H][@TIME]",
            "whoever is filmed",
        ),
    ] = None

    def __post_init__(self) -> None:
        Settings.__post_init__(self)
        for name in ("ignore", "track_region"):
            parse_regions(getattr(self, name), name)

    @property
    def subject_point(self) -> SubjectPoint | None:
        """The point or box that `subject` names."""
        if self.subject is None:
            return None
        place, _, clock = self.subject.partition("@")
        time_s = sum(float(part or 0) * 60.0**power for power, part in enumerate(reversed(clock.split(":"))))
        x_px, y_px, *size = map(float, place.split(","))
        if not size:
            return SubjectPoint(x_px, y_px, time_s)
        width, height = size
        return SubjectPoint(x_px + (width - 1) / 2, y_px + (height - 1) / 2, time_s, (width, height))

    @property
    def is_undivided(self) -> bool:
        """Whether every frame may depend on one long before, so that no long video is analysed in parts."""
        return self.reference or self.subject is not None


@positional_fields("use columns gyro_unit time_unit focal_px lens nudge_ms")
@dataclass(frozen=True, slots=True, kw_only=True)
class GyroConfig(Settings):
    """What is known about a gyroscope log. Everything else is auto-detected."""

    use: Annotated[
        Literal["auto", "off"],
        about(
            "Whether gyroscope logs are used.",
            choices={
                "auto": "the log given, beside the video or inside it, if it agrees with the visual motion",
                "off": "never",
            },
        ),
    ] = "auto"
    columns: Annotated[
        Text | None,
        about(
            "Columns t,gx,gy,gz[,ax,ay,az] of the log: their names, or numbers from 1.",
            "--gyro-columns",
            metavar="NAMES",
            none="auto-detected",
        ),
    ] = None
    gyro_unit: Annotated[
        Text | None,
        about(
            "Unit of the log's rates: rad/s, deg/s, or rad/s per count.", "--gyro-units", "", "UNIT", "auto-detected"
        ),
    ] = None
    time_unit: Annotated[
        Text | None,
        about(
            "Unit of the log's times: s, ms, us, ns, or seconds per count.", "--time-unit", "", "UNIT", "auto-detected"
        ),
    ] = None
    focal_px: Annotated[
        Annotated[float, Meta(ge=1, le=1e6)] | None,
        about("Focal length at the full frame size.", "--focal", "px", "PIXELS", "estimated"),
    ] = None
    lens: Annotated[Text | None, about("Lens profile.", "--lens", "", "FILE", "estimated")] = None
    nudge_ms: Annotated[
        Annotated[float, Meta(ge=-100, le=100)],
        about("Added to the offset that is found between the log and the video.", "--gyro-nudge", "ms", "MS"),
    ] = 0.0
