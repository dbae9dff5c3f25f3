"""Render the animations and images of the README and the manual.

The README's images, `demo`, `hold`, `strip` and `stages`, need a photograph (`footage.py`). The others show `samples`.
"""

import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import av
import cv2
import numpy as np

from samples import CLIPS as GENERATED
from samples import write_clip
from stabilize import analyse, solve
from stabilize.charts.panels import GREY, Chart, Line, Panel, render_svg
from stabilize.files.writing import write_bytes, write_text

from .arguments import make_parser
from .footage import write_phone_clip
from .hold_image import hold_image
from .labels import draw_label
from .stage_image import stage_image
from .strip_image import strip_image

ROOT = Path(__file__).parents[1]
CLIPS, IMAGES = ROOT / "samples" / "clips", ROOT / "docs" / "images"
SECONDS, QUALITY, GAP_PX = 4.0, 50, 8  # of an animation
RATE_HZ, WIDTH_PX = 10, 320  # frame rate of an animation, and width of each video in it
DEMO_RATE_HZ, DEMO_WIDTH_PX = 30, 288


@dataclass(frozen=True, slots=True)
class Entry:
    """An animation with the input on the left and the output on the right."""

    name: str
    clip: str
    options: tuple[str, ...] = ()


ENTRIES = (
    Entry("tripod", "handheld", ("--tripod",)),
    Entry("expand", "demo", ("--frame", "expand", "--border", "black")),
    Entry("people", "person-45"),
    Entry("upright", "demo", ("--aspect", "9:16")),
    Entry("shutter", "shutter"),
)


def clip_of(entry: Entry, folder: Path) -> Path:
    """The committed clip, or one that is drawn now."""
    name = f"{entry.clip}.mp4"
    if known := next(CLIPS.parent.rglob(name), None):
        return known
    write_clip(replace(GENERATED[entry.clip], duration_s=SECONDS), folder / name, files=False)
    return folder / name


def stabilise(source: Path, output: Path, *options: str) -> Path:
    """Run `stabilize run`, and return its output."""
    command = [sys.executable, "-m", "stabilize", "run", str(source), "-o", str(output), "-q", *options]
    subprocess.run(command, check=True, cwd=ROOT)
    return output


def labelled_frames(file: Path, label: str, rate_hz: int, width: int) -> Iterator[np.ndarray]:
    """Yield the RGB frames of one video of an animation, fitted into a white 16:9 frame."""
    height = width * 9 // 16
    with av.open(str(file)) as container:
        due_s = 0.0
        for frame in container.decode(video=0):
            if frame.time is not None and due_s - 1e-6 <= frame.time < SECONDS:
                scale = min(width / frame.width, height / frame.height)
                w, h = round(scale * frame.width), round(scale * frame.height)
                image = np.full((height, width, 3), 255, np.uint8)
                shown = image[(height - h) // 2 :, (width - w) // 2 :][:h, :w]
                shown[:] = cv2.resize(frame.to_ndarray(format="rgb24"), (w, h), interpolation=cv2.INTER_AREA)
                draw_label(image, label)
                yield image
                due_s += 1 / rate_hz


def animation(videos: Mapping[str, Path], rate_hz: int = RATE_HZ, width_px: int = WIDTH_PX) -> bytes:
    """Return an animated WebP of videos side by side, each labelled with its key."""
    columns = [np.stack(list(labelled_frames(file, label, rate_hz, width_px))) for label, file in videos.items()]
    gap = np.full_like(columns[0][:, :, :GAP_PX], 255)
    images = np.concatenate([part for column in columns for part in (gap, column)][1:], axis=2)
    with TemporaryDirectory() as folder:
        file = Path(folder, "animation.webp")
        with av.open(str(file), "w", options={"loop": "0"}) as out:
            options = {"quality": str(QUALITY), "preset": "picture"}
            stream = out.add_stream("libwebp", rate=rate_hz, options=options)  # libwebp_anim leaves stale blocks
            context = stream.codec_context
            (context.height, context.width), context.pix_fmt = images[0].shape[:2], "yuv420p"
            for image in images:
                out.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
            out.mux(stream.encode(None))
        return file.read_bytes()


def entry_animation(entry: Entry, folder: Path) -> bytes:
    """Return an animation of the manual."""
    source = clip_of(entry, folder)
    return animation({"Input": source, "Stabilised": stabilise(source, folder / "steady.mp4", *entry.options)})


def demo_animation(folder: Path) -> bytes:
    """Return the animation of the README: the input, the default output and the full frame."""
    source = write_phone_clip(folder)
    cropped, full = stabilise(source, folder / "cropped.mp4"), stabilise(source, folder / "full.mp4", "--full-frame")
    return animation({"Input": source, "Stabilised": cropped, "Full frame": full}, DEMO_RATE_HZ, DEMO_WIDTH_PX)


def path_drawing() -> str:
    """How the picture of a walk moves sideways, before and after, as SVG."""
    paths = solve(analyse(CLIPS / "walk.mp4")).poses()
    times = np.arange(len(paths[0])) / 30
    before, after = (poses[:, 1].real * 320 for poses in paths)
    panel = Panel("Camera x (px)", [Line(times, before, "input", GREY), Line(times, after, "output")], height_px=160)
    return render_svg(Chart([panel])).replace("<svg ", '<svg xmlns="http://www.w3.org/2000/svg" color="#777" ', 1)


def main(words: Sequence[str] | None = None) -> int:
    renderers: dict[str, Callable[[Path], bytes]] = {entry.name: partial(entry_animation, entry) for entry in ENTRIES}
    renderers |= {"demo": demo_animation, "hold": hold_image, "strip": strip_image}
    renderers |= {"stages": lambda folder: stage_image(write_phone_clip(folder))}
    parser = make_parser("gallery", __doc__)
    parser.add_argument("--only", nargs="+", choices=list(renderers), help="render only these images")
    names = parser.parse_args(words).only or renderers
    IMAGES.mkdir(exist_ok=True)
    for name in names:
        with TemporaryDirectory() as folder:
            write_bytes(IMAGES / f"{name}.webp", renderers[name](Path(folder)), overwrite=True)
        print(IMAGES / f"{name}.webp")
    write_text(IMAGES / "path.svg", path_drawing(), overwrite=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
