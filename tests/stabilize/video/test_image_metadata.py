"""Output images keep the Exif data and the ICC profile of their inputs, less what no longer holds."""

import io
import json
import struct
import subprocess
import sys

import cv2
import numpy as np
import pytest
from PIL import Image, ImageCms, IptcImagePlugin, PngImagePlugin
from PIL.ExifTags import GPS, IFD, Base

from stabilize.cli.boundary import run
from stabilize.files.image_decoding import decode_image
from stabilize.video.image_encoding import encode_image, lost_metadata
from stabilize.video.image_metadata import ImageMetadata, read_metadata

ICC = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
SCENE = cv2.GaussianBlur(np.random.default_rng(0).integers(0, 256, (64, 96, 3), np.uint8), (0, 0), 1.5)
XMP = """<?xpacket begin="" id="W5M0MpCehiHzreSzNTczkc9d"?><x:xmpmeta xmlns:x="adobe:ns:meta/">
<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description rdf:about="" xmlns:dc="http://purl.org/dc/elements/1.1/" xmlns:xmp="http://ns.adobe.com/xap/1.0/"
 xmlns:tiff="http://ns.adobe.com/tiff/1.0/" xmlns:GImage="http://ns.google.com/photos/1.0/image/"
 xmp:Rating="4" tiff:Orientation="6" GImage:Data="a private original">
<dc:title><rdf:Alt><rdf:li xml:lang="x-default">Zürich</rdf:li></rdf:Alt></dc:title>
<xmp:Thumbnails>a private thumbnail</xmp:Thumbnails>
</rdf:Description></rdf:RDF></x:xmpmeta><?xpacket end="w"?>""".encode()


def write_photo(file, number=0, xmp=XMP):
    exif = Image.Exif()
    exif.update({Base.Make: "Camera", Base.Orientation: 6, IFD.GPSInfo: {GPS.GPSLatitudeRef: "N"}})
    exif[IFD.Exif] = {
        Base.DateTimeOriginal: f"2024:05:01 10:00:{number:02d}",
        Base.ExifImageWidth: 96,
        Base.FocalLengthIn35mmFilm: 28,
        Base.MakerNote: b"a private preview",
        IFD.Interop: {1: "R03"},
    }
    Image.fromarray(SCENE).save(file, exif=exif, icc_profile=ICC, xmp=xmp)
    return file


@pytest.mark.parametrize(
    ("suffix", "dtype"), [(".jpg", "u1"), (".png", "u1"), (".png", "u2"), (".tif", "u1"), (".tif", "u2")]
)
def test_every_format_gets_the_metadata_and_keeps_its_pixels(suffix, dtype, tmp_path):
    pixels, file = SCENE[:, :80].astype(dtype) * (257 if dtype == "u2" else 1), tmp_path / f"out{suffix}"
    metadata = read_metadata(write_photo(tmp_path / "in.jpg"))
    file.write_bytes(encode_image(pixels, suffix, metadata))
    with Image.open(file) as image:
        exif = image.getexif()
        details = exif.get_ifd(IFD.Exif)
        assert image.info["icc_profile"] == ICC and exif[Base.Make] == "Camera"
        assert exif.get_ifd(IFD.GPSInfo) == {GPS.GPSLatitudeRef: "N"} and exif.get_ifd(IFD.Interop) == {1: "R03"}
        assert (details[Base.DateTimeOriginal], details[Base.ExifImageWidth]) == ("2024:05:01 10:00:00", 80)
        assert Base.Orientation not in exif and Base.FocalLengthIn35mmFilm not in details
        assert b'xmp:Rating="4"' in image.info["xmp"] and ">Zürich<".encode() in image.info["xmp"]
        assert b"Orientation" not in image.info["xmp"]
    assert read_metadata(file).xmp == metadata.xmp
    assert b"private" not in file.read_bytes()
    assert read_metadata(file).directories[IFD.Exif] == metadata.directories[IFD.Exif]
    error = np.abs(cv2.imread(str(file), cv2.IMREAD_UNCHANGED) - pixels.astype(int))
    assert error.mean() <= (3 if suffix == ".jpg" else 0)
    assert decode_image(file.read_bytes(), file).width == 80


@pytest.mark.parametrize("xmp", [XMP[:200], b'<!DOCTYPE x [<!ENTITY a "b">]><x>&a;</x>'], ids=["cut off", "entities"])
def test_xmp_data_that_cannot_be_copied_is_named(xmp, tmp_path):
    photo = write_photo(tmp_path / "in.jpg", xmp=xmp)
    assert lost_metadata(read_metadata(photo), ".jpg") == ["XMP data"] and read_metadata(photo).icc_profile == ICC


def test_a_profile_is_left_out_where_it_would_be_false(tmp_path):
    grey = tmp_path / "grey.png"
    grey.write_bytes(encode_image(SCENE[..., 0], ".png", ImageMetadata(icc_profile=ICC)))
    assert not read_metadata(grey).icc_profile
    converted = read_metadata(write_photo(tmp_path / "in.jpg"), keeps_colour=False)
    assert not converted.icc_profile and IFD.Interop not in converted.directories


@pytest.mark.slow
def test_damaged_exif_data_fails_no_image(tmp_path):
    file, rng = write_photo(tmp_path / "in.jpg"), np.random.default_rng(0)
    intact = file.read_bytes()
    start = intact.index(b"Exif") + 6
    for _ in range(150):
        data = np.frombuffer(intact, np.uint8).copy()
        data[start + rng.integers(0, 200, 3)] = rng.integers(0, 13, 3)
        file.write_bytes(data.tobytes())
        assert all(encode_image(SCENE[:8, :8], suffix, read_metadata(file)) for suffix in (".jpg", ".png", ".tif"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "numbers"), [((), range(6)), (("--start", "0.08"), range(2, 6)), (("--speed", "2"), (0, 2, 4))]
)
def test_each_image_of_a_run_has_the_metadata_of_the_one_that_it_shows(options, numbers, tmp_path, capsys):
    for number in range(6):
        write_photo(tmp_path / f"{number}.jpg", number)
    assert run(["run", str(tmp_path / "%d.jpg"), "-o", str(tmp_path / "out%d.jpg"), "--json", *options]) == 0
    assert "image_metadata_lost" not in {note["kind"] for note in json.loads(capsys.readouterr().out)["notes"]}
    for number, file in zip(numbers, sorted(tmp_path.glob("out*.jpg")), strict=True):
        with Image.open(file) as image:
            assert image.size == (64, 96) and image.info["icc_profile"] == ICC
            assert image.getexif().get_ifd(IFD.Exif)[Base.DateTimeOriginal].endswith(f"{number:02d}")


def test_png_images_with_a_profile_are_stabilised_and_keep_it(tmp_path):
    """Reading their side data made PyAV free memory twice, so the run has a process of its own."""
    for number in range(6):
        Image.fromarray(SCENE).save(tmp_path / f"{number}.png", icc_profile=ICC)
    words = ["run", str(tmp_path / "%d.png"), "-o", str(tmp_path / "out%d.png")]
    subprocess.run([sys.executable, "-m", "stabilize", *words], check=True, capture_output=True)
    assert [read_metadata(file).icc_profile for file in tmp_path.glob("out*.png")] == [ICC] * 6


@pytest.mark.parametrize("suffix", [".jpg", ".png", ".tif"])
def test_text_that_is_not_ascii_keeps_its_bytes(suffix, tmp_path):
    exif = Image.Exif()
    exif.update({Base.Copyright: "cc Muuller", IFD.Exif: {Base.LensModel: "Voigtlaander"}})
    stored = exif.tobytes().replace(b"cc Muu", "© Mü".encode()).replace(b"laa", "lä".encode())
    Image.fromarray(SCENE).save(tmp_path / "in.jpg", exif=stored)
    (file := tmp_path / f"out{suffix}").write_bytes(encode_image(SCENE, suffix, read_metadata(tmp_path / "in.jpg")))
    with Image.open(file) as image:
        texts = image.getexif()[Base.Copyright], image.getexif().get_ifd(IFD.Exif)[Base.LensModel]
    assert [text.encode("latin-1").decode() for text in texts] == ["© Müller", "Voigtländer"]


IPTC = b"\x1c\2\x19\0\5heron" + b"\x1c\2\x74\0\7(c) Ann"  # a keyword and the copyright
IPTC_PREVIEW = b"\x1c\2\xca\0\7private"
DRONE_XMP = XMP.replace(
    b'xmp:Rating="4"',
    b'xmlns:dji="http://www.dji.com/drone-dji/1.0/" dji:RelativeAltitude="35.2" dji:DewarpData="private" '
    b'xmlns:new="http://example.com/new/" new:Flight="7" new:Original="' + b"private1" * 40 + b'"',
)


def write_drone_photo(file):
    resource = b"Photoshop 3.0\x008BIM\4\4\0\0" + struct.pack(">I", len(IPTC + IPTC_PREVIEW)) + IPTC + IPTC_PREVIEW
    segment = b"\xff\xed" + struct.pack(">H", len(resource) + 2) + resource
    Image.fromarray(SCENE).save(file, xmp=DRONE_XMP, comment="Grüße".encode(), extra=segment)
    return file


@pytest.mark.parametrize("suffix", [".jpg", ".png", ".tif"])
def test_iptc_a_makers_xmp_and_the_comment_are_kept(suffix, tmp_path):
    metadata, file = read_metadata(write_drone_photo(tmp_path / "in.jpg")), tmp_path / f"out{suffix}"
    file.write_bytes(encode_image(SCENE, suffix, metadata))
    with Image.open(file) as image:
        assert b'dji:RelativeAltitude="35.2"' in image.info["xmp"] and b'new:Flight="7"' in image.info["xmp"]
        if suffix == ".png":
            assert IPTC.hex() in image.info["Raw profile type iptc"] and image.info["Comment"] == "Grüße"
        else:
            assert IptcImagePlugin.getiptcinfo(image) == {(2, 25): b"heron", (2, 116): b"(c) Ann"}
        if suffix == ".jpg":
            assert image.info["comment"] == "Grüße".encode()
        if suffix == ".tif":
            assert image.getexif().get_ifd(IFD.Exif)[Base.UserComment] == b"UNICODE\0" + "Grüße".encode("utf-16-le")
    assert read_metadata(file).iptc == IPTC and b"private" not in file.read_bytes()
    assert {"XMP's DewarpData", "XMP's Original", "XMP's GImage"} <= set(metadata.outdated)
    assert not lost_metadata(metadata, suffix) and {"IPTC data", "comment"} <= set(lost_metadata(metadata, ".jp2"))


@pytest.mark.parametrize("suffix", [".jpg", ".png", ".tif"])
def test_tags_keep_their_types_and_values(suffix, tmp_path):
    comment = b"UNICODE\0" + "Hi".encode("utf-16-be")
    details = struct.pack(">H2H2I2H2I4x", 2, Base.ExposureBiasValue, 10, 1, 56, Base.UserComment, 7, len(comment), 64)
    big_endian = b"MM\0*" + struct.pack(">IH2H2I4x", 8, 1, IFD.Exif, 4, 1, 26) + details + struct.pack(">2i", 2, 6)
    Image.fromarray(SCENE).save(tmp_path / "in.jpg", exif=b"Exif\0\0" + big_endian + comment)
    written = encode_image(SCENE, suffix, read_metadata(tmp_path / "in.jpg"))
    assert struct.pack("<2HI", Base.UserComment, 7, len(comment)) in written and "Hi".encode("utf-16-le") in written
    assert struct.pack("<2HI", Base.ExposureBiasValue, 10, 1) in written and struct.pack("<2i", 2, 6) in written


def test_the_text_of_a_png_file_is_kept_or_named(tmp_path):
    texts = PngImagePlugin.PngInfo()
    texts.add_text("Copyright", "Ann", zip=True)
    Image.fromarray(SCENE).save(tmp_path / "in.png", pnginfo=texts)
    metadata = read_metadata(tmp_path / "in.png")
    (tmp_path / "out.png").write_bytes(encode_image(SCENE, ".png", metadata))
    with Image.open(tmp_path / "out.png") as image:
        assert image.info["Copyright"] == "Ann" and lost_metadata(metadata, ".jpg") == ["PNG text"]


@pytest.mark.parametrize(
    ("dpi", "details", "expected"),
    [(72, {}, 72), (300, {Base.ExposureTime: 0.01}, 300), (300, {}, 375), (50_000, {Base.ExposureTime: 0.01}, 62_500)],
    ids=["screen", "print of a photograph", "scan", "microscope camera"],
)
def test_only_a_resolution_that_measures_the_scene_follows_the_zoom(dpi, details, expected, tmp_path):
    exif = Image.Exif()
    exif.update({Base.XResolution: dpi, Base.YResolution: dpi, IFD.Exif: details})
    Image.fromarray(SCENE).save(tmp_path / "in.jpg", exif=exif)
    zoomed = read_metadata(tmp_path / "in.jpg", magnification=1.25)
    (tmp_path / "out.png").write_bytes(encode_image(SCENE, ".png", zoomed))
    with Image.open(tmp_path / "out.png") as image:
        assert image.info["dpi"] == pytest.approx((expected, expected), rel=1e-3)
    assert read_metadata(tmp_path / "in.jpg", magnification=None).lacks_scale == (expected != dpi)


def raw_profile(name, data):
    """Return the text chunk in which ImageMagick and Exiv2 store metadata."""
    return b"tEXt", f"Raw profile type {name}\0\n{name}\n{len(data):8}\n{data.hex()}\n".encode()


@pytest.mark.parametrize("place", [b"IDAT", b"IEND"], ids=["before the pixels", "after them"])
@pytest.mark.parametrize(
    "xmp", [(b"iTXt", b"XML:com.adobe.xmp" + bytes(5) + XMP), raw_profile("xmp", XMP)], ids=["iTXt", "raw"]
)
def test_the_metadata_in_the_text_chunks_of_a_png_file_is_kept(place, xmp, tmp_path):
    exif, chunks = Image.Exif(), io.BytesIO()
    exif[Base.Copyright] = "Ann"
    for chunk in (raw_profile("exif", exif.tobytes()), raw_profile("iptc", IPTC), xmp, (b"tEXt", b"comment\0heron")):
        PngImagePlugin.putchunk(chunks, *chunk)
    png = cv2.imencode(".png", SCENE)[1].tobytes()
    start = png.index(place) - 4
    (tmp_path / "in.png").write_bytes(png[:start] + chunks.getvalue() + png[start:])
    with Image.open(io.BytesIO(encode_image(SCENE, ".jpg", read_metadata(tmp_path / "in.png")))) as image:
        assert image.getexif()[Base.Copyright] == "Ann" and b'xmp:Rating="4"' in image.info["xmp"]
        assert image.info["comment"] == b"heron" and IptcImagePlugin.getiptcinfo(image)[2, 25] == b"heron"


@pytest.mark.slow
def test_a_video_of_images_names_the_metadata_that_it_lacks(tmp_path, capsys):
    for number in range(3):
        write_drone_photo(tmp_path / f"drone{number}.jpg")
        Image.fromarray(SCENE).save(tmp_path / f"bare{number}.jpg")

    def losses(stem):
        assert run(["run", str(tmp_path / f"{stem}%d.jpg"), "-o", str(tmp_path / f"{stem}.mp4"), "--json"]) == 0
        return [note for note in json.loads(capsys.readouterr().out)["notes"] if note["kind"] == "image_metadata_lost"]

    (note,) = losses("drone")
    assert note["severity"] == "note" and "IPTC" in str(note) and "XMP" in str(note)
    assert not losses("bare")
