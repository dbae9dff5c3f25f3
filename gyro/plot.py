"""Plot a synchronisation: the angular rates of the image, of the gyro, and of the gyro with OIS."""

import textwrap
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.charts.panels import COLOURS, GREY, Chart, Line, Panel, render_image
from stabilize.files import write_bytes
from stabilize.gyro.describe import ois_text
from stabilize.gyro.errors import UsageError, file_errors
from stabilize.gyro.estimate import Match, Tracks
from stabilize.gyro.estimate.diagnostics import lens_shift, median_residual_px, video_start_s
from stabilize.gyro.estimate.integrate import integrals
from stabilize.gyro.estimate.ois.model import OisModel
from stabilize.gyro.estimate.ois.shift import LensShift, remove_lens_shift
from stabilize.gyro.estimate.result import signed_mount
from stabilize.gyro.estimate.visual import camera_rates
from stabilize.gyro.log import Float

ENDINGS = (".png", ".jpg", ".jpeg")
WIDTH_PX, PANEL_PX, CAPTION_CHARACTERS = 1200, 170, 160
AXIS_TITLES = ("Pitch rate, about x (deg/s)", "Yaw rate, about y (deg/s)", "Roll rate, about z (deg/s)")
GYRO, GYRO_WITH_OIS = "Gyro", "Gyro with OIS"
LOG_COLOURS = {GYRO: COLOURS[1], GYRO_WITH_OIS: COLOURS[0]}


def plot_sync(match: Match, path: Path, inputs: Iterable[Path | str] = (), overwrite: bool = False) -> None:
    """Write `sync_chart` as an image.

    Raises UsageError where `path` is one of the `inputs` or not a .png or .jpg, OutputError where it cannot be written,
    or exists and `overwrite` is false.
    """
    check_ending(path)
    image = render_image(sync_chart(match), path.suffix)
    with file_errors():
        write_bytes(path, image, inputs, overwrite)


def check_ending(path: Path) -> None:
    """Raise UsageError unless the name ends in one of ENDINGS."""
    if path.suffix.lower() not in ENDINGS:
        raise UsageError(f"{path}: unknown image format; give {', '.join(ENDINGS)}")


def sync_chart(match: Match) -> Chart:
    """Plot the rates of image and log about the camera's axes, and their difference, at the estimated offset."""
    shift = lens_shift(match)
    time_s, image_deg_s, predictions = _rates_deg_s(match, shift)
    panels = []
    for axis, title in enumerate(AXIS_TITLES):
        lines = [Line(time_s, image_deg_s[:, axis], "Image motion", GREY, width_px=3.5)]
        lines += [
            Line(time_s, rates[:, axis], name, LOG_COLOURS[name], width_px=1.2) for name, rates in predictions.items()
        ]
        panels.append(Panel(title, lines, height_px=PANEL_PX))
    gaps_deg_s = {name: np.linalg.norm(rates - image_deg_s, axis=1) for name, rates in predictions.items()}
    lines = [Line(time_s, gap, name, LOG_COLOURS[name]) for name, gap in gaps_deg_s.items()]
    panels.append(Panel("Difference from the image motion (deg/s)", lines, y_range=(0, None)))
    captions = [_caption(match, name, gap, image_deg_s) for name, gap in gaps_deg_s.items()]
    if shift is not None and match.log.ois is None and (model := match.sync.ois_model) is not None:
        panels.append(_shift_panel(match, shift, model))
        captions.append(f"Estimated OIS: {ois_text(model)}.")
    if not match.sync.accepted:
        captions += textwrap.wrap(f"Rejected: {match.sync.refusal_text}", CAPTION_CHARACTERS)
    elif GYRO_WITH_OIS not in predictions:
        captions.append(
            "No OIS samples are used. Lens shift, camera translation and moving objects affect only the image motion."
        )
    return Chart(panels, "Video time (s)", title=_title(match), captions=captions, width_px=WIDTH_PX)


def _shift_panel(match: Match, shift: LensShift, model: OisModel) -> Panel:
    """Plot an estimated lens shift between the end stops of its model."""
    time_s, stroke_px = match.tracks.time_s, model.stroke_rad * match.sync.focal_px
    right_px, down_px = shift.at(time_s).T
    lines = [Line(time_s, right_px, "Right", COLOURS[0]), Line(time_s, down_px, "Down", COLOURS[1])]
    ends_s = time_s[[0, -1, -1, 0, -1]]
    lines.append(Line(ends_s, stroke_px * np.array([1, 1, np.nan, -1, -1]), "Stroke", GREY))
    return Panel("Estimated lens shift (px)", lines, height_px=PANEL_PX)


def _rates_deg_s(match: Match, shift: LensShift | None) -> tuple[Float, Float, dict[str, Float]]:
    """Return times (n,), the image's rates (n, 3), and the log's predictions of them by name; NaN where unknown."""
    tracks, log, sync = match.tracks, match.log, match.sync
    time_s, image_rad_s = video_rates(tracks, sync.focal_px)
    image_rad_s[np.bincount(tracks.pair, minlength=len(time_s)) == 0] = np.nan
    gyro_rad_s, log_time_s = log_rates(match, time_s, np.diff(tracks.time_s)), sync.log_time(time_s)
    gyro_rad_s[(log_time_s < log.time_s[0]) | (log_time_s > log.time_s[-1])] = np.nan
    predictions = {GYRO: np.degrees(gyro_rad_s)}
    if shift is not None:
        # The rotation that a lens shift imitates is the change of the image's rates when that shift is removed.
        # Like the gyro's rates, it is taken at the middle line: the shear of a rolling shutter would appear as roll.
        without_ois = remove_lens_shift(tracks, shift, replace(sync, readout_s=0.0))
        ois_rad_s = image_rad_s - video_rates(without_ois, sync.focal_px)[1]
        predictions[GYRO_WITH_OIS] = np.degrees(gyro_rad_s + ois_rad_s)
    return time_s, np.degrees(image_rad_s), predictions


def _title(match: Match) -> str:
    name, start_s = Path(match.log.source).name, video_start_s(match)
    if not match.sync.accepted:
        return f"{name}: rejected; shown at the offset that fits best"
    start = f"the video starts {abs(start_s):.3f} s {'before' if start_s < 0 else 'into'} the log"
    return f"{name}: {start}, with a clock drift of {100 * match.sync.drift:.3f} %"


def _caption(match: Match, name: str, gap_deg_s: Float, image_deg_s: Float) -> str:
    """State how far one prediction is from the image, given the difference (n,) and the image's rates (n, 3)."""
    known = np.isfinite(gap_deg_s)
    if not known.any():
        return f"{name}: the log covers no tracked frames."
    gap_rms, image_rms = (np.sqrt(np.sum(values[known] ** 2) / known.sum()) for values in (gap_deg_s, image_deg_s))
    residual_px = median_residual_px(match, with_ois=name == GYRO_WITH_OIS)
    residual = "" if residual_px is None else f"median residual {residual_px:.2f} px; "
    return f"{name}: {residual}RMS difference {gap_rms:.1f} deg/s, for an image motion of {image_rms:.1f} deg/s."


def log_rates(match: Match, time_s: Float, interval_s: Float | None = None) -> Float:
    """Return the log's rates (n, 3), in rad/s about the camera's axes, at video times (n,).

    Each is the mean over its `interval_s` (n,), by default the usual frame interval.
    """
    log, result = match.log, match.sync
    if interval_s is None:
        interval_s = np.full(len(time_s), match.tracks.interval_s)
    camera_rad_s = (log.gyro_rad_s - result.bias_rad_s) @ signed_mount(result).T
    start_s, end_s = (result.log_time(time_s + side * interval_s / 2) for side in (-1, 1))
    return integrals(log.time_s, camera_rad_s, start_s, end_s) / interval_s[:, None]


def video_rates(tracks: Tracks, focal_px: float) -> tuple[Float, Float]:
    """Return the middle times (n,) of the frame intervals and the camera's rates (n, 3) in rad/s from matches alone.

    Translation and distortion are ignored. The rates are 0 in the intervals without matches.
    """
    normalized = (np.stack([tracks.prev_px, tracks.next_px]) - tracks.centre_px) / focal_px
    step_s = np.diff(tracks.time_s)
    rate_rad_s = np.zeros((len(step_s), 3))
    rate_rad_s[np.unique(tracks.pair)], _ = camera_rates(tracks.time_s, tracks.pair, normalized)
    return tracks.time_s[:-1] + step_s / 2, rate_rad_s
