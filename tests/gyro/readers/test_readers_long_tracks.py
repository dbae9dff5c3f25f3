"""Long camera tracks: decoding in batches, memory, previews and the limit on the length."""

import errno
import io
import tracemalloc
from dataclasses import replace

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

import samples
from stabilize.fusion.sync.camera_info import camera_facts
from stabilize.gyro.errors import LogTooLongError
from stabilize.gyro.readers import ReadOptions, clock, options, read_log, units
from stabilize.gyro.readers.cameras import blocks, dji, packed, sony
from stabilize.gyro.readers.cameras.quaternions import rotate_into_body, write_rates
from stabilize.gyro.readers.cameras.series import Series
from stabilize.gyro.readers.tables import table
from stabilize.settings import GyroConfig
from stabilize.video.probe import probe
from tests import generated
from tests.gyro.readers import camera_writers as writers
from tests.gyro.readers.camera_clips import SPEC, VARIANTS
from tests.gyro.readers.gpmf_writer import bursts

CAPTURE = writers.Capture(replace(SPEC, ois=samples.Ois()))
NAMES = ["sony with a rolling sensor", "dji with repeated samples", "dji osmo 360", "insta360", "camm"]


@pytest.fixture(scope="module", params=[pytest.param(name, marks=pytest.mark.slow) for name in NAMES])
def clip(request, tmp_path_factory):
    write = VARIANTS[request.param][0]
    return write(generated.generated_clip(SPEC), tmp_path_factory.mktemp("track") / "clip.mp4", CAPTURE)


def use_small_batches(monkeypatch):
    monkeypatch.setattr(clock, "CHUNK_ROWS", 37)
    monkeypatch.setattr(packed, "BATCH_PACKETS", 5)
    monkeypatch.setattr(blocks, "MEMORY_BYTES_MAX", 100)
    for reader in (sony, dji):
        monkeypatch.setattr(reader, "PROBED_FRAMES", 2)


def test_the_batch_size_does_not_change_the_log(clip, monkeypatch):
    whole = read_log(clip)
    use_small_batches(monkeypatch)
    batched = read_log(clip)
    for name in ("time_s", "gyro_rad_s", "accel_m_s2", "gaps_s"):
        np.testing.assert_allclose(getattr(batched, name), getattr(whole, name), rtol=0, atol=1e-10)
    np.testing.assert_array_equal(batched.frame_time_s, whole.frame_time_s)
    if whole.format == "rtmd":
        np.testing.assert_allclose(batched.ois.shift, whole.ois.shift, atol=1e-10)


def test_a_log_just_beyond_the_limit_is_too_long_and_not_damaged(clip, monkeypatch):
    monkeypatch.setattr(table, "MAX_ROWS", len(read_log(clip).time_s) - 1)
    with pytest.raises(LogTooLongError, match=str(table.MAX_ROWS)):
        read_log(clip)


def test_info_reads_only_the_start(clip, monkeypatch):
    expected, whole = camera_facts(probe(clip), GyroConfig()), read_log(clip)
    use_small_batches(monkeypatch)
    monkeypatch.setattr(options, "PREVIEW_SAMPLES", 100)
    assert len(read_log(clip, ReadOptions(preview=True)).time_s) < len(whole.time_s) / 2
    if whole.format != "insta360":  # whose length is known without reading
        monkeypatch.setattr(table, "MAX_ROWS", len(whole.time_s) // 2)  # so that a complete read would fail
    assert camera_facts(probe(clip), GyroConfig()) == expected


def test_gopro_has_the_same_limit_and_preview(tmp_path, monkeypatch):
    (tmp_path / "log.raw").write_bytes(b"".join(bursts(10, True)))
    monkeypatch.setattr(table, "MAX_ROWS", 1500)
    monkeypatch.setattr(options, "PREVIEW_SAMPLES", 500)
    assert read_log(tmp_path / "log.raw", ReadOptions(preview=True)).rate_hz == pytest.approx(200)
    with pytest.raises(LogTooLongError):
        read_log(tmp_path / "log.raw")


@pytest.mark.parametrize("still_rows", [0, 300])
def test_a_preview_of_a_table_continues_only_if_it_has_no_motion(tmp_path, monkeypatch, still_rows):
    monkeypatch.setattr(table, "CHUNK_BYTES", 500)
    monkeypatch.setattr(options, "PREVIEW_SAMPLES", 100)
    rows = (f"{i / 100},{max(i - still_rows, 0) / 1000},0,0\n" for i in range(600))
    (tmp_path / "log.csv").write_text("t,gx,gy,gz\n" + "".join(rows))
    count = len(read_log(tmp_path / "log.csv", ReadOptions(preview=True)).time_s)
    assert count == 600 if still_rows else count < 200


@pytest.mark.slow
@pytest.mark.parametrize("name", ["sony", "dji", "insta360", "camm"])
@pytest.mark.ci_cases("insta360")
def test_reading_makes_no_copy_of_the_samples(tmp_path, monkeypatch, name):
    """The log has 56 bytes per sample. The buffers of fixed size are reduced, as the log is much shorter than usual."""
    from benchmarks.gyro.reading import WRITERS

    WRITERS[name](tmp_path / "log", 30)
    monkeypatch.setattr(clock, "CHUNK_ROWS", 2000)
    monkeypatch.setattr(units, "SAMPLES_MAX", 2000)
    monkeypatch.setattr(packed, "BATCH_PACKETS", 100)
    monkeypatch.setattr(blocks, "MEMORY_BYTES_MAX", 100)
    read_log(tmp_path / "log")  # loads the modules
    tracemalloc.start()
    try:
        log = read_log(tmp_path / "log")
        peak_bytes = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert len(log.time_s) == 120_000 and peak_bytes < 1.8 * 56 * len(log.time_s)


def test_detecting_units_copies_at_most_one_sensor():
    table = np.random.default_rng(0).normal(size=(7, 100_000)).T
    table[:, 0] = np.arange(len(table)) / 2000
    units.gyro_unit(table[:100, 0], table[:100, 1:4], table[:100, 4:])  # loads the modules
    tracemalloc.start()
    try:
        units.gyro_unit(table[:, 0], table[:, 1:4], table[:, 4:])
        assert tracemalloc.get_traced_memory()[1] < 2 * table[:, 1:4].nbytes
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("free_bytes", [None, 0, 1000])
def test_samples_survive_a_full_or_missing_temporary_folder(monkeypatch, free_bytes):
    class SmallDisk(io.BytesIO):
        def __init__(self, **_):
            if free_bytes is None:
                raise FileNotFoundError(errno.ENOENT, "No usable temporary directory")

        def write(self, data):
            if self.tell() >= free_bytes:
                raise OSError(errno.ENOSPC, "No space left on device")
            return super().write(data[: free_bytes - self.tell()])

    monkeypatch.setattr(blocks, "TemporaryFile", SmallDisk)
    monkeypatch.setattr(blocks, "MEMORY_BYTES_MAX", 300)
    spool, rows = blocks.ArraySpool(), np.arange(300.0).reshape(100, 3)
    for group in np.split(rows, 10):
        spool.append(group)
    np.testing.assert_array_equal(spool.concatenate(), rows)


def test_rates_and_gravity_do_not_depend_on_the_sign_or_length_of_quaternions():
    time_s, true_rad_s = np.arange(500) / 1000, np.array([9.0, -20.0, 4.0])
    R_world_body = Rotation.from_rotvec([1, 2, 0.5]) * Rotation.from_rotvec(time_s[:, None] * true_rad_s)
    quaternions = R_world_body.as_quat(scalar_first=True) * np.random.default_rng(0).choice([-1.03, 0.97], (500, 1))
    rate_rad_s, down = np.empty((500, 3)), np.array([0.0, 0.6, 0.8])
    write_rates(Series(time_s, quaternions).stream(), np.empty(500), rate_rad_s)
    np.testing.assert_allclose(rate_rad_s - true_rad_s, 0, atol=1e-9)
    np.testing.assert_allclose(rotate_into_body(quaternions, down), R_world_body.inv().apply(down), atol=1e-12)
