"""Turn real 360-degree footage by known rotations with FFmpeg's `v360`, and measure how much of the shake remains."""

from pathlib import Path

import numpy as np
from scipy.signal import butter, sosfiltfilt
from scipy.spatial.transform import Rotation

import stabilize
from stabilize.core import Motion
from stabilize.path.rotation.sphere_path import SpherePath

from ..judge import Float, smooth
from ..peers import CLIPS, FFMPEG, Encoder, call
from ..study import TEXT, Results, Study, table

FOOTAGE = CLIPS.with_name("sphere")
RATE, SECONDS, WIDTH_PX = 30, 10, 1024
BLACK_FRAMES = 2  # at the start of the drone's clip
SHAKE_DEG, SHAKE_HZ = 2.0, (1, 8)
TIME_S = np.arange(RATE * SECONDS) / RATE
CASES = {  # the file, and the intended turn about x, y and z in degrees
    "still camera": ("tagged.webm", (0, 0, 0)),
    "the same through a full turn": ("tagged.webm", (0, 360, 0)),
    "the same over a pole": ("tagged.webm", (180, 0, 0)),
    "flying drone": ("drone.mp4", (0, 0, 0)),
    "hand-held camera": ("theta_handheld.mp4", (0, 0, 0)),
}


def random_shake(seed: int) -> Rotation:
    """Return band-limited noise with an RMS angle of SHAKE_DEG."""
    noise = np.random.default_rng(seed).standard_normal((3 * len(TIME_S), 3))
    band = np.split(sosfiltfilt(butter(4, SHAKE_HZ, "bandpass", fs=RATE, output="sos"), noise, axis=0), 3)[1]
    return Rotation.from_rotvec(SHAKE_DEG * band / rms(np.linalg.norm(band, axis=1)), degrees=True)


def rotate_video(source: Path, R_source_output: Rotation, target: Path) -> Path:
    """Write a video with one rotation for each frame."""
    commands = target.with_suffix(".txt")
    # Each command adds its rotation to the earlier ones, so a step is sent as one yaw, one pitch and one roll.
    before = Rotation.concatenate([Rotation.identity(), R_source_output[:-1]])
    steps = (before.inv() * R_source_output).as_euler("YXZ", degrees=True)
    commands.write_text(
        "".join(
            f"{max(time_s - 0.5 / RATE, 0):.4f} v360 yaw {yaw:.6f}, v360 pitch {pitch:.6f}, v360 roll {roll:.6f};\n"
            for time_s, (yaw, pitch, roll) in zip(TIME_S, steps, strict=True)
        ),
        encoding="ascii",
    )
    scale = f"trim=start_frame={BLACK_FRAMES},setpts=N/{RATE}/TB,scale={WIDTH_PX}:{WIDTH_PX // 2},setsar=1,format=gray"
    filters = f"{scale},sendcmd=f='{commands}',v360=e:e" if steps.any() else scale
    encoding = "-r", str(RATE), "-frames:v", str(len(TIME_S)), *Encoder("veryfast", 20).ffmpeg, "-an"
    call([*FFMPEG, "-stream_loop", "-1", "-i", str(source), "-vf", filters, *encoding, str(target)])
    return target


def corrections(motion: Motion, *, tripod: bool = False) -> Rotation:
    """Return the rotation from the output to the input, for each frame."""
    path = stabilize.solve(motion, tripod=tripod)
    assert isinstance(path, SpherePath)
    return Rotation.from_rotvec(path.orientation).inv() * Rotation.from_rotvec(path.virtual)


def rms(values: Float) -> float:
    """Return the root mean square."""
    return float(np.sqrt(np.mean(values**2)))


def measure_case(case: str, folder: Path) -> dict[str, float]:
    """Compare the output's orientation with the intended one, or for a moving camera with that without added shake."""
    name, turn_deg = CASES[case]
    intended = Rotation.from_rotvec(np.outer(TIME_S / SECONDS, turn_deg), degrees=True)
    camera, drift_deg = intended * random_shake(list(CASES).index(case)), np.nan
    shaken = rotate_video(FOOTAGE / name, camera, folder / "shaken.mp4")
    if name == "tagged.webm":
        locked = camera * corrections(stabilize.analyse(shaken, projection="equirect", tripod=True), tripod=True)
        drift_deg = np.degrees((locked[0].inv() * locked).magnitude().max())
    else:
        plain = rotate_video(FOOTAGE / name, intended, folder / "plain.mp4")
        intended = corrections(stabilize.analyse(plain, projection="equirect"))
    output = camera * corrections(stabilize.analyse(shaken, projection="equirect"))
    error_deg = (intended.inv() * output).as_rotvec(degrees=True)
    whole, shake = np.linalg.norm([error_deg, error_deg - smooth(error_deg, 0.5 * RATE)], axis=2)
    return {"shake": rms(shake), "whole": rms(whole), "drift": float(drift_deg)}


def sphere_table(results: Results) -> str:
    """Write a row for each case."""
    columns = {"remaining shake (degrees)": 3, "whole error (degrees)": 3, "drift with `--tripod` (degrees)": 3}
    rows = [[case, one["shake"], one["whole"], one["drift"]] for case, one in results.items()]
    return table({"footage": TEXT, **columns}, rows)


STUDY = Study(list(CASES), measure_case, {"sphere": sphere_table})
