"""Write a small clip of a walk."""

import av

from tests.short_clips import small_pictures

FRAMES = 64


def write_walk(file, rate):
    images = list(small_pictures("walk", FRAMES, (160, 96)))
    with av.open(str(file), "w") as out:
        track = out.add_stream("libx264", rate=rate, options={"g": "8"}, width=160, height=96)
        track.time_base = track.codec_context.time_base = 1 / rate
        for image in images:
            out.mux(track.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        out.mux(track.encode())
    return file
