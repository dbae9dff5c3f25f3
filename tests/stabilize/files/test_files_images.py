"""Image sequences in folders that cannot be listed."""

from pathlib import Path

import pytest

from stabilize.files import ReadError
from stabilize.files.images import expand_pattern, sequence_at, sequences_of_pattern


def test_a_folder_that_cannot_be_listed_has_no_images(tmp_path, monkeypatch):
    pattern = tmp_path / "img%03d.png"
    (tmp_path / "img001.png").touch()
    assert expand_pattern(pattern).numbers == (1,)

    def refuse(folder):
        raise PermissionError(13, "Permission denied", str(folder))

    monkeypatch.setattr(Path, "iterdir", refuse)  # permissions would not stop root
    assert expand_pattern(pattern) is None and sequences_of_pattern(pattern) == []
    with pytest.raises(ReadError, match="has no numbered images"):
        sequence_at(pattern)
