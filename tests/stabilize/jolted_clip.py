"""A lossless clip of a still scene, with two jolts that a tight crop can remove only by borrowing strips."""

import av
import cv2
import numpy as np

WIDTH, HEIGHT, FRAMES, PADDING_PX = 256, 144, 36, 16
JOLTS = {12: (9, 0), 24: (0, -5)}  # frame -> shift of the camera in px
TIGHT = ("--max-crop", "0.02")
NEUTRAL, TINT = 128, 200  # chroma levels


def jolted_frames():
    """Return the luma (n, height, width) of the clip."""
    size = HEIGHT + 2 * PADDING_PX, WIDTH + 2 * PADDING_PX
    noise = cv2.GaussianBlur(np.random.default_rng(1).normal(size=size), (0, 0), 2)
    scene = (128 + 35 * noise / noise.std()).clip(30, 225).astype(np.uint8)
    corners = (PADDING_PX + np.array(JOLTS.get(frame, (0, 0))) for frame in range(FRAMES))
    return np.array([scene[y : y + HEIGHT, x : x + WIDTH] for x, y in corners])


def write_jolted(file, tinted=(), tinted_rim_px=0, pix_fmt="yuv444p"):
    """Write the clip as FFV1. The `tinted` frames and the rim have another chroma, which identifies their pixels."""
    with av.open(str(file), "w") as out:
        stream = out.add_stream("ffv1", rate=30)
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = WIDTH, HEIGHT, pix_fmt
        for index, luma in enumerate(jolted_frames()):
            inner = np.full_like(luma, TINT if index in tinted else NEUTRAL)[2 * tinted_rim_px :, 2 * tinted_rim_px :]
            chroma = np.pad(inner, tinted_rim_px, constant_values=TINT)
            out.mux(stream.encode(av.VideoFrame.from_ndarray(np.stack([luma, chroma, chroma]), "yuv444p")))
        out.mux(stream.encode(None))
    return file


def planes_of(file):
    """Return the planes (n, 3, height, width) of a 4:4:4 video."""
    with av.open(str(file)) as container:
        return np.array([frame.to_ndarray() for frame in container.decode(video=0)])
