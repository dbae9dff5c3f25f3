"""HDR10 metadata that is added to a key frame is read back by FFmpeg's decoders."""

from fractions import Fraction

import av
import numpy as np
import pytest

from stabilize.video.encode.encoder import ordinary_scheduling
from stabilize.video.metadata.hdr10 import add_hdr10
from stabilize.video.metadata.side_data import Hdr, frame_side_data, parse_hdr
from tests.stabilize.video.clipmaker import picture

DISPLAY_ONLY = Hdr(((34000, 16000), (13250, 34500), (7500, 3000), (15635, 16450)), (10_000_000, 10_000))
LIGHT_ONLY = Hdr(light_level=(1000, 400))
CODERS = {"h264": ("libx264", "h264"), "av1": ("libsvtav1", "libdav1d")}


def key_frame(encoder_name):
    encoder = av.CodecContext.create(encoder_name, "w")
    encoder.width, encoder.height, encoder.pix_fmt, encoder.time_base = 96, 64, "yuv420p", Fraction(1, 30)
    with ordinary_scheduling():
        encoder.open()
    (packet,) = [*encoder.encode(picture(0)), *encoder.encode(None)]
    return bytes(packet)


def decode(data, decoder_name):
    decoder = av.CodecContext.create(decoder_name, "r")
    (frame,) = [*decoder.decode(av.Packet(data)), *decoder.decode(None)]
    return frame


@pytest.mark.parametrize("codec", CODERS)
def test_either_half_of_the_metadata_is_written_alone(codec):
    encoder_name, decoder_name = CODERS[codec]
    plain = key_frame(encoder_name)
    display, light = (decode(add_hdr10(plain, codec, hdr), decoder_name) for hdr in (DISPLAY_ONLY, LIGHT_ONLY))
    assert parse_hdr(frame_side_data(light)) == LIGHT_ONLY
    found = parse_hdr(frame_side_data(display))
    assert (found.luminance, found.light_level) == (DISPLAY_ONLY.luminance, None)
    np.testing.assert_allclose(found.primaries, DISPLAY_ONLY.primaries, atol=1)
    np.testing.assert_array_equal(display.to_ndarray(), decode(plain, decoder_name).to_ndarray())


@pytest.mark.parametrize(
    "codec, data",
    [("vp9", b"\x82\x49\x83\x42"), ("h264", b"\0\0\0\1\x09\x10"), ("av1", b"\x12\x00"), ("av1", b"\x10")],
    ids=["another codec", "no slice", "no frame", "a unit without a size"],
)
def test_data_without_a_place_for_the_metadata_is_unchanged(codec, data):
    assert add_hdr10(data, codec, LIGHT_ONLY) == data
