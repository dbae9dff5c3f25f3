"""Compose the README's image of the stages from the panels of `inspect` and one plot of `gyro sync`."""

import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np

from stabilize import Config, analyse
from stabilize.charts.panels import Chart, Panel, render_image
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.estimate import match_logs
from stabilize.gyro.plot import sync_chart
from stabilize.gyro.readers import Candidate, read_log
from stabilize.inspection.drawing import BACKGROUND, LINE_PX
from stabilize.inspection.layout import GAP_PX
from stabilize.inspection.timeline import run_panels
from stabilize.pipeline import solve_video

OPTIONS = ("--flow", "dis", "--full-frame", "--show", "tracks,flow,mesh,crop,fill,output", "--at", "2.3")
PANEL_WIDTH_PX, PLOT_HEIGHT_PX, QUALITY = 344, 130, 88
Y_AXIS = 1  # index of the plots of the yaw rate and of the vertical position


def decode(data: bytes) -> np.ndarray:
    """Return the RGB pixels of an image file."""
    return np.asarray(cv2.imdecode(np.frombuffer(data, np.uint8), cv2.IMREAD_COLOR_RGB))


def panel_rows(clip: Path) -> tuple[np.ndarray, np.ndarray]:
    """Run `inspect`, and return its two rows of panels without the heading."""
    file = clip.with_suffix(".png")
    command = [sys.executable, "-m", "stabilize", "inspect", str(clip), "-o", str(file), "-q", *OPTIONS]
    subprocess.run([*command, "--panel-size", str(PANEL_WIDTH_PX)], check=True)
    sheet = decode(file.read_bytes())
    last_column = sheet[:, -GAP_PX - PANEL_WIDTH_PX : -GAP_PX]
    is_image_row = (last_column != BACKGROUND).any(axis=2).mean(axis=1) > 0.98
    image_tops = np.flatnonzero(~is_image_row[:-1] & is_image_row[1:]) + 1
    first, second = image_tops[-2:] - LINE_PX - GAP_PX  # each image has a title above it
    return sheet[first : second + GAP_PX], sheet[second:]


def gyro_plot(clip: Path) -> Panel:
    """Return the yaw rates of `gyro sync --plot`."""
    log = read_log(clip.with_suffix(".csv"))
    match, _ = match_logs([Candidate(log)], lambda: motion_tracks(analyse(clip)))
    assert match is not None and match.sync.accepted
    return replace(sync_chart(match).panels[Y_AXIS], title="Yaw (°/s)")


def path_plot(clip: Path) -> Panel:
    """Return the vertical camera path of a default run, from the timeline of `inspect`."""
    _, solution = solve_video(clip, Config())
    return replace(run_panels(solution)[Y_AXIS], title="Path y (px)")


def stage_image(clip: Path) -> bytes:
    """Return a WebP image with three rows: motion estimation, gyro and path, and full-frame rendering."""
    motion, rendering = panel_rows(clip)
    plots = (replace(plot(clip), height_px=PLOT_HEIGHT_PX) for plot in (gyro_plot, path_plot))
    charts = np.hstack([decode(render_image(Chart([plot], width_px=motion.shape[1] // 2))) for plot in plots])
    image = cv2.cvtColor(np.vstack([motion, charts, rendering]), cv2.COLOR_RGB2BGR)
    return cv2.imencode(".webp", image, [cv2.IMWRITE_WEBP_QUALITY, QUALITY])[1].tobytes()
