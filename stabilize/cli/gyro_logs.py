"""The commands `gyro info` and `calibrate`, and what `gyroscope` shares with them."""

import sys
from collections.abc import Iterable
from dataclasses import asdict, replace
from math import floor, inf, log10
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli.gyro_info_rows import info_lines
from stabilize.gyro.errors import UsageError, file_errors
from stabilize.notes.note import notes_of_kind
from stabilize.terminal import printing

# The library is imported inside the functions, so that --help is fast.
if TYPE_CHECKING:
    from scipy.spatial.transform import Rotation

    from stabilize.gyro.estimate import Match
    from stabilize.gyro.log import Float, GyroLog
    from stabilize.gyro.readers import ReadOptions

LogArg = Annotated[Path, typer.Argument(help="Gyroscope log, or a video with an embedded log.", show_default=False)]
ColumnsOpt = Annotated[
    str | None,
    typer.Option("--gyro-columns", help="Columns t,gx,gy,gz[,ax,ay,az], by name or by number (the first is 1)."),
]
UnitOpt = Annotated[
    str | None, typer.Option("--gyro-units", help="Gyroscope unit: rad/s, deg/s, or a number (rad/s per count).")
]
AccelOpt = Annotated[
    str | None, typer.Option("--accel-units", help="Accelerometer unit: m/s2, g, mg, or a number (m/s2 per count).")
]
TimeOpt = Annotated[
    str | None, typer.Option("--time-unit", help="Timestamp unit: s, ms, us, ns, or a number (seconds per count).")
]
FormatOpt = Annotated[str | None, typer.Option("--format", help="Log format, such as gcsv or gpmf. Default: detected.")]
OverwriteOpt = Annotated[bool, typer.Option("--overwrite", "-y", help="Replace an existing output file.")]

say = file_errors()(printing.say)
say_json = file_errors()(printing.say_json)
CLIP_ADVICE = "film a detailed, distant scene for ten seconds while shaking the camera about all three axes"
DRIFT_NOTED_FRACTION = 0.9  # of the largest drift that is searched for
CAPTURE_NOTED_S = 0.002  # rounding of timestamps moves frames by less


def read_options(
    columns: str | None = None,
    gyro_unit: str | None = None,
    accel_unit: str | None = None,
    time_unit: str | None = None,
    log_format: str | None = None,
) -> ReadOptions:
    """Convert command-line options; `columns` is a list with commas. Raises UsageError for an invalid option."""
    from stabilize.gyro.readers import ReadOptions, parse_columns

    return ReadOptions(parse_columns(columns), gyro_unit, time_unit, accel_unit, log_format)


def info(  # noqa: PLR0917
    log: LogArg,
    columns: ColumnsOpt = None,
    gyro_units: UnitOpt = None,
    accel_units: AccelOpt = None,
    time_unit: TimeOpt = None,
    log_format: FormatOpt = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as JSON.")] = False,
) -> None:
    """Show the format, sample rate, units and damaged rows of a gyroscope log."""
    facts = _file_facts(log, read_options(columns, gyro_units, accel_units, time_unit, log_format))
    if as_json:
        say_json(facts)
        return
    for line in info_lines(facts):
        say(line)


def _file_facts(path: Path, options: ReadOptions) -> dict[str, object]:
    """Return the facts of a log, of a camera's metadata that has too few samples for one, or of a lens profile."""
    from stabilize.gyro.log import TooFewSamplesError
    from stabilize.gyro.readers import read_log
    from stabilize.gyro.readers.foreign import is_lens_profile

    if options.format is None and is_lens_profile(path):
        return _profile_facts(path)
    try:
        log = read_log(path, options)
    except TooFewSamplesError as error:
        stated = error.stated
        if stated is None or not (stated.camera or stated.camera_lens or len(stated.time_s)):
            raise
        log = replace(stated, notes=(*stated.notes, str(error)))
    return log_facts(replace(log, notes=(*log.notes, *_truncation_notes(path))))


def _profile_facts(path: Path) -> dict[str, object]:
    from stabilize.gyro.describe import lens_text
    from stabilize.gyro.lens.profiles import read_profile

    contents = read_profile(path)
    lens, camera = contents.lens, contents.camera
    readout = None if lens is None or lens.readout_s is None else f"{lens.readout_s * 1000:.5g} ms"
    facts: dict[str, object] = {"source": str(path), "format": "camera profile" if camera else "lens profile"}
    facts |= {"readout": readout, "lens": lens and lens_text(lens)}
    facts |= {"note": list(contents.notes)} if contents.notes else {}
    if camera is None:
        return facts
    return facts | {
        "axes": camera.axes,
        "value": [f"{name} {_with_error(*one)}" for name, one in camera.values.items()],
    }


def _truncation_notes(path: Path) -> tuple[str, ...]:
    """FFmpeg ends a truncated MP4 like a complete one, so the readers of embedded logs do not notice."""
    if not path.is_file():
        return ()
    with file_errors(), path.open("rb") as file:
        if file.read(8)[4:] != b"ftyp":
            return ()
        from stabilize.files.videos import is_mp4_truncated  # late: it loads FFmpeg

        file.seek(0)
        is_truncated = is_mp4_truncated(file, path.stat().st_size)
    return ("the video is truncated, so its log may end early; copy the file again",) if is_truncated else ()


def log_facts(log: GyroLog) -> dict[str, object]:
    """Return what a log contains, for text or JSON."""
    from stabilize.gyro.describe import lens_text

    ois = log.ois or log.raw_ois
    damage = [f"line {d.line}: {d.reason}" if d.line else f"{d.time_s:.3f} s: {d.reason}" for d in log.damage]
    return {
        "source": log.source,
        "format": log.format,
        "camera": log.camera,
        "samples": len(log.time_s),
        **(_sample_facts(log) if len(log.time_s) > 1 else {}),
        "axes": _axes_fact(log),
        "readout": _readout_fact(log),
        "lens": log.lens or (log.camera_lens and lens_text(log.camera_lens)),
        "eis": _stabilization_fact(log),
        "ois": None if ois is None else f"{len(ois.time_s)} lens positions",
        "frames": None if log.frame_time_s is None else len(log.frame_time_s),
        "video_s": None if log.first_frame_s is None else round(log.first_frame_s, 6),
        "note": list(log.notes),
        "gap": [f"{start:.3f} to {end:.3f} s" for start, end in log.gaps_s],
        "damage": damage,
    }


def _sample_facts(log: GyroLog) -> dict[str, object]:
    import numpy as np

    rms = np.degrees(np.sqrt(np.mean(log.gyro_rad_s**2, axis=0)))
    return {
        "rate_hz": round(log.rate_hz, 3),
        "from_s": round(float(log.time_s[0]), 6),
        "to_s": round(float(log.time_s[-1]), 6),
        "origin_s": round(log.origin_s, 6) or None,
        "gyro_rms": "{:.3g} {:.3g} {:.3g} deg/s".format(*rms),
        "accel": "no" if log.accel_m_s2 is None else "yes",
    }


def _axes_fact(log: GyroLog) -> str | None:
    """Return the stated axes in the notation of --gyro-axes. Each maker's own letters refer to other directions."""
    from stabilize.gyro.axis_letters import split_mount

    return None if log.R_cam_gyro is None else split_mount(log.R_cam_gyro)[0]


def _readout_fact(log: GyroLog) -> str | None:
    if log.column_readout_s is not None:
        direction = "left to right" if log.column_readout_s > 0 else "right to left"
        return f"{abs(log.column_readout_s) * 1000:.5g} ms, {direction}"
    return None if log.readout_s is None else f"{log.readout_s * 1000:.5g} ms"


def _stabilization_fact(log: GyroLog) -> str | None:
    if log.camera_stabilization is None:
        return None
    return f"{'on' if log.camera_stabilization else 'off'} ({log.camera_stabilization_name})"


def check_output(path: Path, inputs: Iterable[Path | str], overwrite: bool) -> None:
    """Check an output path before any work is done. Raises UsageError or OutputError."""
    from stabilize.files import check_files

    with file_errors():
        check_files(inputs, [path], overwrite)


def sync_facts(match: Match, notes: tuple[str, ...] = ()) -> dict[str, object]:
    """Return a synchronisation as plain values: SI units, pixels, rotation vector in radians."""
    from stabilize.gyro.estimate.diagnostics import median_residual_px, misalignment_deg, video_start_s

    result = match.sync
    return {
        "log": match.log.source,
        "format": match.log.format,
        "lens_log": match.log.ois is not None,
        "accepted": result.accepted,
        "refusal": result.refusal,
        "offset_s": result.offset_s,
        "video_start_s": video_start_s(match),
        "drift": result.drift,
        "readout_s": result.readout_s,
        "readout_axis": result.readout_axis,
        "focal_px": result.focal_px,
        "k1": result.k1,
        "axes": result.axes,
        "kind": result.kind,
        "rotation_cam_gyro": result.R_cam_gyro.as_rotvec().tolist(),
        "misalignment_deg": misalignment_deg(result),
        "residual_px": median_residual_px(match, with_ois=False),
        "residual_with_ois_px": median_residual_px(match, with_ois=True),
        "ois_model": None if result.ois_model is None else asdict(result.ois_model),
        "mirrored": result.improper,
        "bias_rad_s": result.bias_rad_s.tolist(),
        "standard_errors": dict(result.std),
        "held": list(result.unobservable),
        "notes": [*notes, *match.log.notes, *result.notes, *_clock_notes(match)],
        "assumed": match.is_assumed,
    }


def sync_lines(match: Match, notes: tuple[str, ...], *, ignores_ois: bool = False) -> list[str]:
    """Return the lines of a synchronisation: values with standard errors, and whether the clip determines them."""
    from stabilize.gyro.describe import ois_text
    from stabilize.gyro.estimate.diagnostics import misalignment_deg, video_start_s

    result, log = match.sync, match.log

    def line_of(name: str, value: float, key: str, unit: str, scale: float = 1.0) -> str:
        std = result.std.get(key, 0.0) * (not match.is_assumed or key not in result.unobservable)
        remark = "   (not determined by this clip)" * (key in result.unobservable) if std else "   (assumed)"
        return f"{name:>9}  {_with_error(value * scale, std * scale)} {unit}".rstrip() + remark

    start_s, angle_deg = video_start_s(match), misalignment_deg(result)
    start_std_s = 0.0 if match.is_assumed else result.std.get("offset_s", 0.0)
    lines = [f"{'log':>9}  {log.source} ({log.format}{', with lens shift' * (log.ois is not None)})"]
    if result.accepted:  # of a log that does not belong to the video they would mean nothing
        lines += [
            f"{'start':>9}  {_with_error(start_s, start_std_s)} s from the log's first sample (for --gyro-start)",
            line_of("drift", result.drift, "drift", "%", 100),
            line_of("readout", result.readout_s, "readout_s", f"ms along {result.readout_axis}", 1000),
            line_of("focal", result.focal_px, "focal_px", "px"),
            line_of("k1", result.k1, "k1", ""),
            f"{'axes':>9}  {result.axes}{', mirrored' * result.improper}, misaligned by {angle_deg:.1f} degrees",
        ]
        may_have_unlogged_ois = log.may_have_ois and log.ois is None and log.raw_ois is None
        # A video that is too still to synchronise is not searched for OIS.
        if result.ois_model or (may_have_unlogged_ois and not match.is_assumed and not match.settings.ois_model):
            found = f"estimated {ois_text(result.ois_model)}" if result.ois_model else "none was detected"
            lines.append(f"{'OIS':>9}  {'any samples are ignored' if ignores_ois else 'not logged'}; {found}")
        lines += _residual_lines(match)
        notes += (*result.notes, *_clock_notes(match))
    warnings = notes_of_kind(notes, "gyro_contradicted")
    for note in sorted(notes, key=lambda note: note not in warnings):
        label = "warning" if note in warnings else "note"
        lines += printing.wrap_line(f"{label:>9}  ", note, sys.stdout)
    verdict = "the log is used, but the video does not confirm it" if match.is_assumed else "the log matches this video"
    return [*lines, f"{'result':>9}  {result.refusal_text or verdict}"]


def profile_notes(match: Match) -> tuple[str, ...]:
    """Warn of a clip that was used before, and name what the profile lacks for a run without the image."""
    from stabilize.gyro.estimate.known.contradictions import contradiction_warning

    profile = match.profile
    assert profile is not None
    notes: list[str] = []
    if match.repeats_clip:
        notes += [
            contradiction_warning("the profile was made from this clip, so its values are kept; refine it with another")
        ]
    if "exposure_ms" in profile.values and profile.values["exposure_ms"].std:
        notes += [
            f"the exposure time was estimated as {profile.value('exposure_ms'):.0f} ms, which may include a delay of "
            "the gyroscope; for a profile that also holds at other exposure times, make it with --exposure"
        ]
    needed: dict[str, object] = {"focal length": profile.lens}
    if not match.of_image:
        needed |= {"axes": profile.axes, "readout time": profile.values.get("readout_ms", match.log.readout_s)}
    if missing := ", ".join(name for name, value in needed.items() if value is None):
        notes += [f"the profile lacks what this clip does not determine ({missing}); {CLIP_ADVICE}"]
    return tuple(notes)


def _with_error(value: float, std: float) -> str:
    """Format a value and its standard error, of which two digits are significant. An assumed value has none."""
    if not 0 < std < inf:
        return f"{value:.4f}".rstrip("0").rstrip(".")
    decimals = min(max(1 - floor(log10(std)), 0), 6)
    return f"{value:.{decimals}f} +- {std:.{decimals}f}"


def _residual_lines(match: Match) -> list[str]:
    from stabilize.gyro.estimate.diagnostics import median_residual_px

    gyro_px, with_ois_px = median_residual_px(match, with_ois=False), median_residual_px(match, with_ois=True)
    if gyro_px is None:
        return []
    ois = "" if with_ois_px is None else f", {with_ois_px:.2f} px with OIS"
    return [f"{'residual':>9}  {gyro_px:.2f} px with the gyro alone{ois} (median between frames)"]


def _clock_notes(match: Match) -> list[str]:
    """Return notes on frames that were not captured at their timestamps, and on a drift that is hardly credible."""
    notes = []
    moved_s = 0.0 if match.timestamp_s is None else float(abs(match.capture_s - match.timestamp_s).max())
    if moved_s >= CAPTURE_NOTED_S:
        notes.append(
            f"frames were captured up to {1000 * moved_s:.0f} ms from their timestamps (duplicate, dropped or unevenly "
            "stamped frames); start and drift refer to the capture times"
        )
    if match.sync.accepted and abs(match.sync.drift) > DRIFT_NOTED_FRACTION * match.settings.max_drift > 0:
        notes.append(
            f"the drift reaches the {100 * match.settings.max_drift:g} % that are searched; check the video's frame "
            "rate and the unit of the log's timestamps"
        )
    return notes


def orientation_path(log: GyroLog) -> tuple[Float, Rotation]:
    """Return times and orientations of the log's samples, in camera axes where the log states them."""
    import numpy as np
    from scipy.spatial.transform import Rotation

    from stabilize.gyro.estimate import integrate

    track = integrate(log)
    stated = np.eye(3) if log.R_cam_gyro is None else np.asarray(log.R_cam_gyro)
    R_cam_gyro = Rotation.from_matrix(stated if np.linalg.det(stated) > 0.5 else np.eye(3))
    return track.time_s, track.R_world_body * R_cam_gyro.inv()


def calibrate(
    source: Annotated[list[Path], typer.Argument(help="Chessboard images, a folder of images, or a video.")],
    output: Annotated[Path, typer.Option("--output", "-o", help="Lens profile to write (Gyroflow JSON).")],
    pattern: Annotated[
        str, typer.Option("--pattern", help="Inner corners of the chessboard, as COLUMNSxROWS.")
    ] = "9x6",
    fisheye: Annotated[bool, typer.Option("--fisheye", help="Use the fisheye model, for wide-angle lenses.")] = False,
    overwrite: OverwriteOpt = False,
) -> None:
    """Calibrate a lens from chessboard images and write a lens profile."""
    from stabilize.gyro.lens import calibrate as calibrate_lens
    from stabilize.gyro.lens import save_lens, source_files

    board = _board(pattern)
    views = source[0] if len(source) == 1 else source
    inputs = source_files(views)
    check_output(output, inputs, overwrite)
    calibration = calibrate_lens(views, board, "opencv_fisheye" if fisheye else "polynomial")
    K = calibration.lens.K
    values = [K[0, 0], K[1, 1], K[0, 2], K[1, 2], *calibration.lens.coefficients]
    for (name, std), value in zip(calibration.standard_errors.items(), values, strict=True):
        say(f"{name:>3}  {value:.5g} +- {std:.2g}")
    say(f"rms  {calibration.rms_px:.3f} px over {calibration.views_used} of {calibration.views_total} views")
    save_lens(calibration.lens, output, calibration.rms_px, inputs, overwrite)
    say(output)


def _board(pattern: str) -> tuple[int, int]:
    """Parse inner corners, columns x rows. Raises UsageError."""
    sides = pattern.lower().split("x")
    if len(sides) != 2 or not all(side.isascii() and side.isdecimal() for side in sides):
        raise UsageError(f"--pattern {pattern!r}: give columns x rows of inner corners, for example 9x6")
    return int(sides[0][:4]), int(sides[1][:4])
