"""Stabilise a shot without pixels: pass its exact motion through fusion and the solver."""

import time
from fractions import Fraction

import numpy as np

from stabilize.config import Config
from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.path.similarity import SimilarityPath
from stabilize.pipeline.parameters import Parameters
from stabilize.pipeline.route import solve_motion

from .cases import HEIGHT, WIDTH, Shot

UNIT_PX = WIDTH / 2
GRID = np.array([complex(x, y) / 3 for x in (-WIDTH, 0, WIDTH) for y in (-HEIGHT, 0, HEIGHT)])
MESH_NODES = (10, 17)
# The motion is exact, but states the quality of a well-tracked clip, because fusion weighs it by these values.
COVERAGE, RESIDUAL_PX, ERROR_PX = 0.9, 0.1, 0.01


def exact_motion(shot: Shot) -> Motion:
    """Return what a perfect analysis of the shot would give."""
    scale, centre = shot.filmed.T
    factor, shift = scale[:-1] / scale[1:], -np.diff(centre) / scale[1:] / UNIT_PX
    pairs = len(shift)
    columns = np.column_stack([factor, 1j * factor, shift])
    is_still = (np.diff(shot.filmed, axis=0) == 0).all(axis=1)
    return Motion(
        Timeline(np.arange(pairs + 1, dtype=np.int64), Fraction(1, shot.fps)),
        FrameGeometry(WIDTH, HEIGHT),
        H_next_prev=np.stack([columns.real, columns.imag, np.tile([0, 0, 1], (pairs, 1))], axis=1),
        mesh=np.zeros((pairs, *MESH_NODES, 2), np.float16),
        status=np.full(pairs, PairStatus.OK, np.uint8),
        model=np.where(is_still, MotionModel.STILL, MotionModel.HOMOGRAPHY).astype(np.uint8),
        coverage=np.full(pairs, COVERAGE, np.float32),
        residual=np.full(pairs, RESIDUAL_PX / UNIT_PX, np.float32),
        match_residual=np.zeros((pairs, 6, 8, 2), np.float16),
        error=np.full(pairs, ERROR_PX / UNIT_PX, np.float32),
        duplicate=shot.duplicate[1:].astype(np.float32),
    )


def solve_shot(shot: Shot, config: Config, parameters: Parameters | None = None) -> tuple[np.ndarray, float]:
    """Return the output's poses (n, 2), and the CPU seconds of the solve stage."""
    motion = exact_motion(shot)
    start_s = time.process_time()
    path = solve_motion(motion, config, parameters=parameters or Parameters()).path
    cpu_s = time.process_time() - start_s
    if not isinstance(path, SimilarityPath):
        raise TypeError("this solver's path can be scored only with --render")
    # Fit a similarity to the whole warp, so that the wobble correction counts too.
    source = path.source_points(slice(0, len(shot.filmed)), np.column_stack([GRID.real, GRID.imag]) / UNIT_PX)
    source_px = UNIT_PX * (source[..., 0] + 1j * source[..., 1])
    factor = (source_px * GRID.conj()).sum(axis=1) / np.vdot(GRID, GRID)
    crop = np.column_stack([factor, source_px.mean(axis=1)])
    return shot.cropped(crop), cpu_s
