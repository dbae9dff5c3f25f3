"""Files that are taken for logs, but are none."""

import json

import pytest

from stabilize.cli.boundary import run
from stabilize.gyro.errors import NoLogError
from stabilize.gyro.readers import read_log

PROJECT = {"title": "Gyroflow data file", "calibration_data": {"fisheye_params": {}}, "gyro_source": {"filepath": "a"}}


@pytest.mark.parametrize(
    ("name", "keys"),
    [
        ("clip.gyroflow", PROJECT),
        ("renamed.json", PROJECT),
        ("long.gyroflow", {"embedded": "x" * 70_000} | PROJECT),
    ],
)
def test_a_gyroflow_project_is_named_with_what_to_give_instead(tmp_path, capsys, name, keys):
    (tmp_path / name).write_text(json.dumps(keys))
    with pytest.raises(NoLogError, match=r"Gyroflow project.*\.gcsv"):
        read_log(tmp_path / name)
    assert run(["gyro", "info", str(tmp_path / name)]) != 0
    assert "Gyroflow project" in " ".join(capsys.readouterr().err.split())
