"""A tone in ambisonic audio comes from where the rotated image shows its source."""

import struct

import av
import numpy as np
import pytest

from stabilize.settings import PartConfig, RenderConfig
from stabilize.video.metadata.quicktime import read_audio_box
from tests.stabilize.rendering.sphere_files import MARKS, render_turned, write_sphere
from tests.stabilize.video.boxes import SAMPLE_ENTRY, add, box, found
from tests.stabilize.video.camera_files import telemetry

pytestmark = MARKS
RATE_HZ = 48_000
TONE = "0.3*sin(3000*t)"
AMBIX = box(b"SA3D", struct.pack(">BBIBB5I", 0, 0, 1, 0, 0, 4, 0, 1, 2, 3))
REORDERED = AMBIX[:-16] + struct.pack(">4I", 0, 2, 3, 1)
ENTRIES = {"aac": b"mp4a", "pcm_s16le": b"sowt", "pcm_s24le": b"in24"}


def tone_ahead(file, codec="aac", sa3d=AMBIX):
    """Write a sphere whose first track has a tone in W and X. PCM is labelled quad, which invites a remix."""
    audio = f"aevalsrc={TONE}|0|0|{TONE}:c={'4.0' if codec == 'aac' else 'quad'}:d=1:s={RATE_HZ}"
    write_sphere(file, "-f", "lavfi", "-i", audio, "-map", 1, "-map", 0, "-c:a", codec)
    return add(file, (*SAMPLE_ENTRY, ENTRIES[codec]), sa3d)


def direction(file, at_s=0.5):
    """Return the components of the tone to the left, upwards and forwards."""
    with av.open(str(file)) as container:
        frames = container.decode(audio=0)
        samples = np.vstack([f.to_ndarray().T if f.format.is_planar else f.to_ndarray().reshape(-1, 4) for f in frames])
    around = samples[round(at_s * RATE_HZ) + np.arange(-500, 500)].astype(float)
    products = around[:, 0] @ around
    return pytest.approx(products[1:] / products[0], abs=0.03)


@pytest.mark.parametrize(
    ("codec", "suffix"), [("aac", ".mp4"), ("aac", ".mkv"), ("pcm_s16le", ".mov"), ("pcm_s24le", ".mp4")]
)
@pytest.mark.ci_cases("aac-.mp4", "pcm_s24le-.mp4")
def test_the_tone_turns_with_the_image_and_stays_ambisonic(tmp_path, codec, suffix):
    source, once, twice = tone_ahead(tmp_path / "in.mov", codec), tmp_path / f"once{suffix}", tmp_path / "twice.mov"
    assert render_turned(source, once, (90, 0, 0)) == {"track_converted"}
    assert direction(once) == [1, 0, 0]  # after a turn to the right, it is on the left
    render_turned(once, twice, (-90, 30, 0))
    assert direction(twice) == [0, -0.5, 0.866]  # looking back and upwards, it is below
    assert found(twice, *SAMPLE_ENTRY)[1].endswith(AMBIX)


def test_the_tone_follows_a_pan_in_a_view_of_a_part(tmp_path):
    pan, target = np.outer(np.arange(10), [12, 0, 0]), tmp_path / "out.mp4"
    render_turned(tone_ahead(tmp_path / "in.mp4"), target, pan, RenderConfig(view="20,0,90"), part=PartConfig(0.3))
    for at_s in (0.1, 0.25, 0.47):
        yaw = np.radians(20 + 120 * (0.3 + at_s))
        assert direction(target, at_s) == [np.sin(yaw), 0, np.cos(yaw)]


@pytest.mark.parametrize(
    ("sa3d", "suffix", "is_lost"),
    [(REORDERED, ".mp4", False), (b"", ".mp4", False), (REORDERED, ".mkv", True), (AMBIX, ".ts", True)],
    ids=["reordered", "untagged", "reordered in Matroska", "transport stream"],
)
def test_audio_that_cannot_be_rotated_is_copied_with_a_warning(tmp_path, sa3d, suffix, is_lost):
    target = tmp_path / f"out{suffix}"
    kinds = render_turned(tone_ahead(tmp_path / "in.mp4", sa3d=sa3d), target, (90, 0, 0))
    assert "audio_not_rotated" in kinds and direction(target) == [0, 0, 1]
    assert ("ambisonics_lost" in kinds) == (sa3d not in target.read_bytes()) == is_lost


def test_a_codec_that_the_container_lacks_is_converted_channel_by_channel(tmp_path):
    render_turned(tone_ahead(tmp_path / "in.mp4"), opus := tmp_path / "opus.mkv")
    for source in (opus, tone_ahead(tmp_path / "pcm.mov", "pcm_s16le")):
        assert "ambisonics_lost" in render_turned(source, target := source.with_suffix(".ts"))
        assert direction(target) == [0, 0, 1]


def test_damaged_boxes_are_read_without_an_error(tmp_path):
    file = tone_ahead(tmp_path / "in.mp4")
    movie = box(b"moov", *found(file, b"moov"))
    results = set()
    for at in range(movie.index(b"SA3D")):
        for byte in (b"\0", b"\1", b"\xff"):
            file.write_bytes(movie[:at] + byte + movie[at + 1 :])
            results.add(read_audio_box(file, 0, b"SA3D"))
    assert {b"", AMBIX[8:]} <= results


def test_the_motion_track_of_the_camera_is_left_out(tmp_path):
    assert "track_left_out" in render_turned(telemetry(tmp_path, b"camm"), tmp_path / "out.mp4")
    assert len(found(tmp_path / "out.mp4", b"moov", b"trak")) == 1


@pytest.mark.parametrize(("is_levelled", "expected"), [(False, [-0.866, 0.5, 0]), (True, [-1, 0, 0])])
def test_the_tone_follows_the_pose_in_a_view(tmp_path, is_levelled, expected):
    render_turned(tone_ahead(tmp_path / "in.mp4"), source := tmp_path / "posed.mp4")
    pose = struct.pack(">4i", 0, 90 << 16, 30 << 16, 0)
    source.write_bytes(source.read_bytes().replace(box(b"prhd", bytes(16)), box(b"prhd", pose)))
    render_turned(source, tmp_path / "out.mp4", render=RenderConfig(view="0,0,90"), is_levelled=is_levelled)
    assert direction(tmp_path / "out.mp4") == expected


@pytest.mark.parametrize(("chain", "is_warned"), [("v360=e:e:yaw=90:w=512:h=256", True), ("hue=s=0", False)])
def test_a_filter_that_turns_the_sphere_without_the_audio_gives_a_warning(tmp_path, chain, is_warned):
    kinds = render_turned(tone_ahead(tmp_path / "in.mp4"), tmp_path / "out.mp4", render=RenderConfig(vf=chain))
    assert ("audio_not_rotated" in kinds) == is_warned
