"""`python -m benchmarks.gallery [--only NAME...]`: the moving pictures of the README and of docs/gallery.md.

The clips are generated (`samples`), so that the pictures may go anywhere.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import av
import cv2
import numpy as np

from localfiles.writing import write_bytes, write_text
from samples import CLIPS as GENERATED
from samples import write_clip
from stabilize import analyse, solve
from stabilize.reporting.path_plot import plot

ROOT = Path(__file__).parents[1]
CLIPS, IMAGES, PAGE = ROOT / "samples" / "clips", ROOT / "docs" / "images", ROOT / "docs" / "gallery.md"
SECONDS, RATE, WIDTH_PX, QUALITY = 4.0, 10, 320, 45  # of a moving picture; the width is that of each half


@dataclass(frozen=True, slots=True)
class Entry:
    """A moving picture: the input at the left, the output at the right."""

    name: str
    title: str
    text: str
    clip: str
    options: tuple[str, ...] = ()

    @property
    def command(self) -> str:
        return " ".join(("stabilize run", f"{self.clip}.mp4", *self.options))


ENTRIES = (
    Entry("walk", "Walking", "The default settings, with the gyroscope log beside the clip.", "walk"),
    Entry("tripod", "Held still", "The camera should not move at all.", "handheld", ("--tripod",)),
    Entry(
        "full-frame", "Nothing cropped", "What a frame lacks at its edges comes from others.", "walk", ("--full-frame",)
    ),
    Entry(
        *("expand", "All frames whole", "The output is larger than the frame.", "handheld"),
        ("--frame", "expand", "--border", "black"),
    ),
    Entry("people", "People in front", "The person and what is behind are both held steady.", "person-45"),
    Entry("upright", "Upright out of wide", "The width to spare takes out the shake.", "walk", ("--aspect", "9:16")),
    Entry("shutter", "Rolling shutter", "Lines that lean and bend are straightened.", "shutter"),
)


def clip_of(entry: Entry, folder: Path) -> Path:
    """The committed clip, or one that is drawn now."""
    known = CLIPS / f"{entry.clip}.mp4"
    if known.exists():
        return known
    write_clip(replace(GENERATED[entry.clip], duration_s=SECONDS), folder / known.name, files=False)
    return folder / known.name


def pictures(file: Path, width: int) -> Iterator[np.ndarray]:
    """RGB pictures of a video at RATE, resized."""
    with av.open(str(file)) as container:
        due_s = 0.0
        for frame in container.decode(video=0):
            if frame.time is not None and due_s - 1e-6 <= frame.time < SECONDS:
                height = round(width * frame.height / frame.width / 2) * 2
                yield cv2.resize(frame.to_ndarray(format="rgb24"), (width, height), interpolation=cv2.INTER_AREA)
                due_s += 1 / RATE


def moving_picture(before: Path, after: Path, target: Path) -> None:
    """An animated WebP with both side by side."""
    pairs = list(zip(pictures(before, WIDTH_PX), pictures(after, WIDTH_PX), strict=False))
    high = max(picture.shape[0] for pair in pairs for picture in pair)
    with TemporaryDirectory() as folder:
        file = Path(folder, "picture.webp")
        with av.open(str(file), "w", options={"loop": "0"}) as out:
            stream = out.add_stream("libwebp_anim", rate=RATE, options={"quality": str(QUALITY), "preset": "picture"})
            stream.width, stream.height, stream.pix_fmt = 2 * WIDTH_PX + 8, high, "yuv420p"
            for pair in pairs:
                canvas = np.full((high, 2 * WIDTH_PX + 8, 3), 255, np.uint8)
                for left, picture in zip((0, WIDTH_PX + 8), pair, strict=True):
                    top = (high - picture.shape[0]) // 2
                    canvas[top : top + picture.shape[0], left : left + WIDTH_PX] = picture
                out.mux(stream.encode(av.VideoFrame.from_ndarray(canvas, format="rgb24")))
            out.mux(stream.encode(None))
        write_bytes(target, file.read_bytes(), overwrite=True)


def path_drawing() -> str:
    """How the picture of a walk moves sideways, before and after, as SVG."""
    paths = solve(analyse(CLIPS / "walk.mp4")).poses()
    times = np.arange(len(paths[0])) / 30
    curves = [(times, poses[:, 1].real * 320, line) for poses, line in zip(paths, ("#999", "#0072b2"), strict=True)]
    style = "<style>polyline{fill:none;stroke-width:2}text{font:13px sans-serif;fill:#777}line{stroke:#7774}</style>"
    return plot(curves).replace("<svg ", '<svg xmlns="http://www.w3.org/2000/svg" ').replace(">", f">{style}", 1)


def page() -> str:
    """docs/gallery.md."""
    head = "# Gallery\n\nLeft: as filmed. Right: stabilised. `make gallery` makes them of generated clips.\n"
    return head + "".join(
        f"\n## {one.title}\n\n{one.text}\n\n```sh\n{one.command}\n```\n\n![{one.title}](images/{one.name}.webp)\n"
        for one in ENTRIES
    )


def main(words: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.gallery", description=__doc__)
    parser.add_argument("--only", nargs="+", metavar="NAME", help="of these pictures alone")
    only = parser.parse_args(words).only
    IMAGES.mkdir(exist_ok=True)
    for entry in ENTRIES:
        if only and entry.name not in only:
            continue
        with TemporaryDirectory() as folder:
            source, steady = clip_of(entry, Path(folder)), Path(folder, "steady.mp4")
            command = [sys.executable, "-m", "stabilize", "run", str(source), "-o", str(steady), "-q", *entry.options]
            subprocess.run(command, check=True, cwd=ROOT)
            moving_picture(source, steady, IMAGES / f"{entry.name}.webp")
        print(IMAGES / f"{entry.name}.webp")
    write_text(IMAGES / "path.svg", path_drawing(), overwrite=True)
    write_text(PAGE, page(), overwrite=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
