"""Colour charts and LUT files with known content. The YCbCr equations are those of BT.601, BT.709 and BT.2020."""

import itertools

import av
import numpy as np

import stabilize
from stabilize.video.buffers import new_frame
from stabilize.video.decode.reader import read_frames
from stabilize.video.pixel_formats import LAYOUTS

BT709, BT601, BT2020 = 1, 6, 9
LIMITED, FULL = 1, 2
WEIGHTS = {BT709: (0.2126, 0.7152, 0.0722), BT601: (0.299, 0.587, 0.114), BT2020: (0.2627, 0.678, 0.0593)}
PATCH_PX = 16
COLOURS = np.random.default_rng(0).uniform(0.15, 0.85, (4, 6, 3))


def levels(bits, colour_range):
    """Return the zero and the span of Y, Cb and Cr."""
    if colour_range == FULL:
        return np.array([0, 1, 1]) * 2 ** (bits - 1), 2**bits - 1
    return np.array([[16, 128, 128], [219, 224, 224]]) * 2 ** (bits - 8)


def write_chart(file, pix_fmt="yuv420p", matrix=BT709, colour_range=LIMITED, *, colours=COLOURS, rotation=0):
    """Write three lossless frames of colour patches. `rotation` is anticlockwise."""
    layout, (red, _, blue) = LAYOUTS[pix_fmt], WEIGHTS[matrix]
    luma, (zero, span) = colours @ WEIGHTS[matrix], levels(layout.bits, colour_range)
    ycbcr = np.dstack([luma, (colours[..., 2] - luma) / (2 - 2 * blue), (colours[..., 0] - luma) / (2 - 2 * red)])
    height, width = (PATCH_PX * side for side in luma.shape)
    with av.open(str(file), "w") as out:
        stream = out.add_stream("ffv1", rate=25, width=width, height=height)
        stream.cctx.pix_fmt, stream.cctx.colorspace, stream.cctx.color_range = pix_fmt, matrix, colour_range
        stream.cctx.color_primaries = stream.cctx.color_trc = BT709
        if rotation:
            stream.set_display_rotation(rotation)
        for number in range(3):
            frame = new_frame(layout, width, height, number)
            for plane, samples in zip(frame.planes, np.moveaxis(np.rint(zero + span * ycbcr), 2, 0), strict=True):
                plane[:] = np.kron(samples, np.ones(np.floor_divide(plane.shape, luma.shape)))
            out.mux(stream.encode(frame.buffer))
        out.mux(stream.encode())
    return file


def centres(image, rows=4, cols=6):
    down, across = image.shape[0] // rows, image.shape[1] // cols
    return image[down // 2 :: down, across // 2 :: across]


def read_chart(file, rows=4, cols=6):
    """Return the RGB of each patch, decoded by the file's own tags."""
    with av.open(str(file)) as video:
        tags = next(video.decode(video=0))
    frame = list(read_frames(file))[-1]
    (zero, span), (red, green, blue) = levels(frame.layout.bits, tags.color_range), WEIGHTS[tags.colorspace]
    y, cb, cr = np.moveaxis((np.dstack([centres(plane, rows, cols) for plane in frame.planes]) - zero) / span, 2, 0)
    r, b = y + (2 - 2 * red) * cr, y + (2 - 2 * blue) * cb
    return np.dstack([r, (y - red * r - blue * b) / green, b])


def grade(rgb):
    """A smooth grade that treats the channels differently and mixes them."""
    r, g, b = np.moveaxis(rgb, -1, 0)
    return np.stack([0.1 + 0.6 * g * g + 0.2 * r, 0.9 - 0.7 * b, 0.2 + 0.7 * r * g], axis=-1)


def rows_of(values):
    return "".join(f"{r:.6f} {g:.6f} {b:.6f}\n" for r, g, b in values)


def cube_nodes(count):
    return np.array(list(itertools.product(np.linspace(0, 1, count), repeat=3)))[:, ::-1]


def write_cube(file, function=grade, nodes=17):
    file.write_text(f"LUT_3D_SIZE {nodes}\n{rows_of(function(cube_nodes(nodes)))}")
    return file


def filtered(source, name="out.mkv", **options):
    """Run without a crop, so that only the filters change a still video, and return the output file."""
    stabilize.stabilize_video(source, source.with_name(name), max_crop=0, overwrite=True, **options)
    return source.with_name(name)


def error_levels(rgb, expected):
    """Return the largest difference in 8-bit levels."""
    return 255 * np.abs(rgb - expected).max()
