"""Shaky clips whose frames show their own number, and can be recognised after stabilisation."""

from fractions import Fraction

import av
import cv2
import numpy as np

NTSC = Fraction(30000, 1001)
SIZE = 256, 144
BITS, BIT_PX = 8, 20


def shake_px(count, seed):
    time_s = np.arange(count)[:, None] / 30
    rng = np.random.default_rng(seed)
    waves = (np.sin(2 * np.pi * rng.uniform(2, 9, 2) * time_s + rng.uniform(0, 6, 2)) for _ in range(3))
    return sum(waves)


def write_counted(file, count, *, rate=NTSC, timecode="", seed=0, scale=1, first=0, pts=None, dropped=None):
    """Write the frames `first` to `first + count` of a scene in which a row of lamps counts them in binary."""
    width, height = SIZE
    texture = np.random.default_rng(seed).uniform(70, 190, (height // 5, width // 5))
    scene = cv2.resize(texture, SIZE, interpolation=cv2.INTER_CUBIC).astype(np.uint8)
    with av.open(str(file), "w") as container:
        options = {"crf": "14", "preset": "veryfast", "g": "15"}
        stream = container.add_stream("libx264", rate, options, width=scale * width, height=scale * height)
        if timecode:
            stream.metadata["timecode"] = timecode
        shown = [one for one in enumerate(shake_px(first + count, seed)) if first <= one[0] != dropped]
        for index, (number, (x, y)) in enumerate(shown):
            for bit, (column, row) in enumerate(_lamps()):
                scene[row - 9 : row + 9, column - 9 : column + 9] = 160 if number >> bit & 1 else 100
            placement = scale * np.array([[1, 0, x], [0, 1, y]])
            image = cv2.warpAffine(scene, placement, (scale * width, scale * height), borderMode=cv2.BORDER_REFLECT)
            frame = av.VideoFrame.from_ndarray(image, format="gray")
            frame.pts = index if pts is None else pts[number]
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    return file


def read_counts(file):
    """Return the number that each frame shows."""
    with av.open(str(file)) as container:
        images = [frame.reformat(*SIZE, "gray").to_ndarray() for frame in container.decode(video=0)]
    return [sum(int(image[row, column] > 130) << bit for bit, (column, row) in enumerate(_lamps())) for image in images]


def _lamps():
    """Two rows around the centre, where a zoom moves them least."""
    return [(SIZE[0] // 2 + BIT_PX * (bit % 4) - 30, SIZE[1] // 2 + BIT_PX * (bit // 4) - 10) for bit in range(BITS)]
