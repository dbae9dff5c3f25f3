"""The clips that are timed. They depend only on FFmpeg, and are kept for later runs."""

import sys
from pathlib import Path

from ..peers import CLIPS, FFMPEG, ROOT, WORK, Encoder, call, fingerprint, unfinished

WALK, SELFIE = ROOT / "samples/clips/walk.mp4", CLIPS / "selfie.mp4"
DRONE = CLIPS.with_name("sphere") / "drone.mp4"
ROADRUN, PUPPY, LAWN = (CLIPS.with_name("viewing") / f"{name}.mp4" for name in ("roadrun", "puppy", "lawn"))
ROVER, SNOWBOARD = CLIPS / "rover.mp4", CLIPS / "snowboard.mp4"
FOCAL_PER_WIDTH = 1500 / 1920  # that of a phone


def scaled(clip: Path, height: int, frames: int) -> Path:
    """Return a clip repeated and scaled to 16:9."""
    scale = ("-vf", f"scale={height * 16 // 9}:{height}:flags=bicubic,setsar=1", "-r", "30")
    encode = ("-frames:v", str(frames), "-c:v", "libx264", "-preset", "veryfast", "-crf", "16", "-an")
    return _looped(clip, *scale, *encode)


def reduced(clip: Path, width: int, frames: int) -> Path:
    """Return the first frames of a clip at a smaller width, like the clips of a dataset."""
    return _looped(clip, "-vf", f"scale={width}:-2", "-frames:v", str(frames), *Encoder("veryfast", 16).ffmpeg)


def reformatted(clip: Path, width: int, height: int, fps: int, frames: int) -> Path:
    """Return a clip scaled and cropped to a size, looped, and played at a frame rate."""
    filters = f"scale={width}:{height}:force_original_aspect_ratio=increase,crop={width}:{height},setpts=N/{fps}/TB"
    return _looped(clip, "-vf", filters, "-r", str(fps), "-frames:v", str(frames), *Encoder("veryfast", 20).ffmpeg)


def in_phone_format(clip: Path, frames: int) -> Path:
    """Return a clip as 10-bit HEVC in 4K, at 60 fps and 80 Mbit/s. Added noise stands in for the missing detail."""
    filters = "setpts=N/60/TB,scale=3840:2160:flags=bicubic,noise=c0s=4:c0f=t,format=yuv420p10le"
    rate = ("-b:v", "80M", "-maxrate", "80M", "-bufsize", "40M")
    encode = ("-c:v", "libx265", "-preset", "ultrafast", "-x265-params", "log-level=error", *rate, "-an")
    return _looped(clip, "-vf", filters, "-r", "60", "-frames:v", str(frames), *encode)


def repeated(clip: Path, minutes: float) -> Path:
    """Return a clip copied packet by packet up to a duration."""
    return _looped(clip, "-t", str(60 * minutes), "-c", "copy")


def exported_log(clip: Path) -> tuple[Path, int]:
    """Return a gyro log of a clip's visual motion, and its focal length in pixels.

    Any other log would add shake, which slows the encoder.
    """
    width = call(["ffprobe", "-v", "error", "-show_entries", "stream=width", "-of", "csv=p=0", str(clip)])
    log, focal_px = WORK / f"log-of-{clip.stem}.gcsv", round(FOCAL_PER_WIDTH * int(width))
    if not log.exists():
        call([sys.executable, "-m", "stabilize", "handover", str(clip), "--focal", str(focal_px), "-o", str(log)])
    return log, focal_px


def log_only_options(clip: Path) -> tuple[str, ...]:
    """Return the options that stabilise a clip from its `exported_log` alone."""
    log, focal_px = exported_log(clip)
    return "--flow", "none", "--gyro", str(log), "--gyro-start", "0", "--readout", "10", "--focal", str(focal_px)


def _looped(clip: Path, *options: str) -> Path:
    WORK.mkdir(exist_ok=True)
    target = WORK / f"{clip.stem}-{fingerprint(clip, *options)}.mp4"
    if not target.exists():
        with unfinished(target) as part:
            call([*FFMPEG, "-stream_loop", "-1", "-i", str(clip), *options, str(part)])
    return target
