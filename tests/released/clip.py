"""A clip of a second of noise that moves, with PyAV only: it is the same for every version."""

import av
import numpy as np


def write_clip(path: str, frames: int = 36, size: tuple[int, int] = (160, 96)) -> None:
    """Write the clip at 30 frames/s."""
    world = np.random.default_rng(0).integers(0, 255, (40, 60), dtype=np.uint8).repeat(6, 0).repeat(6, 1)
    with av.open(path, "w") as out:
        stream = out.add_stream("libx264", rate=30, width=size[0], height=size[1])
        stream.cctx.pix_fmt = "yuv420p"
        for number in range(frames):
            x, y = 20 + number % 5, 20 + 2 * (number % 3)
            gray = world[y : y + size[1], x : x + size[0]]
            out.mux(stream.encode(av.VideoFrame.from_ndarray(np.repeat(gray[..., None], 3, 2), format="rgb24")))
        out.mux(stream.encode())
