"""Settings of motion estimation and of gyroscope logs."""

from dataclasses import dataclass
from typing import Annotated, Literal

from msgspec import Meta

from stabilize.settings.parsing import parse_clock
from stabilize.settings.regions import SEPARATOR, parse_regions
from stabilize.settings.schema import Settings, about
from stabilize.settings.values import DEVICES, NETWORK_SUFFIXES, Axes, Device, FlowName, Point, Text


@dataclass(frozen=True, slots=True)
class SubjectPoint:
    """The position of the object to track, at one time."""

    x_px: float
    """Horizontal position in the displayed frame; the centre of the box, if there is one."""
    y_px: float
    """Vertical position."""
    time_s: float
    """Seconds since the first frame."""
    size_px: tuple[float, float] | None = None
    """Width and height of a box around the object; None for a point."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MotionConfig(Settings):
    """Settings of motion estimation: the optical flow method, the analysis size and the regions to track.

    The `motion` table of `docs/reference/settings.md` describes every field.

    Raises:
        UsageError: If a value has the wrong type or is out of range, or a region is malformed.

    Examples:
        >>> MotionConfig(flow="dis", ignore="0,90%,100%,10%").flow
        'dis'
    """

    long_side: Annotated[
        int,
        Meta(ge=64, le=4096),
        about("Long side to which frames are downscaled for the analysis.", unit="px"),
    ] = 640
    flow: Annotated[
        FlowName,
        about(
            "Optical flow: KLT, DIS, RAFT, PWC-Net.",
            "--flow",
            details="A checkpoint FILE.pth or a FILE.onnx from `stabilize export` is accepted too.",
            choices={
                "klt": "pyramidal Lucas-Kanade feature tracking",
                "dis": "dense inverse search",
                "raft-small": "the small RAFT network",
                "raft": "the full RAFT network",
                "pwc": "PWC-Net, or pwc-small unless its non-commercial weights are installed",
                "gmflow": "GMFlow",
                "flownet2": "the full FlowNet 2.0 stack",
                "flownet2-s": "FlowNet2-S, its simplest network",
                "flownet2-sd": "FlowNet2-SD, for small displacements",
                "flownet2-c": "FlowNet2-C, with a correlation layer",
                "ca-udhn": "CA-UDHN, which estimates one homography",
                "dut": "the mesh motion networks of DUT",
                "pwc-small": "a small PWC-Net variant with bundled weights",
                "multigrid": "a homography and mesh network with bundled weights",
                "auto": "klt, falling back to dis and, if installed, raft-small where tracking is poor",
                "none": "no analysis: the gyro log alone, whose timing, axes and lens must be known",
            },
            plugins=True,
            suffix=NETWORK_SUFFIXES,
            aliases={"pwc-net": "pwc"},
        ),
    ] = "klt"
    device: Annotated[Device, about("Device for optical flow networks.", "--device", choices=DEVICES)] = "auto"
    mesh: Annotated[
        bool, about("Estimate local motion on a mesh as well as a homography, to correct rolling shutter and parallax.")
    ] = True
    reference: Annotated[
        bool, about("Track against reference frames instead of the previous frame, so that tripod shots do not drift.")
    ] = False
    flat: Annotated[bool, about("Treat a 360-degree video as an ordinary flat video.", "--flat")] = False
    overlays: Annotated[
        Literal["auto", "off"],
        about(
            "Detection of static overlays, such as timestamps, logos, subtitles and dashboards.",
            choices={"auto": "detect them and exclude them from tracking", "off": "track them like the background"},
        ),
    ] = "auto"
    ignore: Annotated[
        Text | None,
        about(
            "Do not track a logo or other region: X,Y,WIDTH,HEIGHT in pixels or percent (80%,0,20%,15%), or a mask "
            "image or video. Add --pin-overlays to keep a logo in place.",
            "--ignore",
            metavar="REGION",
            none="none",
            separator=SEPARATOR,
            details="White pixels of a mask are ignored. A video or an image sequence has one mask for each frame of "
            "the input. Repeat the option, or separate regions with ';'.",
        ),
    ] = None
    track_region: Annotated[
        Text | None,
        about(
            "Track only this region, written as for --ignore.",
            "--track-region",
            metavar="REGION",
            none="the whole frame",
            separator=SEPARATOR,
        ),
    ] = None
    subject: Annotated[
        Point | None,
        about(
            "Track an object and stabilise on it.",
            "--subject",
            "px",
            "X,Y[,W,H][@TIME]",
            "detected automatically",
            details="Give a point on it or a box around it, in pixels of the displayed frame, and the time at which it "
            "is there, written as for --start.",
        ),
    ] = None
    scene: Annotated[
        Literal["auto", "shaking"],
        about(
            "Which part of the frame is the background, if two parts move differently.",
            "--scene",
            choices={"auto": "decide from the whole shot", "shaking": "the one that shakes more, as from a cockpit"},
        ),
    ] = "auto"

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
        time_s = parse_clock(clock or "0")
        x_px, y_px, *size = map(float, place.split(","))
        if not size:
            return SubjectPoint(x_px, y_px, time_s)
        width, height = size
        return SubjectPoint(x_px + (width - 1) / 2, y_px + (height - 1) / 2, time_s, (width, height))

    @property
    def is_log_only(self) -> bool:
        """Whether the frames are not analysed, so that all motion comes from the gyro log."""
        return self.flow == "none"

    @property
    def is_undivided(self) -> bool:
        """Whether the analysis depends on distant frames, so that a long video cannot be analysed in parts."""
        return self.reference or self.subject is not None


@dataclass(frozen=True, slots=True, kw_only=True)
class GyroConfig(Settings):
    """Settings of the gyroscope log and the lens. Whatever is left at None is detected or estimated.

    The `gyro` table of `docs/reference/settings.md` describes every field. The log itself is not a setting: pass it as
    the `gyro` argument of `stabilize_video`.

    Raises:
        UsageError: If a value has the wrong type or is out of range.

    Examples:
        >>> GyroConfig(columns="1,4,5,6", gyro_unit="deg/s").use
        'auto'
    """

    use: Annotated[
        Literal["auto", "off"],
        about(
            "Whether to use a gyroscope log.",
            choices={
                "auto": "use the given log, or one beside or inside the video, if it agrees with the visual motion",
                "off": "use only the visual motion",
            },
        ),
    ] = "auto"
    columns: Annotated[
        Text | None,
        about(
            "The log's columns t,gx,gy,gz[,ax,ay,az], by name or by number from 1.",
            "--gyro-columns",
            metavar="NAMES",
            none="detected",
        ),
    ] = None
    gyro_unit: Annotated[
        Text | None,
        about(
            "Unit of the log's angular velocity: rad/s, deg/s, or a number of rad/s per count.",
            "--gyro-units",
            metavar="UNIT",
            none="detected",
        ),
    ] = None
    time_unit: Annotated[
        Text | None,
        about(
            "Unit of the log's timestamps: s, ms, us, ns, or a number of seconds per count.",
            "--time-unit",
            metavar="UNIT",
            none="detected",
        ),
    ] = None
    focal_px: Annotated[
        Annotated[float, Meta(ge=1, le=1e6)] | None,
        about("Focal length in pixels, at the input's resolution.", "--focal", "px", "PIXELS", "estimated"),
    ] = None
    lens: Annotated[
        Text | None,
        about(
            "Lens profile from `stabilize calibrate` or Gyroflow, camera profile from `stabilize gyro sync`, or a "
            "folder of Gyroflow profiles to select from.",
            "--lens",
            metavar="FILE|FOLDER",
            none="estimated",
        ),
    ] = None
    ois: Annotated[
        Text | None,
        about(
            "Table of optical image stabilisation (OIS) samples on the gyro log's clock, or off to ignore OIS.",
            "--ois",
            metavar="FILE|off",
            none="from the log, or estimated",
        ),
    ] = None
    nudge_ms: Annotated[
        float,
        Meta(ge=-100, le=100),
        about("Milliseconds to add to the estimated sync offset between log and video.", "--gyro-nudge", "ms", "MS"),
    ] = 0.0
    start_s: Annotated[
        Annotated[float, Meta(ge=-1e6, le=1e6)] | None,
        about(
            "Seconds from the log's first sample to the video's first frame, as `stabilize gyro sync` prints them.",
            "--gyro-start",
            "s",
            "SECONDS",
            "estimated",
            details="The value is negative if the log starts later, and does not change when the video is trimmed.",
        ),
    ] = None
    axes: Annotated[
        Axes | None,
        about(
            "The log's axes that point right, down and forward in the image, as `stabilize gyro sync` prints them.",
            "--gyro-axes",
            metavar="XYZ",
            none="estimated",
            details="A lower-case letter negates its axis.",
        ),
    ] = None
    readout_ms: Annotated[
        Annotated[float, Meta(ge=-200, le=200)] | None,
        about(
            "Rolling-shutter readout time in milliseconds, for use with a gyro log.",
            "--readout",
            "ms",
            "MS",
            "estimated",
            details="It is 0 for a global shutter, and negative if the bottom row is read first.",
        ),
    ] = None
    frame_times: Annotated[
        Text | None,
        about(
            "Table with the timestamp of each frame on the gyro log's clock, as capture apps write it.",
            "--frame-times",
            metavar="FILE",
            none="from the log or the video",
        ),
    ] = None
    exposure_ms: Annotated[
        Annotated[float, Meta(ge=0, le=1000)] | None,
        about(
            "Exposure time in milliseconds, for frame times that come without one.",
            "--exposure",
            "ms",
            "MS",
            "from the camera profile",
        ),
    ] = None
    check: Annotated[bool, about("With `--flow none`, check the log on three seconds of the video.")] = True
