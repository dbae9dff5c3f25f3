"""Result of a synchronisation: values, standard errors, and which of them the clip does not determine."""

import re
from dataclasses import dataclass, replace

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.lens.model import Lens, division_lens
from stabilize.gyro.log import Float
from stabilize.notes.messages import Message

from .axes import nearest_axes
from .evidence import ELECTRONIC, ZOOM_MIN, Evidence, refusal_reason
from .model import INDEX, OIS, PARAMETERS, READOUT
from .ois.model import OisModel
from .problem import Problem
from .residuals import MotionModel
from .seed import Seed
from .solve import STD_INFLATION, Fit
from .turning import BLUR_S

UNOBSERVABLE_STD_RATIO = 0.5  # posterior over prior standard deviation above which a clip does not determine a value
HIDDEN_TRANSLATION_SIGMAS = 0.5  # translation, in noise standard deviations, that stays undetected
# A lens 0.3 m ahead of the axis of rotation, 5 to 10 m from the scene, biases the focal length by 3 to 6 %, unless the
# parallax of other translation is many times stronger than the noise.
LEVER_FOCAL_REL_STD = 0.03
LEVER_PARALLAX = 10.0  # strength of the parallax at which that bias is halved
# A focal length with a smaller relative error is a measurement, even if a profile's prior is narrower still.
MEASURED_FOCAL_REL_STD = 0.15
REPORTED = PARAMETERS[: INDEX["log_scale"]]  # the others are fixed for most cameras
PUBLIC_NAMES = {"log_focal": "focal_px", "readout_rows_s": "readout_s", "readout_columns_s": "readout_s"}


@dataclass(frozen=True, slots=True)
class SyncResult:
    """The synchronisation and calibration of a log with a video.

    Times are related by `t_log = t_video * (1 + drift) + offset_s`. Video time is 0 at the first frame, and a frame's
    time is that of its middle line. Line y is exposed at `t_video + readout_s * (y / (height - 1) - 1/2)`, or likewise
    with x and the width if `readout_axis` is "columns". The drift is attributed to the log's clock, so angular rates
    are integrated over video time.

    The lens follows the division model: a point at normalised radius r is imaged `focal_px * r_d` from the centre,
    where `r = r_d / (1 + k1 * r_d**2)`. If a lens was given, `focal_px` replaces its fx and `k1` is added to its
    distortion.
    """

    offset_s: float
    """Log time of the first frame, in seconds."""
    drift: float
    """Relative rate error of the log's clock; 0.001 means that it runs 0.1 % fast."""
    R_cam_gyro: Rotation
    """Rotation from the log's axes to the camera's (x right, y down, z forward). Negate the rates first if `improper`.
    """
    improper: bool
    """Whether the log's axes are mirrored."""
    axes: str
    """The log's axes nearest to the camera's x, y and z, as three letters. Lower case means negated."""
    bias_rad_s: Float
    """(3,) gyroscope bias in rad/s, in the axes of the log."""
    focal_px: float
    """Focal length, in pixels."""
    k1: float
    """Radial distortion coefficient."""
    readout_s: float
    """Rolling-shutter readout time in seconds, positive downwards or to the right."""
    readout_axis: str
    """Whether the shutter reads out "rows" or "columns"."""
    std: dict[str, float]
    """Standard errors of offset_s (at the first frame), drift, rotation_x, _y, _z (radians, camera axes), bias_x, _y,
    _z, focal_px, readout_s, k1 and blur (of `blur_s2` over 1/900 s^2)."""
    unobservable: tuple[str, ...]
    """Names of values that the clip does not determine; they stay near their prior."""
    evidence: Evidence
    """Statistics on which the log was accepted or refused, such as the correlation."""
    kind: str
    """The motion model that fits: rotation only ("turns"), with parallax ("moves"), or with lens shift ("shifts")."""
    mid_s: float
    """Video time of the middle of the clip, in seconds."""
    mid_offset_std_s: float
    """Standard error of `log_time(mid_s)`, in seconds."""
    refusal: str | None
    """Why the log was refused, after the tag "flat: ", "ambiguous: " or "contradictory: "; None if it was accepted."""
    notes: tuple[str, ...] = ()
    """Messages for the user."""
    blur_s2: float = 0.0
    """Squared exposure time in s², estimated from motion blur; negative if the log is smoother than the video."""
    rate_scale: float = 1.0
    """True angular rates divided by the logged ones; 1 unless `SyncSettings.scale_rel_std` is above 0."""
    ois_model: OisModel | None = None
    """The controller of a stabilising lens that was not logged; None if none was detected."""
    has_parallax: bool = False
    """Whether the camera's translation was fitted. With OIS, `kind` does not say so."""

    @property
    def accepted(self) -> bool:
        """Whether the log matches the video."""
        return self.refusal is None

    @property
    def refusal_text(self) -> str:
        """The refusal for a message to the user, without its tag; empty if the log was accepted."""
        tagged, *rest = Message(self.refusal or "").parts
        return Message(re.sub(r"^(flat|ambiguous|contradictory): ", "", tagged), *rest)

    def log_time(self, t_video_s: Float) -> Float:
        """Convert video times to log times, in seconds."""
        return np.asarray(np.asarray(t_video_s) * (1 + self.drift) + self.offset_s)

    def video_time(self, t_log_s: Float) -> Float:
        """Convert log times to video times, in seconds."""
        return np.asarray((np.asarray(t_log_s) - self.offset_s) / (1 + self.drift))


def signed_mount(estimate: SyncResult | Seed) -> Float:
    """Return the orthogonal matrix (3, 3) from the log's axes to the camera's. A mirrored log has a reflection."""
    return np.asarray(estimate.R_cam_gyro.as_matrix() * (-1 if estimate.improper else 1))


def make_result(problem: Problem, fit: Fit, evidence: Evidence, parallax: float) -> SyncResult:
    """Convert a fit to the public result, and decide whether the log is accepted.

    `parallax` is the variance that the translation model explains, divided by that of the noise.
    """
    camera = fit.camera
    std = _standard_errors(fit, evidence, parallax)
    rows, columns = (fit.std[READOUT] > 0) | (camera.readout_s != 0)
    columns = columns and not rows
    focal_px = problem.obs.focal_px * float(np.exp(camera.log_focal))
    names = _named_std(std, columns, focal_px)
    names["offset_s"] = float(np.hypot(_first_frame_offset_std(fit), problem.clock_std_s))
    if fit.has_ois:
        names |= zip(PARAMETERS[OIS], std[OIS].tolist(), strict=True)
    # OIS hides most of what measures the focal length, so even its reported error may exceed that of the prior.
    is_focal_lost = fit.has_ois and std[INDEX["log_focal"]] > problem.prior.std[INDEX["log_focal"]]
    unobservable = _unobservable(problem, fit, is_focal_lost=is_focal_lost or zooms(evidence))
    mid_std = float(np.hypot(std[INDEX["offset_s"]], problem.clock_std_s))
    return SyncResult(
        offset_s=float(camera.offset_s - camera.drift * camera.mid_s),
        drift=float(camera.drift),
        R_cam_gyro=camera.R_cam_gyro,
        improper=problem.seed.improper,
        axes=nearest_axes(camera.R_cam_gyro, problem.seed.improper),
        bias_rad_s=-camera.bias_rad_s if problem.seed.improper else camera.bias_rad_s,
        focal_px=focal_px,
        k1=float(camera.k1),
        readout_s=float(camera.readout_s[int(columns)]),
        readout_axis="columns" if columns else "rows",
        std=names,
        unobservable=unobservable,
        evidence=evidence,
        kind=str(MotionModel.LENS_SHIFT if fit.has_ois else fit.kind),
        mid_s=camera.mid_s,
        mid_offset_std_s=mid_std,
        refusal=refusal_reason(evidence, mid_std),
        notes=_notes(() if problem.stated else unobservable, evidence, fit.has_ois),
        blur_s2=float(camera.blur * BLUR_S**2),
        rate_scale=float(np.exp(camera.log_scale)),
        ois_model=camera.ois if fit.has_ois else None,
        has_parallax=fit.kind == MotionModel.TRANSLATION,
    )


def measures_focal(result: SyncResult, problem: Problem) -> bool:
    """Whether the fitted focal length is better known than its prior, and so should replace it.

    If the camera hardly rotates, the gyroscope's noise pulls the fit towards a short focal length, whatever the prior.
    With OIS, an uncertain focal length still predicts the image's motion, together with the gain that was fitted to it.
    """
    rel_std_max = max(float(problem.prior.std[INDEX["log_focal"]]), MEASURED_FOCAL_REL_STD)
    return result.ois_model is not None or result.std["focal_px"] <= rel_std_max * result.focal_px


def with_prior_lens(problem: Problem) -> Problem:
    """Return the problem with the focal length and the distortion held at their priors."""
    return replace(problem, prior=problem.prior.fixed("log_focal", "k1"))


def with_prior_lens_errors(result: SyncResult, problem: Problem) -> SyncResult:
    """Give the result of `with_prior_lens` the standard errors of the priors in the original `problem`."""
    focal_rel_std, k1_std = (float(problem.prior.std[INDEX[name]]) for name in ("log_focal", "k1"))
    return replace(result, std=result.std | {"focal_px": focal_rel_std * result.focal_px, "k1": k1_std})


def self_calibrated_lens(result: SyncResult, width: int, height: int) -> Lens:
    """Convert the focal length and distortion of a synchronisation to a `Lens`.

    Args:
        result: A synchronisation that was made without a lens profile.
        width: Frame width in pixels.
        height: Frame height in pixels.

    Returns:
        OpenCV's polynomial model (k1, k2, k3, no tangential terms), fitted to the division model over the frame;
            its fisheye model if the lens is too wide for that.
    """
    return division_lens(width, height, result.focal_px, result.k1)


def _standard_errors(fit: Fit, evidence: Evidence, parallax: float) -> Float:
    """Return the standard errors (19,) to report: those of the fit, inflated by the calibrated factor.

    That of the focal length also covers two biases: translation hidden in the noise, and the lever arm between the axis
    of rotation and the lens, which makes every rotation translate the camera too.
    """
    std = STD_INFLATION[fit.kind] * fit.std
    i = INDEX["log_focal"]
    hidden = HIDDEN_TRANSLATION_SIGMAS * fit.sigma_px / max(evidence.flow_px, 1e-6) / (1 + 10 * max(parallax, 0.0))
    lever = LEVER_FOCAL_REL_STD / (1 + max(parallax, 0.0) / LEVER_PARALLAX)
    std[i] = float(np.sqrt(std[i] ** 2 + hidden**2 + lever**2)) if std[i] > 0 else 0.0
    return std


def _named_std(std: Float, columns: bool, focal_px: float) -> dict[str, float]:
    """Key the standard errors by their public names, with that of the focal length converted to pixels."""
    unused = "readout_rows_s" if columns else "readout_columns_s"
    names = {PUBLIC_NAMES.get(name, name): float(std[i]) for i, name in enumerate(REPORTED) if name != unused}
    names["focal_px"] *= focal_px
    return names


def _unobservable(problem: Problem, fit: Fit, *, is_focal_lost: bool) -> tuple[str, ...]:
    """Name the values that were fixed or hardly improve on their prior, and the focal length if it is lost."""
    prior_std, std = problem.prior.std.copy(), fit.std
    if prior_std[READOUT].any():  # Ruling out one readout axis does not fix the readout time along the other.
        prior_std[READOUT] = np.where(prior_std[READOUT] > 0, prior_std[READOUT], np.inf)
    names = (
        PUBLIC_NAMES.get(name, name)
        for i, name in enumerate(REPORTED)
        if np.isfinite(prior_std[i]) and (prior_std[i] == 0 or std[i] > UNOBSERVABLE_STD_RATIO * prior_std[i])
    )
    return tuple(dict.fromkeys([*names, *(["focal_px"] if is_focal_lost else [])]))


def zooms(evidence: Evidence) -> bool:
    """Whether the focal length changes over the video."""
    return not 1 / ZOOM_MIN < evidence.zoomed < ZOOM_MIN


def _notes(unobservable: tuple[str, ...], evidence: Evidence, has_ois: bool) -> tuple[str, ...]:
    """Return messages for the user on an undetermined mount, in-camera stabilisation and zoom."""
    notes = []
    mount_names = [name for name in unobservable if name.startswith("rotation")]
    if mount_names:
        notes.append(
            f"the clip does not rotate enough to determine how the sensor is mounted ({', '.join(mount_names)}); "
            "use a log that states its axes, such as a .gcsv file"
        )
    if evidence.damps_roll:
        notes.append(f"{ELECTRONIC}; the log is used only where the video agrees with it")
    if evidence.steadied and not has_ois:
        notes.append(
            "the video appears to be stabilised in the camera (optically or electronically), and there is no log of "
            "that correction: focal length and readout time are assumed, not measured"
        )
    elif zooms(evidence):
        notes.append(
            f"the lens zooms: the focal length in the last third of the video is {evidence.zoomed:.2f} times that in "
            "the first third; the reported value is an average"
        )
    return tuple(notes)


def _first_frame_offset_std(fit: Fit) -> float:
    """Return the standard error of the offset at the first frame: that of the middle, propagated along the drift."""
    i, j, mid_s = INDEX["offset_s"], INDEX["drift"], fit.camera.mid_s
    variance = fit.covariance[i, i] + mid_s**2 * fit.covariance[j, j] - 2 * mid_s * fit.covariance[i, j]
    return STD_INFLATION[fit.kind] * float(np.sqrt(max(variance, 0.0)))
