"""Reader of the files of Deep Online Fused Video Stabilization (Shi et al. 2022): gyroscope, lens shift, frames.

The dataset has one folder per clip, with the video, `gyro_log_ID.txt`, `ois_log_ID.txt`, `frame_timestamps_ID.txt` and
`calib.txt`. The names `X_gyro.txt`, `X_ois.txt` and `X_frame.txt` are read as well.
"""

import json
from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.files import read_text
from stabilize.gyro.errors import LogError, file_errors
from stabilize.gyro.lens.model import simple_lens
from stabilize.gyro.locations import DVS_LOG_START, file_beside, is_text_name, only_text_file
from stabilize.gyro.log import Float, GyroLog, OisLog
from stabilize.gyro.log_stamps import with_stamps
from stabilize.gyro.readers.assemble import add_from_file, read_columns, with_note
from stabilize.gyro.readers.frame_rows import fill_lost_rows, rows_of_frames
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.tables.cells import number
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.table import TextForm, read_table
from stabilize.gyro.readers.units import READOUT_MAX_S
from stabilize.gyro.timing import FrameStamps, Line, Moment, mid_exposure_s

GYRO_END, OIS_END, FRAME_END = "_gyro.txt", "_ois.txt", "_frame.txt"
GYRO_START, OIS_START, FRAME_START = DVS_LOG_START, "ois_log", "frame_timestamps"
CALIBRATION, CALIBRATION_BYTES_MAX = "calib.txt", 1 << 16
FLOW_FOLDERS = ("flo", "flo_back")  # of a clip, with one file per frame
FRAME_SIZE = (1920, 1080)
_FORM = TextForm(None, 0)
SHIFT_MAX_COUNTS = 400.0  # of lens shift: a tenth of the frame's width, a few times that of phones
# The original program swaps x and y. For the back camera of a phone that lies on its side, top to the left, that is
# x right = -y, y down = -x, z forward = -z; the signs make it a rotation.
_R_CAM_PHONE = np.array([[0.0, -1, 0], [-1, 0, 0], [0, 0, -1]])


def sniff(head: bytes, path: Path) -> bool:
    """Whether the name is that of a gyroscope's file and the first row has five or six numbers."""
    cells = head.lstrip().split(b"\n", 1)[0].decode("latin-1").split()
    if len(cells) not in (5, 6) or any(number(cell) is None for cell in cells):
        return False
    # Other programs call their logs gyro_log, too; these have two integer clocks around the rates.
    authors = is_text_name(path.name, GYRO_START) and cells[0].isdecimal() and cells[4].isdecimal() and len(cells) == 6
    return authors or path.name.endswith(GYRO_END[1:])


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read t_us wx wy wz arrival_us frame, in rad/s and the phone's axes, whose x and y are swapped in the frame; also
    lens shift, frame times, readout time and focal length from the files beside it, if they are usable."""
    columns = Columns(0, (1, 2, 3), None, 1e-6, 1.0, None, "DVS: us, rad/s")
    log = read_columns(path, "dvs", _FORM, columns, options)
    log = replace(log, axes="phone, x and y swapped in the image", R_cam_gyro=_R_CAM_PHONE.copy())
    for beside, add in zip(companions(path), (_with_ois, _with_frames, _with_lens), strict=True):
        log = log if beside is None else add_from_file(log, beside, add)
    return log


def companions(path: Path) -> tuple[Path | None, Path | None, Path | None]:
    """Return the files of lens shift, frames and calibration that belong to a gyroscope's file."""
    if path.name.endswith(GYRO_END):
        stem = path.name.removesuffix(GYRO_END)
        return file_beside(path, stem + OIS_END), file_beside(path, stem + FRAME_END), None
    if not is_text_name(path.name, GYRO_START):
        return None, None, None
    ending, alone = path.name.removeprefix(GYRO_START), clip_log(path.parent) is not None
    # The authors' loader ignores the IDs, so they need not be equal where the folder holds one clip.
    ois, frames = (
        file_beside(path, start + ending) or (only_text_file(path.parent, start) if alone else None)
        for start in (OIS_START, FRAME_START)
    )
    return ois, frames, file_beside(path, CALIBRATION)


def clip_log(folder: Path) -> Path | None:
    """Return the gyroscope's file in the folder of one clip; None where there is none, or several."""
    return only_text_file(folder, GYRO_START)


def gyroscope_of(path: Path) -> Path | None:
    """Return the gyroscope's file that a file of lens shift or frames belongs to; None for any other file."""
    names = [GYRO_START + path.name.removeprefix(s) for s in (OIS_START, FRAME_START) if is_text_name(path.name, s)]
    if names:
        return file_beside(path, names[0]) or clip_log(path.parent)
    names = [path.name.removesuffix(end) + GYRO_END for end in (OIS_END, FRAME_END) if path.name.endswith(end)]
    return file_beside(path, names[0]) if names else None


def _with_ois(log: GyroLog, path: Path) -> GyroLog:
    """Read frame ois_x ois_y t_ns, sorted by time, without duplicate times."""
    values = read_table(path, _FORM, (3, 1, 2), required=3).values
    _, rows = np.unique(values[:, 0], return_index=True)
    ois = OisLog(_seconds(values[rows, 0], log.origin_s), values[rows, 1:3])
    if len(ois.time_s) < 2 or not np.all(np.abs(ois.shift) < SHIFT_MAX_COUNTS):
        raise LogError(f"{path.name}: too few lens shift samples ({len(ois.time_s)}), or some are out of range")
    return with_note(replace(log, ois=ois), f"lens shift from {path.name}")


def _with_frames(log: GyroLog, path: Path) -> GyroLog:
    """Read t_ns exposure_ns focus readout_ns t_ois_ns zoom frame. Both times are the end of the first line's exposure,
    on the clocks of the gyroscope and of the lens."""
    table = read_table(path, _FORM, (0, 3, 1, 4), required=0).values
    table[~np.isfinite(table).all(axis=1)] = np.nan
    if np.isfinite(table[:, 0]).sum() < max(len(table) / 2, 2):
        raise LogError(f"{path.name}: has too few rows with the times of a frame")
    rows = fill_lost_rows(rows_of_frames(np.column_stack([table, np.full(len(table), np.nan)])))
    time_ns, readout_ns, exposure_ns, ois_ns, _ = rows.T
    is_intact = np.isfinite(exposure_ns)
    if not is_intact.any():
        raise LogError(f"{path.name}: frame times do not increase")
    exposure_ns = np.where(is_intact, exposure_ns, np.nanmedian(exposure_ns))
    readout_s = float(np.nanmedian(readout_ns)) * 1e-9
    if not 0 <= readout_s <= READOUT_MAX_S:
        raise LogError(f"{path.name}: a rolling-shutter readout time of {readout_s * 1e3:.4g} ms is implausible")
    exposures_s, readouts_s = exposure_ns * 1e-9, np.full(len(time_ns), readout_s)
    stamps = FrameStamps(_seconds(time_ns, log.origin_s), Line.FIRST, Moment.END, None, exposures_s, readouts_s)
    frame_time_s = mid_exposure_s(stamps)
    if np.any(np.diff(frame_time_s) <= 0):
        raise LogError(f"{path.name}: frame times do not increase")
    if frame_time_s[0] > log.time_s[-1] or frame_time_s[-1] < log.time_s[0]:
        raise LogError(f"{path.name}: its frames were not recorded during the gyroscope log")
    ois = log.ois and replace(log.ois, time_s=log.ois.time_s + float(np.nanmedian(time_ns - ois_ns)) * 1e-9)
    log = with_stamps(replace(log, readout_s=readout_s, ois=ois), stamps)
    return with_note(log, f"readout {readout_s * 1e3:.2f} ms and {len(frame_time_s)} frame times from {path.name}")


def _with_lens(log: GyroLog, path: Path) -> GyroLog:
    """Read JSON whose `fov` is the frame's width over the focal length."""
    with file_errors():
        text = read_text(path, CALIBRATION_BYTES_MAX, "calibration")
    try:
        focal_px = FRAME_SIZE[0] / float(json.loads(text)["fov"])
    except (ValueError, TypeError, KeyError, ArithmeticError, RecursionError) as error:
        raise LogError(f"{path.name}: states no field of view (fov)") from error
    lens = simple_lens(*FRAME_SIZE, focal_px)
    return with_note(replace(log, camera_lens=lens), f"focal length from {path.name}")


def _seconds(nanoseconds: Float, origin_s: float) -> Float:
    return (nanoseconds - origin_s * 1e9) * 1e-9
