"""One video rendered by several workers, against one process: times, quality, size and seams.

    python -m benchmarks.segments [--segments 2 5] [--forms h264.mp4 ...]

The clip is long enough for five segments, in three forms: H.264 with sound and chapters, HEVC of 10 bits with open
groups of pictures, and H.264 of variable frame rate. PSNR is that of the luma against a lossless output of one process.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from stabilize import Config
from stabilize.batches.workers import process_executor
from stabilize.config import with_settings
from stabilize.core import Float
from stabilize.pipeline import stabilize_in_parts, stabilize_video
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import probe

from .peers import CLIPS

CLIP = CLIPS / "citywalk.mp4"
CHAPTER = "[CHAPTER]\nTIMEBASE=1/1\nSTART={}\nEND={}\ntitle={}\n"
CHAPTERS = ";FFMETADATA1\n" + CHAPTER.format(0, 20, "one") + CHAPTER.format(20, 55, "two")
OPEN_GROUPS = ("-c:v", "libx265", "-pix_fmt", "yuv420p10le", "-x265-params", "open-gop=1:log-level=error")
FORMS = {
    "h264.mp4": ("-c:v", "libx264", "-c:a", "aac"),
    "hevc-10-bit.mkv": (*OPEN_GROUPS, "-c:a", "aac"),
    "variable.mkv": ("-vf", "select=not(eq(mod(n\\,7)\\,3))", "-fps_mode", "vfr", "-c:v", "libx264", "-an"),
}
SEAM_FRAMES = 3  # at each side


def write_input(target: Path, options: Sequence[str]) -> None:
    chapters = target.with_suffix(".txt")
    chapters.write_text(CHAPTERS)
    sound = ("-f", "lavfi", "-i", "sine=220:d=55")
    files = ("-stream_loop", "1", "-i", str(CLIP), *sound, "-i", str(chapters))
    tracks = ("-map", "0:v", "-map", "1:a", "-map_metadata", "2")
    subprocess.run(["ffmpeg", "-v", "error", *files, *tracks, *options, "-shortest", str(target)], check=True)


def times(file: Path) -> list[tuple[int, int]]:
    return [(frame.pts, frame.duration) for frame in read_frames(file)]


def psnr(file: Path, exact: Path) -> Float:
    """PSNR of each frame."""
    errors = []
    for one, true in zip(read_frames(file), read_frames(exact), strict=True):
        largest = 255 if one.planes[0].dtype == np.uint8 else 1023
        error = one.planes[0].astype(float) - true.planes[0]
        errors.append(np.mean(error**2) / largest**2)
    return -10 * np.log10(np.maximum(errors, 1e-10))


def other_tracks(file: Path) -> tuple[object, ...]:
    info = probe(file)
    return info.chapters, [(track.kind, track.codec) for track in info.tracks], round(info.duration_s, 3)


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.segments", description=__doc__)
    parser.add_argument("--segments", type=int, nargs="+", default=[2, 5])
    parser.add_argument("--forms", nargs="+", default=list(FORMS), choices=FORMS)
    args = parser.parse_args(arguments)
    with TemporaryDirectory() as place, process_executor(2) as executor:
        for name in args.forms:
            source, whole, exact = Path(place) / name, Path(place) / f"whole-{name}", Path(place) / "exact.mkv"
            write_input(source, FORMS[name])
            stabilize_video(source, whole, Config())
            stabilize_video(source, exact, with_settings(Config(), ["encode.codec=ffv1", "encode.overwrite=true"]))
            base = psnr(whole, exact)
            for count in args.segments:
                out = Path(place) / f"{count}-{name}"
                stabilize_in_parts(source, out, Config(), executor, segments=count)
                quality, frames = psnr(out, exact), len(base)
                seams = [frames * i // count for i in range(1, count)]
                near = np.concatenate([quality[s - SEAM_FRAMES : s + SEAM_FRAMES] for s in seams])
                size = os.path.getsize(out) / os.path.getsize(whole) - 1
                same = times(out) == times(whole), other_tracks(out) == other_tracks(whole)
                print(
                    f"{name}, {count} segments: times equal {same[0]}, other tracks equal {same[1]}, size {size:+.2%}, "
                    f"PSNR {quality.mean() - base.mean():+.3f} dB, lowest beside a seam {near.min():.1f} dB, "
                    f"anywhere in one process {base.min():.1f} dB",
                    flush=True,
                )
                out.unlink()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
