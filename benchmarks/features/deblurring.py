"""Measure `--deblur`: against the ground truth of blurred clips, and by the pulse and the cost on real ones.

For the ground truth, the sharp original is rendered along the path of its blurred version.
"""

from collections.abc import Collection
from dataclasses import replace
from pathlib import Path
from statistics import fmean, geometric_mean

import numpy as np

from stabilize.core import StablePath, UInt8
from stabilize.metrics.robust.pulse import sharpness_deviations, sharpness_levels
from stabilize.rendering.compose import COMPOSERS, Composer
from stabilize.rendering.restore.deblur import with_deblurring
from stabilize.video.probe import probe

from ..judge import frames as gray_frames
from ..peers import REAL_CLIPS, Encoder, cost, cut_clip, our_command
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table
from ..tracks import track_acceleration
from .continuous_blur import Edit, flicker, poles, read_excerpt, write_scene
from .held_out import Figures, judge_frames
from .render import render_luma, solve_clip
from .shake_blur import blur_some, blurred_frames

ISOLATED_FRAMES, CONTINUOUS_FRAMES, REAL_FRAMES = 40, 60, 240
INNER = slice(8, -8)  # of the rows and columns
WITHOUT, WITH = "without", "with `--deblur`"
ENCODER = Encoder("veryfast")
# By what each shows: its clip, and what is added to it. No parameter was chosen on their continuous blur.
CONTINUOUS: dict[str, tuple[str, Edit | None]] = {
    "pedestrians": ("plaza", None),
    "a person and a dog on grass": ("viewing/lawn.mp4", None),
    "birds in water": ("flamingos", None),
    "water that fills the frame": ("everyday/swimdog.mp4", None),
    "leaves and branches": ("hard/deer.mp4", None),
    "a walk with parallax": ("walkin", None),
    "traffic": ("everyday/traffic.mp4", None),
    "added flicker": ("brickpath", flicker),
    "added poles with parallax": ("hard/roadside.mp4", poles),
}
PULSING = (
    *("corridor", "noticeboards", "dusk", "everyday/sofa.mp4", "real_gyro/phone/walk301.mp4", "courtyard", "rover"),
)
FULL_HD_CLIP, FULL_HD_PX = "viewing/lawn.mp4", 1920


def measure(case: str, folder: Path) -> object:
    """Measure a case of the form KIND:NAME."""
    kind, name = case.split(":")
    return {"isolated": isolated, "continuous": continuous, "real": real, "1080p": full_hd}[kind](name, folder)


def isolated(clip: str, folder: Path) -> dict[str, Figures]:
    """Score the frames that were blurred, without and with `--deblur`."""
    sharp, blurred = blur_some(clip_file(clip), ISOLATED_FRAMES, folder)
    truth, *outputs = _render_all(sharp, blurred, blurred_frames(ISOLATED_FRAMES))
    return {name: judge_frames(output, truth) for name, output in zip((WITHOUT, WITH), outputs, strict=True)}


def continuous(scene: str, folder: Path) -> dict[str, float]:
    """Score every frame of a clip that is blurred throughout."""
    clip, edit = CONTINUOUS[scene]
    sharp, blurred = write_scene(read_excerpt(clip_file(clip), CONTINUOUS_FRAMES), folder, edit)
    truth, plain, deblurred = _render_all(sharp, blurred, range(CONTINUOUS_FRAMES))
    before_db, after_db = (_psnr_db(output, truth) for output in (plain, deblurred))
    return {
        "psnr_db": float(before_db.mean()),
        "gain_db": float(np.mean(after_db - before_db)),
        "worst_db": float(np.min(after_db - before_db)),
        "pulse_ratio": _pulse(deblurred, 30) / _pulse(plain, 30),
    }


def real(clip: str, folder: Path) -> dict[str, dict[str, float]]:
    """Run the command on a clip whose sharpness pulses, without and with `--deblur`."""
    source = cut_clip(clip_file(clip), folder, REAL_FRAMES)
    results, fps = _costs(source, folder), float(probe(source).video.average_rate)
    for name, result in results.items():
        output = _output(name, folder)
        result |= {
            "pulse": _pulse(list(gray_frames(output)), fps),
            "acceleration_px": track_acceleration(output).mean_px,
        }
    return results


def full_hd(version: str, folder: Path) -> dict[str, dict[str, float]]:
    """Measure the cost on a sharp clip of 1080p, or on its blurred version."""
    source = clip_file(FULL_HD_CLIP)
    if version == "blurred":
        source = write_scene(read_excerpt(source, CONTINUOUS_FRAMES, FULL_HD_PX), folder)[1]
    return _costs(source, folder)


def _costs(source: Path, folder: Path) -> dict[str, dict[str, float]]:
    costs = {
        name: cost(our_command(source, _output(name, folder), ENCODER, options))
        for name, options in ((WITHOUT, ()), (WITH, ("--deblur",)))
    }
    return {name: {"processor_s": one.processor_s} for name, one in costs.items()}


def _output(method: str, folder: Path) -> Path:
    return folder / ("deblurred.mp4" if method == WITH else "plain.mp4")


def _render_all(sharp: Path, blurred: Path, scored: Collection[int]) -> list[list[UInt8]]:
    """Return some frames of the ground truth, of the plain output and of the deblurred one."""
    path, crop = solve_clip(blurred), COMPOSERS["crop"]
    versions = (sharp, crop), (blurred, crop), (blurred, with_deblurring(crop))
    return [_render(file, path, composer, scored) for file, composer in versions]


def _render(file: Path, path: StablePath, composer: Composer, scored: Collection[int]) -> list[UInt8]:
    """Return the luma of the scored frames, without composing the others."""
    selective = replace(
        composer, fill=lambda window, *rest: composer.fill(window, *rest) if window.centre.index in scored else None
    )
    return [luma[INNER, INNER] for index, luma in enumerate(render_luma(file, path, selective)) if index in scored]


def _psnr_db(lumas: list[UInt8], truth: list[UInt8]) -> np.ndarray[tuple[int], np.dtype[np.float64]]:
    errors = [np.mean(np.square(luma.astype(np.float32) - true)) for luma, true in zip(lumas, truth, strict=True)]
    return np.asarray(10 * np.log10(255**2 / np.array(errors)), np.float64)


def _pulse(lumas: list[UInt8], fps: float) -> float:
    """Return the pulse of one shot, as `stabilize metrics` defines it."""
    levels = np.array([sharpness_levels(luma) for luma in lumas])
    deviations = sharpness_deviations(np.arange(len(lumas)) / fps, levels, np.zeros(len(lumas), bool))
    return float(np.sqrt(np.mean(deviations**2)))


def _of_kind(results: Results, kind: str) -> Results:
    return {case.split(":")[1]: result for case, result in results.items() if case.startswith(f"{kind}:")}


def _ratio(result: Results, metric: str) -> float:
    return float(result[WITH][metric] / result[WITHOUT][metric])


def isolated_table(results: Results) -> str:
    """Write the medians over the clips."""
    cases = _of_kind(results, "isolated")
    rows = method_rows(cases, ("psnr_db", "ssim", "gradient"))
    frames = f"the blurred frames among the first {ISOLATED_FRAMES}"
    caption = f"The table has medians over {len(cases)} real clips, for {frames}."
    return f"{caption}\n\n{table({'method': TEXT, 'PSNR (dB)': 1, 'SSIM': 2, 'gradient energy': 2}, rows)}"


def continuous_table(results: Results) -> str:
    """Write the gain of each scene, and of all."""
    cases, metrics = _of_kind(results, "continuous"), ("psnr_db", "gain_db", "worst_db", "pulse_ratio")
    rows = [[scene, *(case[metric] for metric in metrics)] for scene, case in cases.items()]
    if rows:
        psnr_db, gain_db, worst_db, pulse_ratio = list(zip(*rows, strict=True))[1:]
        rows.append(["**all**", fmean(psnr_db), fmean(gain_db), min(worst_db), geometric_mean(pulse_ratio)])
    columns = {"PSNR without (dB)": 1, "mean gain (dB)": 2, "gain of the worst frame (dB)": 2, "pulse ratio": 2}
    return table({"scene": TEXT, **columns}, rows)


def real_table(results: Results) -> str:
    """Write the results of each real clip over those of a plain run, and the cost at 1080p."""
    metrics = "pulse", "acceleration_px", "processor_s"
    cases = {Path(clip).stem: case for clip, case in _of_kind(results, "real").items()}
    values = {
        f"`{clip}`": [case[WITHOUT]["pulse"], *(_ratio(case, one) for one in metrics)] for clip, case in cases.items()
    }
    if values:
        values["**geometric mean**"] = [geometric_mean(column) for column in zip(*values.values(), strict=True)]
    for version, case in _of_kind(results, "1080p").items():
        values[f"1080p, {version}"] = [np.nan, np.nan, np.nan, _ratio(case, "processor_s")]
    columns = {"pulse without": 2, "pulse ratio": 2, "track acceleration ratio": 2, "CPU time ratio": 2}
    return table({"clip": TEXT, **columns}, [[name, *row] for name, row in values.items()])


CASES = (
    *(f"continuous:{scene}" for scene in CONTINUOUS),
    *(f"real:{clip}" for clip in PULSING),
    *("1080p:blurred", "1080p:sharp"),
    *(f"isolated:{clip}" for clip in REAL_CLIPS),
)
STUDY = Study(CASES, measure, {"deblurring": isolated_table, "continuous-blur": continuous_table, "pulse": real_table})
