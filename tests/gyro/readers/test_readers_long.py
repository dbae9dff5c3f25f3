"""Long logs are read and searched part by part, with the results of doing it at once."""

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d

from stabilize.gyro.estimate import seed
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import read_log, units
from stabilize.gyro.readers.tables import table
from stabilize.gyro.readers.tables.table import TextForm, read_table


@pytest.mark.parametrize("delimiter", [",", ";", "\t", " "])
def test_plain_and_damaged_chunks_give_the_same_numbers_and_lines(tmp_path, monkeypatch, delimiter):
    """The rows get shorter, so that the estimated room runs out. The damage keeps the count of cells, or is JSON."""
    monkeypatch.setattr(table, "CHUNK_BYTES", 500)
    values = np.random.default_rng(0).standard_normal((400, 4)) * [1e18, 1, 1e-7, 100]
    values[100:] = np.arange(1200).reshape(300, 4)
    rows = [list(map(repr, row)) for row in values.tolist()]
    rows[150], rows[151] = rows[150][:3], [*rows[151], "7"]
    rows[200][1], rows[250][2], rows[300][3], rows[350][0] = "1.2.3", "1e99", "[1]", "+1000."
    (tmp_path / "log.txt").write_text("\n".join(map(delimiter.join, rows)))
    found = read_table(tmp_path / "log.txt", TextForm(delimiter.strip(" ") or None), (3, 0, 1, 2), 4)
    bad = [150, 200, 250, 300]
    assert [one.line - 1 for one in found.bad] == bad
    np.testing.assert_array_equal(found.line - 1, np.delete(np.arange(400), bad))
    np.testing.assert_array_equal(found.values, np.delete(values, bad, axis=0)[:, [3, 0, 1, 2]])


@pytest.mark.parametrize("row", [199, 200, 201, 202])
def test_a_glitch_at_the_border_of_two_parts_is_repaired_once(tmp_path, monkeypatch, row):
    monkeypatch.setattr(units, "SAMPLES_MAX", 250)
    rate = np.arange(400) / 1000
    lines = (f"{i / 100},{x + 9 * (i == row)},0.1,0.2\n" for i, x in enumerate(rate))
    (tmp_path / "log.csv").write_text("t,gx_rad_s,gy_rad_s,gz_rad_s\n" + "".join(lines))
    log = read_log(tmp_path / "log.csv")
    np.testing.assert_allclose(log.gyro_rad_s[:, 0], rate, atol=1e-12)
    assert [one.line for one in log.damage] == [row + 2]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("offset_s", [-2.0, 11.3, 25.0])
def test_the_search_in_blocks_finds_the_same_seeds(monkeypatch, offset_s):
    time_s, video_s = np.arange(6000) / 200, np.arange(240) / 30
    rate = gaussian_filter1d(np.random.default_rng(1).standard_normal((6000, 3)), 8, axis=0)
    rate_cam = np.stack([np.interp(video_s + offset_s, time_s, column, 0, 0) for column in rate.T], axis=1)

    def seeds():
        log = GyroLog("", "", time_s, rate)
        found = seed.find_seeds(rate_cam, video_s, log, 1 / 30, max_drift=0.01, offset_range_s=None)
        return np.array([(one.offset_s, one.drift, one.score) for one in found])

    whole = seeds()
    monkeypatch.setattr(seed, "BLOCK_LAGS", 200)
    assert whole[0, 0] == pytest.approx(offset_s, abs=0.01)
    np.testing.assert_allclose(seeds(), whole, atol=1e-9)
