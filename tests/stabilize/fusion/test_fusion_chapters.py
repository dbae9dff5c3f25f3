"""The gyroscope logs of joined chapters form one log."""

import numpy as np
import pytest

import stabilize
from stabilize.fusion.sync.find import candidate_logs
from stabilize.settings import GyroConfig
from tests.stabilize.video import clipmaker

CHAPTER_S, RATE_HZ = 1.0, 200


def rates(time_s):
    return np.sin(np.outer(time_s, [5, 7, 11]))


def write_log(video, number, clock_s, margin_s=0.0):
    """Write the log of a chapter, whose first frame is at `clock_s` on the log's clock."""
    time_s = np.arange(round(-margin_s * RATE_HZ), round((CHAPTER_S + margin_s) * RATE_HZ)) / RATE_HZ
    rows = np.column_stack([time_s + clock_s, rates(time_s + number * CHAPTER_S)])
    header = "GYROFLOW IMU LOG\nversion,1.3\norientation,XYZ\ntscale,1\ngscale,1\nt,gx,gy,gz"
    np.savetxt(video.with_suffix(".gcsv"), rows, "%.6f", ",", header=header, comments="")


@pytest.fixture
def chapters(tmp_path):
    return [clipmaker.write(tmp_path / f"{n}.mp4", frames=25, numbers=range(25 * n, 25 * n + 25)) for n in range(3)]


def candidates(chapters):
    with stabilize.join(chapters, chapters[0].parent) as video:
        return list(candidate_logs(video, None, GyroConfig()))


@pytest.mark.slow
@pytest.mark.parametrize("margin_s", [0.0, 0.2])
@pytest.mark.parametrize("clocks_s", [(3, 3, 3), (50, 51, 52), (1.7e9, 1.7e9 + 1, 1.7e9 + 2), (900, 20, 400)])
@pytest.mark.ci_cases("clocks_s0-0.2", "clocks_s1-0.0", "clocks_s2-0.2", "clocks_s3-0.0")
def test_logs_beside_the_chapters_are_continuous(chapters, clocks_s, margin_s):
    for number, (video, clock_s) in enumerate(zip(chapters, clocks_s, strict=True)):
        write_log(video, number, clock_s, margin_s)
    (found,) = candidates(chapters)
    time_s = found.log.time_s - found.log.time_s[0] - margin_s
    assert np.allclose(np.diff(time_s), 1 / RATE_HZ, atol=1e-5)
    assert len(time_s) == round((3 * CHAPTER_S + 2 * margin_s) * RATE_HZ)
    assert np.allclose(found.log.gyro_rad_s, rates(time_s), atol=1e-3)


def test_a_chapter_without_a_log_is_a_gap_and_is_named(chapters):
    write_log(chapters[0], 0, 0)
    write_log(chapters[2], 2, 0)
    note, found = candidates(chapters)
    assert note.problem.kind == "gyro_incomplete" and "1.mp4" in note.problem
    assert np.allclose(found.log.gaps_s, [[1, 2]], atol=0.01)
