"""Measure the camera trajectory that `stabilize handover -o FILE.tum` exports.

Generated walks are compared with their ground truth, with and without the gyro log. Real walks are compared with
COLMAP's global mapper on every eighth frame, which needs `pip install pycolmap`. Exits with 1 if a generated walk's
error exceeds 3 % of its path length.
"""

from __future__ import annotations

import importlib
import io
import sys
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time

import av
import cv2
import numpy as np
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation

from samples import CLIPS, truth
from stabilize import Config
from stabilize.core import Float
from stabilize.handover.footage import Footage
from stabilize.handover.tum import tum_poses
from stabilize.pipeline.source import select_video
from stabilize.runtime.parallel import prepare_process

from ..arguments import make_parser, parse_names
from ..peers import WORK
from ..quality.depth_runs import generated_file, log_file
from ..scenes import clip_file

GENERATED = ("near-lane", "near-market", "near-arcade", "near-stalls")
REAL = ("corridor", "citywalk", "brickpath", "walkin")
REAL_S = 8.0
TARGET_PERCENT = 3.0
BOB_SIGMA_FRAMES = 8  # of the Gaussian whose mean is subtracted; it leaves the steps, and most of the sway
COLMAP_EVERY, COLMAP_FEATURES, COLMAP_OVERLAP = 8, 1200, 4


@dataclass(frozen=True, slots=True)
class Poses:
    """Camera-to-world poses, and the camera's focal length."""

    position: Float
    R_world_cam: Float
    focal_px: float

    def relative(self, frames: slice | list[int]) -> Poses:
        """Return some of the poses, in the axes of the first of them."""
        position, R = self.position[frames], self.R_world_cam[frames]
        return Poses((position - position[0]) @ R[0], R[0].T @ R, self.focal_px)


def export(video: Path, log: Path | None) -> tuple[Poses, str]:
    """Return the exported poses, and table cells with the use of the log, the confidence and the processor time."""
    config = replace(Config(), part=replace(Config().part, end_s=REAL_S))
    footage = Footage(select_video(video, config), config, log)
    gyro = "used" if footage.rotation is not None else "rejected" if log else "none"
    start_s = process_time()
    trajectory = footage.trajectory
    cost_ms = 1e3 * (process_time() - start_s) / len(trajectory.position)
    rows = np.loadtxt(io.StringIO(tum_poses(footage)))
    focal_px = trajectory.focal * footage.geometry.half_long_px
    poses = Poses(rows[:, 1:4], Rotation.from_quat(rows[:, 4:]).as_matrix(), focal_px)
    return poses, f"{gyro} | {trajectory.confidence.mean():.2f} | {cost_ms:.0f}"


def rms(vectors: Float) -> float:
    """Return the root mean square length of vectors (n, 3)."""
    return float(np.sqrt((vectors**2).sum(axis=1).mean()))


def position_error_percent(ours: Float, reference: Float) -> float:
    """Return the RMS error after similarity alignment (Umeyama 1991), relative to the reference's path length."""
    a, b = ours - ours.mean(axis=0), reference - reference.mean(axis=0)
    u, values, vt = np.linalg.svd(b.T @ a)
    signs = np.array([1, 1, np.sign(np.linalg.det(u @ vt))])
    aligned = (values @ signs) / max((a**2).sum(), 1e-30) * a @ ((u * signs) @ vt).T
    return 100 * rms(aligned - b) / float(np.linalg.norm(np.diff(reference, axis=0), axis=1).sum())


def bob_error_percent(ours: Float, true: Float) -> float:
    """Return the RMS error of the high-passed position relative to the true one. Only the scale is aligned."""
    error = ours * (ours * true).sum() / max((ours**2).sum(), 1e-30) - true
    inner = slice(3 * BOB_SIGMA_FRAMES, -3 * BOB_SIGMA_FRAMES)
    wrong, bob = (rms((one - gaussian_filter1d(one, BOB_SIGMA_FRAMES, axis=0))[inner]) for one in (error, true))
    return 100 * wrong / bob


def compare(ours: Poses, reference: Poses) -> str:
    """Return table cells: position error, largest rotation error, and both focal lengths."""
    angle = Rotation.from_matrix(ours.R_world_cam.transpose(0, 2, 1) @ reference.R_world_cam).magnitude()
    error = position_error_percent(ours.position, reference.position)
    return f"{error:.2f} | {np.degrees(angle.max()):.2f} | {ours.focal_px:.0f} | {reference.focal_px:.0f}"


def run_colmap(video: Path, frames: int) -> tuple[list[int], Poses]:
    """Return the frames that COLMAP registers, and their poses. It gets nothing from the stabiliser."""
    colmap = importlib.import_module("pycolmap")
    colmap.logging.minloglevel = 2
    with TemporaryDirectory() as name, av.open(str(video)) as container:
        database, images, cpu = Path(name, "database"), Path(name, "images"), colmap.Device.cpu
        images.mkdir()
        for index, frame in islice(enumerate(container.decode(video=0)), 0, frames, COLMAP_EVERY):
            cv2.imwrite(str(images / f"{index:05}.png"), frame.to_ndarray(format="gray"))
        extraction = colmap.FeatureExtractionOptions(num_threads=1, sift={"max_num_features": COLMAP_FEATURES})
        reader = colmap.ImageReaderOptions(camera_model="SIMPLE_PINHOLE")
        single = colmap.CameraMode.SINGLE
        colmap.extract_features(
            database, images, camera_mode=single, reader_options=reader, extraction_options=extraction, device=cpu
        )
        matching = colmap.FeatureMatchingOptions(num_threads=1)
        pairing = colmap.SequentialPairingOptions(overlap=COLMAP_OVERLAP, quadratic_overlap=True, num_threads=1)
        colmap.match_sequential(database, matching_options=matching, pairing_options=pairing, device=cpu)
        models = colmap.global_mapping(
            database, images, name, colmap.GlobalPipelineOptions(num_threads=1, random_seed=0)
        )
    if not models:
        raise SystemExit(f"{video}: COLMAP found no reconstruction")
    views = sorted((view for view in models[0].images.values() if view.has_pose), key=lambda view: view.name)
    position = np.array([view.projection_center() for view in views])
    R_world_cam = np.array([view.cam_from_world().rotation.matrix().T for view in views])
    return [int(view.name[:5]) for view in views], Poses(position, R_world_cam, float(views[0].camera.params[0]))


def measure_generated(name: str) -> bool:
    """Print the rows of a generated walk, and return whether it meets the target."""
    folder, true, errors = WORK / "depth", truth(CLIPS[name]), []
    reference = Poses(true.position_m, true.R_world_cam, true.K[0, 0, 0]).relative(slice(None))
    for log in (None, log_file(name, folder)):
        poses, facts = export(generated_file(CLIPS[name], folder), log)
        ours = poses.relative(slice(None))
        bob = bob_error_percent(ours.position, reference.position)
        print(f"| {name} | {bob:.1f} | {compare(ours, reference)} | {facts} |", flush=True)
        errors.append(position_error_percent(ours.position, reference.position))
    return max(errors) < TARGET_PERCENT


def measure_real(name: str) -> None:
    """Print the row of a real walk. COLMAP's result is cached."""
    ours, facts = export(clip_file(name), None)
    store = WORK / "trajectory" / f"{name}.npz"
    if not store.exists():
        frames, poses = run_colmap(clip_file(name), len(ours.position))
        store.parent.mkdir(parents=True, exist_ok=True)
        np.savez(store, frames=frames, position=poses.position, R=poses.R_world_cam, focal_px=poses.focal_px)
    with np.load(store) as data:
        frames, poses = data["frames"].tolist(), Poses(data["position"], data["R"], float(data["focal_px"]))
    cells = compare(ours.relative(frames), poses.relative(slice(None)))
    print(f"| {name} | {len(frames)} | {cells} | {facts} |", flush=True)


def main() -> int:
    """Print both tables."""
    names = parse_names(make_parser("features.trajectory", __doc__), (*GENERATED, *REAL), "clips")
    prepare_process()
    columns = "position (%) | rotation (deg) | focal (px) | reference focal (px) | gyro log | confidence"
    print(f"| clip | bob (%) | {columns} | time (ms/frame) |")
    met = [measure_generated(name) for name in names if name in GENERATED]
    print(f"\n| clip | frames of COLMAP | {columns} | time (ms/frame) |")
    for name in names:
        if name in REAL:
            measure_real(name)
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
