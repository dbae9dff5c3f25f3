"""Single samples that jump are repaired and counted; quick turns are not."""

from pathlib import Path

import numpy as np

from stabilize.gyro.readers import read_log

TIME_S = np.arange(2000) / 200


def written(path: Path, rate: np.ndarray) -> Path:
    np.savetxt(
        path, np.column_stack([TIME_S, rate]), delimiter=",", header="t_s,gx_rad_s,gy_rad_s,gz_rad_s", comments=""
    )
    return path


def test_jumps_of_one_sample_are_repaired_and_counted(tmp_path: Path) -> None:
    rate = np.stack([2 * np.sin(2 * np.pi * hz * TIME_S) for hz in (1.0, 3.0, 7.0)], axis=1)
    broken = rate.copy()
    broken[[300, 301 + 200, 1500], [0, 1, 2]] += (35, -20, 9)
    log = read_log(written(tmp_path / "log.csv", broken))
    assert np.abs(log.gyro_rad_s - rate).max() < 0.05
    assert [d.line for d in log.damage if "spike" in d.reason] == [302, 503, 1502]
    assert any(note.startswith("3 single-sample spikes") for note in log.notes)


def test_knocks_and_noise_stay(tmp_path: Path) -> None:
    rate = np.random.default_rng(0).normal(0, 1.0, (2000, 3))
    rate[700:706] += 12 * np.hanning(8)[1:-1, None]  # a knock of 30 ms
    log = read_log(written(tmp_path / "log.csv", rate))
    np.testing.assert_allclose(log.gyro_rad_s, rate)
