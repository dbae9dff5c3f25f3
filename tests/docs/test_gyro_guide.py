"""The guide to gyro logs runs as printed, on frames rendered from a phone's gyro and OIS logs."""

import shutil
import subprocess

import numpy as np
import pytest

from tests.documented_commands import commands
from tests.gyro import dvs_recording as dvs
from tests.pasted import ROOT, run_page
from tests.recordings import NO_TEST_DATA, TEST_DATA

FRAMES = 30


@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive
def test_the_page_runs(tmp_path):
    clips, page = tmp_path / "clips", ROOT / "docs/guide/gyro.md"
    clips.mkdir()
    dvs.render(clips / "phone.mp4", FRAMES, size=(192, 108))
    gyro = np.loadtxt(dvs.GYRO)[:400]
    columns = gyro[:, 0] * 1e3, gyro[:, 1:4], dvs.ois_counts(gyro[:, 0] * 1e-6)
    dvs.write_table(clips / "phone.csv", "timestamp_ns,gx,gy,gz,ois_x,ois_y", *columns)
    black = ["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "color=s=192x108:r=60:d=0.2", clips / "night.mp4"]
    subprocess.run(black, check=True, stdin=subprocess.DEVNULL)
    shutil.copy(clips / "phone.csv", clips / "night.csv")
    assert len(run_page(page, tmp_path)) == len(commands(page))
    assert (tmp_path / "phone_no_ois.mp4").exists()
