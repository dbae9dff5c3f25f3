"""Render the animations of the README and the gallery, and write docs/gallery.md.

The clips are synthetic (`samples`), so the images may be redistributed.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import av
import cv2
import numpy as np

from samples import CLIPS as GENERATED
from samples import write_clip
from stabilize import analyse, solve
from stabilize_system.charts import GREY, Chart, Line, Panel, render_svg
from stabilize_system.writing import write_bytes, write_text

from .arguments import make_parser

ROOT = Path(__file__).parents[1]
CLIPS, IMAGES, PAGE = ROOT / "samples" / "clips", ROOT / "docs" / "images", ROOT / "docs" / "gallery.md"
SECONDS, QUALITY, GAP_PX = 4.0, 50, 8  # of an animation


@dataclass(frozen=True, slots=True)
class Entry:
    """An animation with the input on the left and the output on the right."""

    name: str
    title: str
    text: str
    clip: str
    options: tuple[str, ...] = ()
    rate: int = 10
    width_px: int = 320
    """Of each half."""

    @property
    def command(self) -> str:
        return " ".join(("stabilize run", f"{self.clip}.mp4", *self.options, "-o", f"{self.name}_out.mp4"))


HEAD = """# Gallery

Each animation shows the input on the left and the output on the right. All clips are synthetic: they are rendered by
the `samples` package. To run the examples, prepare a folder in a clone of the project:

```sh
python -m samples person-45 --out out/gallery    # render the one clip that is not included
cp samples/demo.mp4 samples/clips/*.mp4 samples/clips/*.csv out/gallery/
cd out/gallery
```
"""
ENTRIES = (
    Entry("demo", "Walking", "The default settings, without a gyro log.", "demo", rate=30, width_px=416),
    Entry("tripod", "Tripod mode", "All camera motion is removed, as in a locked-off shot.", "handheld", ("--tripod",)),
    Entry(
        *("full-frame", "Full frame", "Nothing is cropped. Missing borders are filled from neighbouring frames."),
        *("demo", ("--full-frame",)),
    ),
    Entry(
        *("expand", "Expanded canvas", "The output is larger than the input, so every frame is shown whole."),
        *("demo", ("--frame", "expand", "--border", "black")),
    ),
    Entry("people", "A person in the foreground", "Both the person and the background are stabilised.", "person-45"),
    Entry(
        *("upright", "Reframing to vertical", "A 9:16 window moves within the wide frame to cancel the shake."),
        *("demo", ("--aspect", "9:16")),
    ),
    Entry("shutter", "Rolling shutter", "Skew and wobble are corrected, here with the clip's gyro log.", "shutter"),
)


def clip_of(entry: Entry, folder: Path) -> Path:
    """The committed clip, or one that is drawn now."""
    name = f"{entry.clip}.mp4"
    if known := next(CLIPS.parent.rglob(name), None):
        return known
    write_clip(replace(GENERATED[entry.clip], duration_s=SECONDS), folder / name, files=False)
    return folder / name


def labelled_frames(file: Path, entry: Entry, label: str) -> Iterator[np.ndarray]:
    """Yield the RGB frames of one half of an animation, fitted into a white 16:9 frame."""
    width, height = entry.width_px, entry.width_px * 9 // 16
    with av.open(str(file)) as container:
        due_s = 0.0
        for frame in container.decode(video=0):
            if frame.time is not None and due_s - 1e-6 <= frame.time < SECONDS:
                scale = min(width / frame.width, height / frame.height)
                w, h = round(scale * frame.width), round(scale * frame.height)
                image = np.full((height, width, 3), 255, np.uint8)
                shown = image[(height - h) // 2 :, (width - w) // 2 :][:h, :w]
                shown[:] = cv2.resize(frame.to_ndarray(format="rgb24"), (w, h), interpolation=cv2.INTER_AREA)
                (text_width, _), _ = cv2.getTextSize(label, cv2.FONT_HERSHEY_SIMPLEX, 0.6, 1)
                image[6:32, 6 : text_width + 22] = 24
                cv2.putText(image, label, (14, 25), cv2.FONT_HERSHEY_SIMPLEX, 0.6, (255, 255, 255), 1, cv2.LINE_AA)
                yield image
                due_s += 1 / entry.rate


def animation(before: Path, after: Path, entry: Entry) -> bytes:
    """Return an animated WebP of two videos side by side."""
    pairs = zip(labelled_frames(before, entry, "Input"), labelled_frames(after, entry, "Stabilised"), strict=False)
    images = [np.hstack([left, np.full_like(left[:, :GAP_PX], 255), right]) for left, right in pairs]
    with TemporaryDirectory() as folder:
        file = Path(folder, "animation.webp")
        with av.open(str(file), "w", options={"loop": "0"}) as out:
            options = {"quality": str(QUALITY), "preset": "picture"}
            stream = out.add_stream("libwebp", rate=entry.rate, options=options)  # libwebp_anim leaves stale blocks
            context = stream.codec_context
            (context.height, context.width), context.pix_fmt = images[0].shape[:2], "yuv420p"
            for image in images:
                out.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
            out.mux(stream.encode(None))
        return file.read_bytes()


def path_drawing() -> str:
    """How the picture of a walk moves sideways, before and after, as SVG."""
    paths = solve(analyse(CLIPS / "walk.mp4")).poses()
    times = np.arange(len(paths[0])) / 30
    before, after = (poses[:, 1].real * 320 for poses in paths)
    panel = Panel("Camera x (px)", [Line(times, before, "input", GREY), Line(times, after, "output")], height_px=160)
    return render_svg(Chart([panel])).replace("<svg ", '<svg xmlns="http://www.w3.org/2000/svg" color="#777" ', 1)


def page() -> str:
    """docs/gallery.md."""
    return HEAD + "".join(
        f"\n## {one.title}\n\n{one.text}\n\n```sh\n{one.command}\n```\n\n![{one.title}](images/{one.name}.webp)\n"
        for one in ENTRIES
    )


def main(words: Sequence[str] | None = None) -> int:
    parser = make_parser("gallery", __doc__)
    parser.add_argument("--only", nargs="+", metavar="NAME", help="render only these animations")
    only = parser.parse_args(words).only
    IMAGES.mkdir(exist_ok=True)
    for entry in ENTRIES:
        if only and entry.name not in only:
            continue
        with TemporaryDirectory() as folder:
            source, steady = clip_of(entry, Path(folder)), Path(folder, "steady.mp4")
            command = [sys.executable, "-m", "stabilize", "run", str(source), "-o", str(steady), "-q", *entry.options]
            subprocess.run(command, check=True, cwd=ROOT)
            write_bytes(IMAGES / f"{entry.name}.webp", animation(source, steady, entry), overwrite=True)
        print(IMAGES / f"{entry.name}.webp")
    write_text(IMAGES / "path.svg", path_drawing(), overwrite=True)
    write_text(PAGE, page(), overwrite=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
