"""The clips that are timed. They depend only on FFmpeg, and are kept for later runs."""

from __future__ import annotations

from pathlib import Path

from ..peers import CLIPS, FFMPEG, ROOT, WORK, call, fingerprint, unfinished

WALK, SELFIE = ROOT / "samples/clips/walk.mp4", CLIPS / "selfie.mp4"


def scaled(clip: Path, height: int, frames: int) -> Path:
    """Return a clip repeated and scaled to 16:9."""
    scale = ("-vf", f"scale={height * 16 // 9}:{height}:flags=bicubic,setsar=1", "-r", "30")
    encode = ("-frames:v", str(frames), "-c:v", "libx264", "-preset", "veryfast", "-crf", "16", "-an")
    return _looped(clip, *scale, *encode)


def repeated(clip: Path, minutes: float) -> Path:
    """Return a clip copied packet by packet up to a duration."""
    return _looped(clip, "-t", str(60 * minutes), "-c", "copy")


def _looped(clip: Path, *options: str) -> Path:
    WORK.mkdir(exist_ok=True)
    target = WORK / f"{clip.stem}-{fingerprint(clip, *options)}.mp4"
    if not target.exists():
        with unfinished(target) as part:
            call([*FFMPEG, "-stream_loop", "-1", "-i", str(clip), *options, str(part)])
    return target
