"""Arrays of the size that real videos give."""

import numpy as np
import pytest

from stabilize.storage.archive import FileKind, read_archive, write_archive

KIND = FileKind(1, "a test file", "write it again", "values")


@pytest.mark.slow_after_first
@pytest.mark.parametrize("shape", [(1800, 1216), (150, 9620)], ids=["a minute of motion", "a high-quality path"])
def test_an_array_that_does_not_compress_below_a_megabyte_is_read(shape, tmp_path):
    values = np.random.default_rng(0).integers(0, 256, shape, np.uint8)
    write_archive(tmp_path / "large.npz", KIND, {}, {"values": values})
    with read_archive(tmp_path / "large.npz", KIND) as archive:
        np.testing.assert_array_equal(archive.array("values", np.uint8, shape), values)
