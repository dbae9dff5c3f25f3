"""`stabilize gyro ...`: the commands that need both a log and a video, and `info`, which needs only a log."""

import os
from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli import gyro_logs as logs
from stabilize.cli.gyro_logs import AccelOpt, ColumnsOpt, FormatOpt, LogArg, OverwriteOpt, TimeOpt, UnitOpt
from stabilize.gyro.errors import LogError, SyncError, UsageError, file_errors
from stabilize.terminal.progress import progress
from stabilize.terminal.shell import quote

# The library is imported inside the functions, so that --help is fast.
if TYPE_CHECKING:
    from scipy.spatial.transform import Rotation

    from stabilize.core import Motion
    from stabilize.fusion.sync.folder import FoundLog
    from stabilize.gyro.estimate import Match, StatedValues, Tracks
    from stabilize.gyro.log import Float, GyroLog
    from stabilize.gyro.readers import Candidate
    from stabilize.runtime.progress import StageProgress
    from stabilize.video.probe import MediaInfo

app = typer.Typer(help="Inspect, synchronise and export gyroscope logs.")
app.command()(logs.info)


@app.command()
def sync(  # noqa: PLR0917
    video: Annotated[Path, typer.Argument(help="Input video.")],
    log: Annotated[
        Path | None, typer.Argument(help="Gyroscope log. Default: the one beside or embedded in the video.")
    ] = None,
    columns: ColumnsOpt = None,
    gyro_units: UnitOpt = None,
    accel_units: AccelOpt = None,
    time_unit: TimeOpt = None,
    log_format: FormatOpt = None,
    focal_px: Annotated[float | None, typer.Option("--focal", help="Focal length in pixels, if known.")] = None,
    lens: Annotated[
        Path | None,
        typer.Option("--lens", help="Camera profile, lens profile (Gyroflow, OpenCV, Kalibr), or Gyroflow's folder."),
    ] = None,
    plot: Annotated[
        Path | None, typer.Option("--plot", help="Plot the angular rates of log and video to this image (.png, .jpg).")
    ] = None,
    overwrite: OverwriteOpt = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as JSON.")] = False,
    ois: Annotated[
        str | None,
        typer.Option(
            "--ois", metavar="FILE|off", help="Table of OIS samples on the log's clock, or off to ignore OIS."
        ),
    ] = None,
    ois_free: Annotated[
        Path | None,
        typer.Option("--ois-free", metavar="VIDEO", help="Write the video with only the lens shift of OIS undone."),
    ] = None,
    gyro: Annotated[Path | None, typer.Option("--gyro", metavar="FILE", help="The same as LOG, as in run.")] = None,
    save_ois: Annotated[
        Path | None,
        typer.Option("--save-ois", metavar="FILE.csv", help="Write the lens shift of OIS as a table that --ois reads."),
    ] = None,
    save_profile: Annotated[
        Path | None,
        typer.Option("--save-profile", metavar="FILE.toml", help="Write a camera profile that --lens reads."),
    ] = None,
    start_s: Annotated[
        float | None,
        typer.Option("--gyro-start", metavar="SECONDS", help="Time from the log's first sample to the first frame."),
    ] = None,
    axes: Annotated[
        str | None,
        typer.Option("--gyro-axes", metavar="XYZ", help="The log's axes along right, down and forward; x means -X."),
    ] = None,
    readout_ms: Annotated[
        float | None, typer.Option("--readout", metavar="MS", help="Rolling-shutter readout time in milliseconds.")
    ] = None,
    frame_times: Annotated[
        Path | None, typer.Option("--frame-times", metavar="FILE", help="Table of frame times on the log's clock.")
    ] = None,
    exposure_ms: Annotated[
        float | None, typer.Option("--exposure", metavar="MS", help="Exposure time, if the frame times lack it.")
    ] = None,
) -> None:
    """Synchronise a gyroscope log with a video.

    Prints the start, clock drift, axes, rolling-shutter readout time and focal length, with standard errors.
    Optical image stabilisation (OIS) that the log does not record is estimated too.
    The exit code is 1 if the log does not match the video.
    """
    from stabilize.fusion.sync.find import with_tables
    from stabilize.gyro.estimate import StatedValues, check_priors
    from stabilize.gyro.readers import Candidate, find_logs, read_log
    from stabilize.gyro.readers.discovery import check_given_log
    from stabilize.gyro.readers.ois_table import OIS_OFF
    from stabilize.settings import GyroConfig
    from stabilize.video.metadata.stereo import one_eye

    log = _named_log(log, gyro)
    options = logs.read_options(columns, gyro_units, accel_units, time_unit, log_format)
    stated = StatedValues(start_s, axes, *(None if ms is None else ms / 1000 for ms in (readout_ms, exposure_ms)))
    inputs = _sync_inputs(video, log, lens, frame_times, ois)
    files = _SyncFiles(inputs, plot, ois_free, save_ois, save_profile, overwrite)
    _check_outputs(files, ois)
    if log is not None:
        check_given_log(log, video)
    found = find_logs(video, options) if log is None else [Candidate(read_log(log, options))]
    config = GyroConfig(ois=ois, start_s=start_s, frame_times=None if frame_times is None else str(frame_times))
    candidates = with_tables(found, config, video)
    info = _inspect_video(video, is_whole_frame=bool(lens or save_profile))
    geometry = one_eye(info.video).geometry
    check_priors(focal_px, lens, (round(geometry.width * geometry.pixel_aspect), geometry.height))
    synchronise = partial(_match_video, video, candidates, focal_px=focal_px, lens=lens, stated=stated)
    match, notes = _track_and_sync(info, synchronise, files, quiet=as_json)
    _save_and_print(match, notes, files, as_json=as_json, ignores_ois=ois == OIS_OFF)


@dataclass(frozen=True, slots=True)
class _SyncFiles:
    """The files that `sync` may read, and those that it was asked to write."""

    inputs: list[Path]
    plot: Path | None
    ois_free: Path | None
    ois_table: Path | None
    profile: Path | None
    overwrite: bool

    @property
    def results(self) -> list[Path]:
        """The outputs other than the OIS-free video, which has its own checks."""
        return [file for file in (self.plot, self.ois_table, self.profile) if file is not None]


def _sync_inputs(
    video: Path, log: Path | None, lens: Path | None, frame_times: Path | None, ois: str | None
) -> list[Path]:
    """Return all files that `sync` may read, including those beside the video."""
    from stabilize.gyro.lens.library import folder_profiles
    from stabilize.gyro.locations import mars_tables, side_files
    from stabilize.gyro.readers.companions import log_files

    inputs = [video, *filter(None, (lens, frame_times)), *folder_profiles(lens), *([Path(ois)] if ois else [])]
    inputs += mars_tables(frame_times) if frame_times else ()
    return inputs + [file for one in (log, *side_files(video)) if one is not None for file in log_files(one)]


def _check_outputs(files: _SyncFiles, ois: str | None) -> None:
    """Refuse outputs that cannot be written, before the video is analysed."""
    from stabilize.gyro.readers.ois_table import OIS_OFF

    if ois == OIS_OFF and (files.ois_free or files.ois_table):
        option = "--ois-free" if files.ois_free else "--save-ois"
        raise UsageError(f"{option} needs the lens shift that --ois off ignores: remove one of the two")
    if files.plot is not None:
        from stabilize.gyro.plot import check_ending

        check_ending(files.plot)
    for index, output in enumerate(files.results):
        logs.check_output(output, [*files.inputs, *files.results[:index]], files.overwrite)


def _save_and_print(
    match: Match, notes: tuple[str, ...], files: _SyncFiles, *, as_json: bool, ignores_ois: bool
) -> None:
    """Write and print the results. Then fail if the log was refused, or if a requested file would have no content."""
    if files.plot is not None:
        from stabilize.gyro.plot import plot_sync

        plot_sync(match, files.plot, files.inputs, files.overwrite)
    ois_file = files.ois_table and _save_lens_shift(match, files.ois_table, files.inputs, files.overwrite)
    profile = files.profile and _save_profile(match, files.profile, files.inputs, files.overwrite)
    notes += logs.profile_notes(match) if profile else ()
    written = {"ois_free": files.ois_free, "ois_file": ois_file, "profile": profile, "plot": files.plot}
    _print_sync(match, notes, written, as_json=as_json, ignores_ois=ignores_ois)
    if not match.sync.accepted:
        raise typer.Exit(1)
    if files.ois_table and not ois_file:
        raise SyncError(f"{files.ois_table} was not written: no OIS was logged or found in the video")
    if files.profile and not profile:
        raise SyncError(f"{files.profile} was not written: this clip does not calibrate the camera; {logs.CLIP_ADVICE}")


def _print_sync(
    match: Match, notes: tuple[str, ...], written: dict[str, Path | None], *, as_json: bool, ignores_ois: bool
) -> None:
    """Print a synchronisation, and the files that were written, by their keys in the JSON."""
    if as_json:
        logs.say_json(logs.sync_facts(match, notes) | written)
        return
    labels = {"ois_free": "OIS-free", "ois_file": "OIS file", "profile": "profile", "plot": "plot"}
    # The JSON has all notes of the reader.
    lines = logs.sync_lines(match, (*notes, *match.log.warnings), ignores_ois=ignores_ois)
    for line in [*lines, *(f"{labels[key]:>9}  {file}" for key, file in written.items() if file is not None)]:
        logs.say(line)


def _save_profile(match: Match, target: Path, inputs: Iterable[Path | str], overwrite: bool) -> Path | None:
    """Write the camera profile. Return the file; None if the video has determined nothing."""
    from stabilize.gyro.lens import save_camera_profile

    if match.profile is None or not (match.profile.values or match.profile.axes):
        return None
    save_camera_profile(match.profile, target, inputs, overwrite)
    return target


def _save_lens_shift(match: Match, target: Path, inputs: Iterable[Path | str], overwrite: bool) -> Path | None:
    """Write the logged or the estimated shift on the clock of the log's file. Return the file; None without a shift."""
    from stabilize.gyro.estimate.diagnostics import lens_shift
    from stabilize.gyro.export import write_ois

    shift = lens_shift(match)
    if shift is None:
        return None
    write_ois(match.log.origin_s + match.sync.log_time(shift.time_s), shift.shift_px, target, inputs, overwrite)
    return target


def _named_log(argument: Path | None, option: Path | None) -> Path | None:
    """Return the log that was given after the video or with --gyro."""
    if argument is not None and option is not None:
        raise UsageError(f"two logs were given, {argument} and {option}: name only one")
    return argument or option


@app.command()
def export(  # noqa: PLR0917
    log: LogArg,
    output: Annotated[
        Path,
        typer.Option("--output", "-o", help="Output file: .gcsv for the log, .csv or .json for camera orientations."),
    ],
    video: Annotated[
        Path | None,
        typer.Option("--video", help="For .csv and .json: one orientation per frame of this video, in camera axes."),
    ] = None,
    columns: ColumnsOpt = None,
    gyro_units: UnitOpt = None,
    accel_units: AccelOpt = None,
    time_unit: TimeOpt = None,
    log_format: FormatOpt = None,
    overwrite: OverwriteOpt = False,
) -> None:
    """Convert a log for Gyroflow, or export camera orientations.

    Orientations are written as CSV or JSON, with the fields t_s, qw, qx, qy and qz.
    """
    from stabilize.gyro.export import write_gcsv, write_path
    from stabilize.gyro.lens.library import folder_profiles
    from stabilize.gyro.readers import read_log
    from stabilize.gyro.readers.companions import log_files

    suffix = output.suffix.lower()
    if suffix not in (".gcsv", ".csv", ".json"):
        raise UsageError(f"{output}: unsupported output format; use .gcsv, .csv or .json")
    if video is not None and suffix == ".gcsv":
        command = f"stabilize handover {quote(video)} --gyro {quote(log)} -o {quote(output)}"
        raise UsageError(f"--video applies only to .csv and .json; for a .gcsv on the video's clock, run: {command}")
    inputs = [*log_files(log), *([video, *folder_profiles(None)] if video else [])]
    logs.check_output(output, inputs, overwrite)
    gyro_log = read_log(log, logs.read_options(columns, gyro_units, accel_units, time_unit, log_format))
    if suffix == ".gcsv":
        write_gcsv(gyro_log, output, inputs, overwrite)
    else:
        time_s, R_world_cam = logs.orientation_path(gyro_log) if video is None else _video_path(gyro_log, video)
        write_path(time_s, R_world_cam, output, inputs, overwrite)
    logs.say(output)


@app.command()
def match(
    sources: Annotated[list[Path], typer.Argument(metavar="SRC", help="Videos, or folders to search recursively.")],
    folder: Annotated[Path, typer.Option("--logs", metavar="FOLDER", help="Folder to search for logs, recursively.")],
    output: Annotated[
        Path | None, typer.Option("--output", "-o", metavar="LIST.csv", help="Write a clip list for `stabilize batch`.")
    ] = None,
    overwrite: OverwriteOpt = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as JSON.")] = False,
) -> None:
    """Match videos to the gyroscope logs in a folder.

    The motion at the start and end of each video is compared with every log, so the clocks need not agree.
    """
    from stabilize.batches.jobs import clips
    from stabilize.batches.logs import list_of_logs
    from stabilize.files import write_bytes
    from stabilize.fusion.sync.folder import find_folder_logs, logs_at_risk
    from stabilize.settings.config import Config

    videos = [job.source for job in clips(sources, Path(), Config())]
    if output is not None:
        logs.check_output(output, [*sources, *videos, *logs_at_risk(folder, [output])], overwrite)
    with progress(not as_json, "videos") as step:
        found = find_folder_logs(videos, folder, step and (lambda done: step("compare", done, len(videos))))
    if output is not None:
        with file_errors():
            write_bytes(output, os.fsencode(list_of_logs(videos, found, output.parent)), overwrite=overwrite)
    pairs = zip(videos, found, strict=True)
    if as_json:
        logs.say_json([{"video": video} | (asdict(one) if one else {"log": None}) for video, one in pairs])
        return
    for video, one in pairs:
        logs.say(f"{video}: {_found(one)}")


def _found(one: FoundLog | None) -> str:
    if one is None:
        return "no matching log"
    doubt = "" if one.certain else ", uncertain"
    further = "".join(f"; another part of the video is in {other}" for other in one.others)
    return f"{one.log}, starting at {one.start_s:.2f} s{doubt}{further}"


def _video_path(log: GyroLog, video: Path) -> tuple[Float, Rotation]:
    """Times and orientations of the frames of a video. Raises SyncError if the log does not agree with it."""
    from stabilize.gyro.estimate import camera_orientation
    from stabilize.gyro.readers import Candidate

    match, _ = _match_video(video, [Candidate(log)], partial(measure_tracks, _inspect_video(video)))
    if not match.sync.accepted:
        raise SyncError(f"{log.source} does not match {video}: {match.sync.refusal_text}")
    assert match.timestamp_s is not None
    return match.timestamp_s, camera_orientation(match.log, match.sync).evaluate(match.capture_s)


def _track_and_sync(
    info: MediaInfo,
    synchronise: Callable[[Callable[[], Tracks]], tuple[Match, tuple[str, ...]]],
    files: _SyncFiles,
    *,
    quiet: bool,
) -> tuple[Match, tuple[str, ...]]:
    """Analyse the video and synchronise a log. The OIS-free video, if requested, is written from the same analysis."""
    from stabilize.fusion.sync.match import motion_tracks
    from stabilize.notes.note import as_notes
    from stabilize.pipeline.ois_free import plan_ois_free, write_ois_free

    if files.ois_free is None:
        return synchronise(partial(measure_tracks, info))
    plan = plan_ois_free(info, files.ois_free, [*files.inputs, *files.results], files.overwrite)
    with progress(not quiet) as step:
        motion = cache(partial(_measure_motion, info, step))  # on demand, so that a missing log is reported first
        match, notes = synchronise(lambda: motion_tracks(motion(), skipped_s=0.0))
        output_notes = as_notes(write_ois_free(plan, motion(), match, step))
    return match, (*notes, *(note.message for note in output_notes))


def _inspect_video(video: Path, *, is_whole_frame: bool = False) -> MediaInfo:
    """Return the video as `run` reads it. A profile includes any black bars. Raises InputError."""
    from stabilize.pipeline.source import inspect_video
    from stabilize.settings import DecodeConfig
    from stabilize.settings.config import Config

    return inspect_video(video, Config(decode=DecodeConfig(active_area="off" if is_whole_frame else "auto")))


def _match_video(
    video: Path,
    candidates: Iterable[Candidate],
    track_features: Callable[[], Tracks],
    focal_px: float | None = None,
    lens: Path | None = None,
    *,
    stated: StatedValues | None = None,
) -> tuple[Match, tuple[str, ...]]:
    """Return the first log that agrees with the video, else the last one compared, and notes on the others.

    Raises LogError if there is none, InputError if the video cannot be read.
    """
    from stabilize.gyro.estimate import match_logs

    match, notes = match_logs(candidates, track_features, focal_px, lens, stated=stated)
    if match is None:
        raise LogError(
            "; ".join(notes)
            or f"{video.name}: no gyroscope log in it or beside it; give the path of the log as the second argument"
        )
    return match, notes


def measure_tracks(info: MediaInfo) -> Tracks:
    """Matches between the frames of a video, from the same analysis that `run` uses."""
    from stabilize.fusion.sync.match import motion_tracks

    return motion_tracks(_measure_motion(info), skipped_s=0.0)


def _measure_motion(info: MediaInfo, progress: StageProgress | None = None) -> Motion:
    from stabilize.pipeline.analysis import measure
    from stabilize.settings import MotionConfig
    from stabilize.settings.config import Config

    motion, _ = measure(info, Config(motion=MotionConfig(mesh=False)), progress)
    return motion
