"""Compare the camera trajectory that is exported as a .tum file with the ground truth of generated walks."""

import io
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation

from samples import CLIPS, sample_log, truth, write_clip, write_log
from stabilize import Config
from stabilize.core import Float
from stabilize.handover.footage import Footage
from stabilize.handover.tum import tum_poses
from stabilize.pipeline.source import select_video

from ..quality.depth_truth import WALKS
from ..study import TEXT, Results, Study, table

BOB_SIGMA_FRAMES = 8  # of the Gaussian whose mean is subtracted; it leaves the steps, and most of the sway


@dataclass(frozen=True, slots=True)
class Poses:
    """Camera-to-world poses, and the camera's focal length."""

    position: Float
    R_world_cam: Float
    focal_px: float

    def relative(self) -> Poses:
        """Return the poses in the axes of the first one."""
        R = self.R_world_cam
        return Poses((self.position - self.position[0]) @ R[0], R[0].T @ R, self.focal_px)


def export(video: Path, log: Path | None) -> Poses | None:
    """Return the exported poses, or None if the synchronisation rejects the log."""
    footage = Footage(select_video(video, Config()), Config(), log)
    if log and footage.synchronise().rotation is None:
        return None
    rows = np.loadtxt(io.StringIO(tum_poses(footage)))
    focal_px = footage.fit_trajectory().focal * footage.geometry.half_long_px
    return Poses(rows[:, 1:4], Rotation.from_quat(rows[:, 4:]).as_matrix(), focal_px).relative()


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


def compare(ours: Poses, true: Poses) -> dict[str, float]:
    """Return the errors and both focal lengths."""
    angle = Rotation.from_matrix(ours.R_world_cam.transpose(0, 2, 1) @ true.R_world_cam).magnitude()
    return {
        "position_percent": position_error_percent(ours.position, true.position),
        "bob_percent": bob_error_percent(ours.position, true.position),
        "rotation_deg": float(np.degrees(angle.max())),
        "focal_px": ours.focal_px,
        "true_focal_px": true.focal_px,
    }


def measure(name: str, folder: Path) -> dict[str, dict[str, float]]:
    """Compare a walk without ("no") and with ("yes") its gyro log."""
    video, log, true = folder / "walk.mp4", folder / "log.csv", truth(CLIPS[name])  # walk.csv would always be used
    write_clip(CLIPS[name], video, preset="veryfast", files=False)
    write_log(sample_log(CLIPS[name]), log)
    reference = Poses(true.position_m, true.R_world_cam, true.K[0, 0, 0]).relative()
    exported = {"no": export(video, None), "yes": export(video, log)}
    return {with_log: compare(poses, reference) for with_log, poses in exported.items() if poses}


def errors(results: Results) -> str:
    """Write the largest errors of any walk, without and with a log."""
    by_log: dict[str, list[list[float]]] = {}
    for walk in results.values():
        for log, result in walk.items():
            *pose_errors, focal_px, true_focal_px = result.values()
            by_log.setdefault(log, []).append([*pose_errors, 100 * abs(focal_px / true_focal_px - 1)])
    columns = {"gyro log": TEXT, "walks": 0, "position error (%)": 2, "bob error (%)": 1}
    columns |= {"rotation error (degrees)": 2, "focal length error (%)": 1}
    return table(columns, ([log, len(rows), *np.max(rows, axis=0)] for log, rows in by_log.items()))


STUDY = Study(WALKS, measure, {"trajectory": errors})
