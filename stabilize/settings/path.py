"""Settings of the camera path: smoothing, cropping and framing."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated, Any, Literal

from msgspec import Meta

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings.implied import sets_implied
from stabilize.settings.schema import Settings, about
from stabilize.settings.strength import AxisStrength
from stabilize.settings.values import (
    LEAST_SQUARES,
    Aspect,
    Border,
    Borrow,
    Fill,
    FrameSize,
    KeyedCrop,
    KeyedSmoothness,
    KeyedTilt,
    Share,
    SolverName,
    WarpModel,
    Zoom,
)

SMOOTHNESS_S = 1.0
MAX_BORROW = 0.04
MAX_INVENTED = 0.02


@sets_implied
@dataclass(frozen=True, slots=True, kw_only=True)
class PathConfig(Settings):
    """Settings of the smoothed camera path: smoothness, crop limit, borders and framing.

    The `path` table of `docs/reference/settings.md` describes every field.

    Raises:
        UsageError: If a value has the wrong type or is out of range.

    Examples:
        >>> PathConfig(max_crop=0.1, smoothness_s=((0, 1), (10, 2.5))).max_crop
        0.1
    """

    solver: Annotated[
        SolverName,
        about(
            "Algorithm that smooths the camera path.",
            "--solver",
            choices={
                LEAST_SQUARES: "the smoothest translation, roll and zoom within the crop limit",
                "rotation": "smooths the 3-D camera rotation, from the gyroscope log or else from the video",
                "online": "decides each frame with a limited --look-ahead, as in `stabilize live`",
                "dvs": "a small network after Deep Online Fused Video Stabilization",
                "dvs-gyro": "the same without optical flow, from the gyroscope and OIS logs alone",
                "dvs-compat": "the same with the published weights and the quirks of the authors' code",
                "dut": "the trajectory smoother of DUT",
                "stabnet": "the StabNet network",
                "xu2018": "a small online network after Xu et al., from earlier stabilised frames",
                "yu2020": "a small network after Yu and Ramamoorthi, from mesh flow to warp fields",
            },
            plugins=True,
        ),
    ] = LEAST_SQUARES
    look_ahead: Annotated[
        int,
        Meta(ge=0, le=300),
        about(
            "Future frames that the online solver sees; more is smoother but adds latency.",
            "--look-ahead",
            "frames",
            "FRAMES",
        ),
    ] = 30
    smoothness_s: Annotated[
        KeyedSmoothness,
        about(
            "Smoothing time; longer is smoother and crops more.",
            "--smoothness",
            "s",
            "SECONDS",
            details="auto is 1 s. It may vary over time, as keyframes SECONDS:VALUE such as 0:1,10:2.5.",
        ),
    ] = SMOOTHNESS_S
    auto_smoothness: Annotated[
        bool,
        about(
            "Use the default smoothing time: 1 s, or for 360-degree video 2 s and less around quick turns.",
            details="Setting a smoothing time turns this off.",
        ),
    ] = True
    max_crop: Annotated[
        KeyedCrop,
        about(
            "Limit the crop to this fraction of the width; 0.1 or 10% keeps at least 90 % of it.",
            "--max-crop",
            metavar="FRACTION",
            details="It may vary over time, as keyframes SECONDS:VALUE.",
        ),
    ] = 0.2
    max_borrow: Annotated[
        Borrow,
        about(
            "Widest strip that the crop may take from neighbouring frames; 0 gives a plain crop.",
            "--max-borrow",
            metavar="FRACTION",
            details="It is a fraction of the frame's width or height, at each side.",
        ),
    ] = MAX_BORROW
    zoom: Annotated[
        Zoom,
        about(
            "How the crop changes within a shot.",
            "--zoom",
            choices={"dynamic": "zooms slowly, to crop only as much as needed", "static": "one zoom for each shot"},
        ),
    ] = "dynamic"
    model: Annotated[
        WarpModel,
        about(
            "How a frame may be warped.",
            "--model",
            choices={
                "translation": "only shifted, at a constant zoom",
                "similarity": "also rotated and zoomed",
                "affine": "also stretched and sheared",
                "homography": "also changed in perspective",
                "mesh": "also bent locally",
            },
        ),
    ] = "mesh"
    frame: Annotated[
        FrameSize,
        about(
            "Size of the output canvas.",
            "--frame",
            choices={
                "same": "that of the input",
                "expand": "large enough to show every frame whole, up to twice the width and height",
            },
        ),
    ] = "same"
    border: Annotated[
        Border | None,
        about(
            "How to handle the empty borders that stabilisation exposes.",
            "--border",
            none=Message("crop, or fill with ", Option("--frame", "expand")),
            choices={
                "crop": "zoom in until none is visible, except for a thin strip that neighbouring frames supply",
                "fill": "fill them from neighbouring frames",
                "black": "leave them black, or transparent if the video has alpha",
                "mirror": "mirror the frame",
                "blur": "mirror and blur the frame",
            },
        ),
    ] = None
    max_fill: Annotated[
        Fill,
        about(
            "Widest border on each side of an uncropped output, as a fraction of the width or height.",
            "--max-fill",
            metavar="FRACTION",
        ),
    ] = 0.2
    max_invented: Annotated[
        Share | None,
        about(
            "Fraction of a filled frame that may lie outside all neighbouring frames; more is steadier.",
            "--max-invented",
            metavar="FRACTION",
            none="0.02, but no limit for a locked view or a centred subject",
        ),
    ] = None
    steady: Annotated[
        Literal["auto", "background", "subject"],
        about(
            "Stabilise the subject or background.",
            "--stabilize-on",
            metavar="TARGET",
            choices={
                "auto": "both, as far as the subject gains more than the background loses",
                "background": "only the background",
                "subject": "only the person or object in the foreground",
            },
        ),
    ] = "auto"
    aspect: Annotated[
        Aspect | None,
        about(
            "Reframe to this aspect ratio, following the subject: 9:16 for vertical video.",
            "--aspect",
            metavar="W:H",
            none="that of the input",
        ),
    ] = None
    center: Annotated[bool, about("Keep the subject centred, as far as the crop limit allows.", "--center")] = False
    tripod: Annotated[
        bool,
        about("Lock the camera in place wherever the crop limit allows. --tripod sets this and motion.reference."),
    ] = False
    strength: Annotated[
        AxisStrength,
        about(
            "Stabilisation strength from 0 to 1: one number, or one per axis such as x=0,roll=0.5.",
            "--strength",
            metavar="AXES",
            details="Keyframes such as 0:0,2:0,2.5:1 stabilise only a part: at 0, the output is the input.",
        ),
    ] = field(default_factory=AxisStrength)
    lens_correction: Annotated[
        Share,
        about(
            "Fraction of the lens distortion to remove.",
            "--lens-correction",
            metavar="FRACTION",
            details="1 straightens all lines. Needs --lens or a gyroscope log.",
        ),
    ] = 0.0
    horizon_deg: Annotated[
        KeyedTilt | None,
        about(
            "Horizon lock: the largest tilt allowed; 0 keeps the horizon level.",
            "--horizon",
            "degrees",
            "DEGREES",
            "off",
            details="Needs a gyroscope log with accelerometer data.",
        ),
    ] = None
    lock_at_s: Annotated[
        Annotated[float, Meta(ge=0, le=1e6)] | None,
        about(
            "Like --tripod, but with the view of the frame at this time, written as for --start.",
            "--lock-at",
            "s",
            "TIME",
            "off",
            details="Every frame of its shot is registered to that frame. Seconds and frames count from --start.",
        ),
    ] = None

    @staticmethod
    def with_implied(values: Mapping[str, Any]) -> Mapping[str, Any]:
        """Keep the two settings of the smoothing time consistent. "auto" is accepted as a time.

        A given time is fixed, unless it is the default and comes with `auto_smoothness`.
        """
        given = values.get("smoothness_s", "auto" if values.get("auto_smoothness") is True else None)
        if isinstance(given, str) and given.lower() == "auto":
            return {**values, "smoothness_s": SMOOTHNESS_S, "auto_smoothness": True}
        if isinstance(given, int | float) and given == SMOOTHNESS_S:
            return {"auto_smoothness": False, **values}
        return values if given is None else {**values, "auto_smoothness": False}

    @property
    def output_border(self) -> Border:
        """The border mode in effect: `border`, or else "fill" for an expanded canvas and "crop" for any other.

        Raises:
            UsageError: If the border, canvas, aspect ratio and solver cannot be combined.
        """
        larger, rotates = self.frame == "expand", self.solver in {"rotation", "dvs", "dvs-gyro", "dvs-compat"}
        border = self.border or ("fill" if larger else "crop")
        if larger and border == "crop":
            raise UsageError(
                Message(
                    Option("--frame", "expand"),
                    " does not crop: remove ",
                    Option("--border"),
                    ", or choose fill, black, mirror or blur",
                )
            )
        if rotates and border != "crop":
            option = Option("--frame", "expand") if larger else Option("--border", border)
            raise UsageError(
                Message(
                    Option("--solver", self.solver),
                    " always crops: ",
                    option,
                    " needs ",
                    Option("--solver", "least-squares"),
                )
            )
        if self.aspect is not None and (larger or rotates):
            option = Option("--frame", "expand") if larger else Option("--solver", self.solver)
            raise UsageError(
                Message(option, " cannot change the aspect ratio: remove ", Option("--aspect", self.aspect))
            )
        if self.center and rotates:
            raise UsageError(
                Message(Option("--solver", self.solver), " cannot centre a subject: remove ", Option("--center", True))
            )
        return border

    @property
    def borrowing_obstacle(self) -> Option | None:
        """The option that rules out `max_borrow`, or None if there is none."""
        obstacles = (
            (self.frame == "expand", Option("--frame", "expand")),
            (self.border == "fill", Option("--full-frame", True)),
            (self.border not in (None, "crop"), Option("--border", self.border)),
            (self.solver != LEAST_SQUARES, Option("--solver", self.solver)),
            (self.model != "mesh", Option("--model", self.model)),
            (self.lock_at_s is not None, Option("--lock-at")),
        )
        return next((obstacle for applies, obstacle in obstacles if applies), None)

    @property
    def borrow_limit(self) -> float:
        """The `max_borrow` in effect. It is 0 unless the default solver crops with a mesh, and without `lock_at_s`."""
        return self.max_borrow if self.borrowing_obstacle is None else 0.0

    @property
    def has_own_borrow_limit(self) -> bool:
        """Whether `max_borrow` is neither the default nor 0. Only then is it an error that it does not apply."""
        return self.max_borrow not in (0, MAX_BORROW)

    @property
    def invented_limit(self) -> float | None:
        """The `max_invented` in effect, or None if there is no limit. No path could cover an expanded canvas."""
        if self.output_border != "fill" or self.frame == "expand" or (self.center and self.max_invented is None):
            return None
        return MAX_INVENTED if self.max_invented is None else self.max_invented

    @property
    def width_over_height(self) -> float | None:
        """The display aspect ratio that `aspect` asks for, or None to keep that of the input."""
        if self.aspect is None:
            return None
        width, height = map(float, self.aspect.split(":"))
        return width / height
