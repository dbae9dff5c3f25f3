"""Images are stabilised as a viewer shows them: upright, in their colours, and at a true scale."""

import io
import json
import struct

import av
import cv2
import numpy as np
import pytest
from PIL import Image, ImageCms, ImageOps, PngImagePlugin
from PIL.ExifTags import GPS, IFD, Base

import stabilize
from stabilize.metrics import video as metrics_video
from stabilize.video.image_colour import is_srgb, srgb_conversion

STILL = ("--max-crop", "0")
NOISE = cv2.GaussianBlur(np.random.default_rng(0).random((150, 200), np.float32), (0, 0), 2.5)
TEXTURE = cv2.normalize(NOISE, None, 20, 235, cv2.NORM_MINMAX, cv2.CV_8U)
SCENE = np.dstack([TEXTURE[:48, :64]] * 3)
TURN = Image.Transpose
# Exif's orientation -> what a camera has done to the upright scene.
STORED = {2: TURN.FLIP_LEFT_RIGHT, 3: TURN.ROTATE_180, 4: TURN.FLIP_TOP_BOTTOM, 5: TURN.TRANSPOSE}
STORED |= {6: TURN.ROTATE_90, 7: TURN.TRANSVERSE, 8: TURN.ROTATE_270}
SRGB = ImageCms.createProfile("sRGB")
RED = (200, 40, 30)


@pytest.fixture
def run(cli, tmp_path, monkeypatch):
    """Run in a folder that has the empty folder `in`, and return the kinds of the notes."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "in").mkdir()

    def kinds_of_run(*words):
        result = cli("run", *words, "--json")
        assert result.code == 0, result.err
        return {note["kind"] for note in json.loads(result.out)["notes"]}

    return kinds_of_run


def save_oriented(file, orientation, *, stored_as=None):
    exif, image = Image.Exif(), Image.fromarray(SCENE)
    exif[Base.Orientation] = orientation
    turn = STORED.get(stored_as or orientation)
    (image if turn is None else image.transpose(turn)).save(file, exif=exif, quality=98)


def difference(image, expected=SCENE):
    return np.abs(np.asarray(image, int) - expected).mean()


def shown(file):
    with Image.open(file) as image:
        return ImageOps.exif_transpose(image).convert("RGB")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("suffix", "orientations"),
    [
        *((suffix, range(1, 9)) for suffix in ("jpg", "png", "tif", "webp")),
        ("jpg", (6, 1, 8)),
        ("jpg", (2, 2, 2)),
        ("png", (7, 7, 7)),
        ("tif", (8, 8, 8)),
    ],
    ids=str,
)
def test_every_orientation_comes_out_upright(run, tmp_path, suffix, orientations):
    for number, orientation in enumerate(orientations):
        save_oriented(f"in/{number}.{suffix}", orientation)
    assert not {"rescaled_frames", "orientation_ignored"} & run(f"in/%d.{suffix}", "-o", "%d.png", *STILL)
    outputs = [shown(file) for file in tmp_path.glob("*.png")]
    assert len(outputs) == len(orientations) and max(map(difference, outputs)) < 2
    measured = [frame.gray for frame in metrics_video.read_gray(tmp_path / "in" / f"%d.{suffix}")]
    assert len(measured) == len(orientations) and max(difference(gray, SCENE[..., 0]) for gray in measured) < 2


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "live"])
@pytest.mark.parametrize("first", [1, 6])
def test_motion_jpeg_follows_the_orientation_of_each_frame(cli, tmp_path, command, first):
    source, output = tmp_path / "camera.mjpeg", tmp_path / "out.mp4"
    with source.open("wb") as file:
        for orientation in (first, *range(1, 9)):
            save_oriented(tmp_path / "frame.jpg", orientation)
            file.write((tmp_path / "frame.jpg").read_bytes())
    assert cli(command, source, "-o", output, "--crf", "1", *STILL).code == 0
    with av.open(output) as video:
        frames = [np.rot90(frame.to_ndarray(format="rgb24"), frame.rotation // 90) for frame in video.decode(video=0)]
    assert len(frames) == 9 and max(map(difference, frames)) < 2
    assert max(difference(frame.gray, SCENE[..., 0]) for frame in metrics_video.read_gray(source)) < 2


@pytest.mark.slow
def test_a_tag_that_would_turn_one_image_on_its_side_is_overruled(run, tmp_path):
    for number, orientation in enumerate((1, 6, 1)):
        save_oriented(f"in/{number}.jpg", orientation, stored_as=1)
    assert "orientation_ignored" in run("in", "-o", "%d.png", *STILL) and difference(shown("1.png")) < 2
    assert max(difference(frame.gray, SCENE[..., 0]) for frame in metrics_video.read_gray(tmp_path / "in")) < 2


@pytest.mark.slow
def test_a_mirrored_video_is_upright_in_images_arrays_and_metrics(run, tmp_path):
    with av.open("in.mp4", "w") as output:
        stream = output.add_stream("libx264", 25, {"crf": "1"}, width=64, height=48, pix_fmt="yuv420p")
        stream.set_display_rotation(0, hflip=True)
        for _ in range(3):
            output.mux(stream.encode(av.VideoFrame.from_ndarray(SCENE[:, ::-1].copy(), "rgb24")))
        output.mux(stream.encode())
    run("in.mp4", "-o", "%d.png", *STILL)
    assert difference(shown("2.png")) < 2
    assert difference(next(metrics_video.read_gray(tmp_path / "in.mp4")).gray, SCENE[..., 0]) < 2
    assert max(difference(frame.image) for frame in stabilize.stabilize_frames("in.mp4", max_crop=0)) < 2


def adobe_rgb(curve=b"curv\0\0\0\0\0\0\0\1\2\x33\0\0"):
    """Return a profile with the colorants of Adobe RGB (1998), by default with its gamma."""
    colours = {b"wtpt": (0.9642, 1, 0.8249), b"rXYZ": (0.60974, 0.31111, 0.01947)}
    colours |= {b"gXYZ": (0.20528, 0.62567, 0.06087), b"bXYZ": (0.14919, 0.06322, 0.74457)}
    tags = {name: struct.pack(">4s4x3i", b"XYZ ", *(round(v * 65536) for v in xyz)) for name, xyz in colours.items()}
    tags |= dict.fromkeys((b"rTRC", b"gTRC", b"bTRC"), curve)
    start, table, body = 132 + 12 * len(tags), b"", b""
    for name, data in tags.items():
        table, body = table + struct.pack(">4s2I", name, start + len(body), len(data)), body + data
    head = struct.pack(">I4x", start + len(body)) + b"\2\x10\0\0mntrRGB XYZ " + bytes(12) + b"acsp" + bytes(28)
    return (head + tags[b"wtpt"][8:]).ljust(128, b"\0") + struct.pack(">I", len(tags)) + table + body


def parametric(function, *parameters):
    return b"para" + struct.pack(f">4xH2x{len(parameters)}i", function, *(round(p * 65536) for p in parameters))


@pytest.mark.parametrize("dtype", [np.uint8, np.uint16])
@pytest.mark.parametrize(
    "curve",
    [
        b"curv" + bytes(8),
        b"curv" + struct.pack(">4xI4H", 4, 0, 9000, 30000, 65535),
        parametric(0, 1.8),
        parametric(2, 2.2, 0.9, 0.05, 0.02),
        parametric(3, 2.4, 1 / 1.055, 0.055 / 1.055, 1 / 12.92, 0.04045),
    ],
    ids=["linear", "table", "gamma", "offset", "piecewise"],
)
def test_the_conversion_to_srgb_agrees_with_little_cms(curve, dtype):
    rgb, profile = np.random.default_rng(0).integers(0, 256, (20, 30, 3), np.uint8), adobe_rgb(curve)
    flags, step = ImageCms.Flags.NOOPTIMIZE, np.iinfo(dtype).max // 255
    expected = ImageCms.profileToProfile(Image.fromarray(rgb), io.BytesIO(profile), SRGB, 1, flags=flags)
    converted = srgb_conversion(profile)(rgb[..., ::-1].astype(dtype) * step)
    assert converted.dtype == dtype and np.abs(converted[..., ::-1] / step - expected).max() <= 1.5
    assert is_srgb(ImageCms.ImageCmsProfile(SRGB).tobytes()) and not is_srgb(profile)


@pytest.mark.slow
@pytest.mark.parametrize("marked_by", ["jpg", "png", "exif"])
def test_adobe_rgb_keeps_its_colours_in_a_video(run, marked_by):
    wide = ImageCms.profileToProfile(Image.new("RGB", (64, 48), RED), SRGB, io.BytesIO(adobe_rgb()))
    exif = Image.Exif()
    exif[IFD.Exif] = {Base.ColorSpace: 0xFFFF, IFD.Interop: {1: "R03"}}
    marks = {"exif": exif} if marked_by == "exif" else {"icc_profile": adobe_rgb()}
    for number in range(3):
        wide.save(f"in/{number}.{marked_by.replace('exif', 'jpg')}", quality=98, **marks)
    assert "colours_converted" in run("in", "-o", "out.mp4", *STILL)
    with av.open("out.mp4") as video:
        frame = next(video.decode(video=0))
        assert (frame.color_primaries, frame.color_trc) == (1, 13)
        assert frame.format.name == ("yuv444p" if marked_by == "png" else "yuvj420p")
        assert frame.to_ndarray(format="rgb24")[24, 32].tolist() == pytest.approx(RED, abs=3)
    assert "colours_converted" not in run("in", "-o", "%d.tif", *STILL)  # it carries the description instead
    assert shown("1.tif").getpixel((32, 24)) == pytest.approx(wide.getpixel((0, 0)), abs=3)


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["png", "tif", "jpg"])
def test_hdr_keeps_its_description_from_images_to_video_to_images_and_back(run, suffix):
    chunks = PngImagePlugin.PngInfo()
    chunks.add(b"cICP", bytes([9, 16, 0, 1]))
    for number in range(3):
        Image.fromarray(SCENE).save(f"in/{number}.png", pnginfo=chunks)
    run("in", "-o", f"direct%d.{suffix}", *STILL)
    run("in", "-o", "first.mp4", *STILL)
    run("first.mp4", "-o", f"out%d.{suffix}", *STILL)
    for name in ("direct1", "out1"):
        with open(f"{name}.{suffix}", "rb") as file:
            assert (b"cICP" if suffix == "png" else b"cicp\0\0\0\0") + bytes([9, 16, 0, 1]) in file.read()
    if suffix != "png":  # a viewer that knows only ICC shows diffuse white, at 58 % of PQ, as nearly white
        with Image.open(f"out1.{suffix}") as image:
            profile = io.BytesIO(image.info["icc_profile"])
        white = ImageCms.profileToProfile(Image.new("RGB", (1, 1), (148,) * 3), profile, SRGB)
        assert white.getpixel((0, 0)) == pytest.approx((231,) * 3, abs=3)
    run(f"out%d.{suffix}", "-o", "second.mp4", *STILL)
    with av.open("second.mp4") as video:
        frame = next(video.decode(video=0))
        assert (frame.color_primaries, frame.color_trc) == (9, 16)


def save_micrographs(count):
    """Two dark marks lie 30 microns apart, at 2 px per micron, and the stage shakes."""
    slide = TEXTURE // 2 + 120
    for x in (70, 130):
        cv2.circle(slide, (x, 75), 5, 0, -1)
    for number, (x, y) in enumerate(np.random.default_rng(1).integers(12, 19, (count, 2))):
        image = Image.fromarray(slide[y : y + 120, x : x + 160])
        scale = {"resolution_unit": 1, "x_resolution": 2.0, "y_resolution": 2.0}
        image.save(f"in/{number}.tif", description="ImageJ=1.54f\nunit=micron\n", **scale)


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--scale", "1.5"), ("--no-upscale",), ("--aspect", "1:1")], ids=str)
def test_a_length_reads_the_same_in_the_output(run, options):
    save_micrographs(8)
    assert "image_scale_lost" not in run("in", "-o", "%d.tif", *options)
    with Image.open("4.tif") as image:
        centres = cv2.connectedComponentsWithStats((np.asarray(image) < 70).astype(np.uint8))[3][1:]
        assert np.ptp(centres[:, 0]) / float(image.tag_v2[Base.XResolution]) == pytest.approx(30, rel=0.01)


@pytest.mark.slow
def test_a_scale_that_does_not_hold_is_left_out_and_named(run):
    save_micrographs(3)
    assert "image_scale_lost" in run("in", "-o", "%d.tif", "--vf", "scale=iw*2:ih")
    with Image.open("1.tif") as image:
        assert Base.XResolution not in image.tag_v2 and "micron" not in image.tag_v2[Base.ImageDescription]


@pytest.mark.slow
def test_a_run_says_what_its_images_keep_and_lack(run):
    exif = Image.Exif()
    exif.update({IFD.GPSInfo: {GPS.GPSLatitude: (48.0, 51.0, 27.0)}, IFD.Exif: {Base.MakerNote: b"settings"}})
    for number in range(3):
        Image.fromarray(SCENE).save(f"in/{number}.jpg", exif=exif if number == 2 else b"")
    assert {"position_kept", "image_metadata_outdated"} <= run("in", "-o", "%d.jpg", *STILL)
