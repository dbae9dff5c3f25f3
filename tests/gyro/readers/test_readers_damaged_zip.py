"""A zip log with a damaged byte anywhere is read, or refused with an error of this package."""

import errno
import io
import zipfile
from pathlib import Path

import numpy as np
import pytest

from stabilize.gyro.errors import LogError, OutputError
from stabilize.gyro.readers import ReadOptions, archive, read_log

ROWS = 40


def packed(method):
    rates = np.random.default_rng(0).normal(0, 0.3, (ROWS, 3))
    rows = (f"{10**18 + n * 10**7},{n / 100},{z:.2f},{y:.2f},{x:.2f}" for n, (x, y, z) in enumerate(rates))
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", method) as file:
        file.writestr("Gyroscope.csv", "\n".join(["time,seconds_elapsed,z,y,x", *rows]))
    return data.getvalue()


@pytest.mark.slow
@pytest.mark.parametrize("method", [zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA])
def test_damage_is_a_log_error(tmp_path, method):
    whole, path = packed(method), tmp_path / "log.zip"
    path.write_bytes(whole)
    intact = archive.read(path, ReadOptions())
    assert len(intact.time_s) == ROWS
    refused = 0
    for position in [*range(0, len(whole) - 80, 9), *range(len(whole) - 80, len(whole))]:  # all of the directory
        path.write_bytes(whole[:position] + bytes([0 if whole[position] else 255]) + whole[position + 1 :])
        try:
            np.testing.assert_array_equal(archive.read(path, ReadOptions()).time_s, intact.time_s)
        except LogError as error:
            assert "log.zip" in str(error)
            refused += 1
    assert refused > 50


def test_a_full_temporary_folder_is_not_called_damage(tmp_path, monkeypatch):
    path = tmp_path / "log.zip"
    path.write_bytes(packed(zipfile.ZIP_DEFLATED))

    def full(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch, pytest.raises(OutputError, match=r"cannot be unpacked.*TMPDIR"):
        patch.setattr(Path, "open", full)
        archive.read(path, ReadOptions())


def test_a_member_over_the_limit_is_refused_before_it_is_unpacked(tmp_path, monkeypatch):
    with zipfile.ZipFile(tmp_path / "log.zip", "w") as packed:
        packed.writestr(archive.GYROSCOPE, "0,0,0,0\n" * 100)
    monkeypatch.setattr(archive, "MAX_BYTES", 100)
    monkeypatch.setattr(archive, "_unpack", lambda *_: pytest.fail("it was unpacked"))
    with pytest.raises(LogError, match="larger than"):
        read_log(tmp_path / "log.zip")
