"""A data track that is read by its sample table has the same packets as with FFmpeg's demuxer."""

import struct
from dataclasses import replace

import numpy as np
import pytest

from stabilize.gyro.errors import GyroError
from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.cameras import tracks
from stabilize.gyro.readers.cameras.sample_table import container_without_index, read_sample_table
from tests import generated
from tests.gyro.readers import camera_writers as writers
from tests.gyro.readers.camera_clips import CAPTURE, SPEC, real

pytestmark = pytest.mark.slow


@pytest.fixture
def clip(tmp_path):
    return writers.write_camm(generated.generated_clip(SPEC), tmp_path / "clip.mp4", CAPTURE)


def sample_table(path):
    with path.open("rb") as file:
        return read_sample_table(file, b"camm", 10_000, 10_000)


def content(path):
    try:
        with tracks.open_track(path, b"camm", every=True) as track:
            return replace(track, packets=list(track.packets))
    except GyroError as error:
        return type(error)


def demuxed(path):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(tracks, "read_sample_table", lambda *_: None)
        return content(path)


@pytest.mark.parametrize("name", [None, "camm_pixelxl.mp4", "camm_vr180_mesh.mp4"])
def test_a_long_track_needs_no_index_in_ffmpeg(clip, monkeypatch, name):
    path = real(name) if name else clip
    expected = demuxed(path)
    monkeypatch.setattr(tracks, "MAX_FRAMES", 10)
    monkeypatch.delattr("stabilize.gyro.video.open_video")
    assert expected.packets and content(path) == expected
    with container_without_index(path, sample_table(path)) as container:
        assert not any(packet.size for packet in container.demux(container.streams.data))


@pytest.mark.parametrize("box", [b"elst", b"mdhd", b"stts", b"stsc", b"stsz", b"stco"])
def test_an_edited_or_damaged_table_is_read_as_by_ffmpeg(clip, box):
    intact = clip.read_bytes()
    start = intact.rindex(box) + 4
    for offset in range(start, start + 20, 4):
        for value in (0, 1, 500, 2**31 - 1, 2**32 - 1):
            clip.write_bytes(intact[:offset] + struct.pack(">I", value) + intact[offset + 4 :])
            if sample_table(clip) is not None:
                assert content(clip) == demuxed(clip), (offset - start, value)


@pytest.mark.parametrize("ending", [b"", b"\0" * 35, b"\0\0\2\0cut", b"\0\0\x63\0" + b"\0\0\2\0" * 8])
def test_the_values_of_a_camm_record_are_not_taken_for_headers(tmp_path, ending):
    gps = struct.pack("<HH", 0, 5) + struct.pack("<HH", 0, 2) * 6
    rates = np.arange(90).reshape(30, 3) / 128
    packets = [(i / 30, gps * i + struct.pack("<HH3f", 0, 2, *rate) + ending) for i, rate in enumerate(rates)]
    log = read_log(writers.mux(generated.generated_clip(SPEC), tmp_path / "clip.mp4", b"camm", packets))
    np.testing.assert_array_equal(log.gyro_rad_s, rates)
    assert not log.damage
