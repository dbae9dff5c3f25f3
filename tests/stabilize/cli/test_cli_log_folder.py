"""A folder of logs in any order: each clip gets its own, by itself and in a batch."""

import json
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from stabilize import Config
from stabilize.batches.jobs import find_jobs
from stabilize.fusion.gyro.parameters import LogParameters, MatchingParameters
from stabilize.fusion.sync.folder import find_folder_logs
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import SMALL, write_small
from tests.stabilize.cli.result import ROOT, CommandResult

CLIPS = ROOT / "samples" / "clips"
LOG_OF = {"handheld": "b.csv", "shutter": "c.csv", "walk": "a.csv"}


@pytest.fixture(scope="module")
def small_clips(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    folder = tmp_path_factory.mktemp("small_clips")
    return {clip: write_small(clip, folder / f"{clip}.mp4", 240, SMALL) for clip in LOG_OF}


@pytest.fixture
def card(small_clips: dict[str, Path], tmp_path: Path) -> Path:
    for name in ("clips", "logs"):
        (tmp_path / name).mkdir()
    for clip, log in LOG_OF.items():
        shutil.copy(small_clips[clip], tmp_path / "clips")
        shutil.copy(CLIPS / f"{clip}.csv", tmp_path / "logs" / log)
    (tmp_path / "logs" / "readme.txt").write_text("none")
    (tmp_path / "clips" / "broken.mp4").write_bytes(b"\0\0\0\x20ftypisom")
    return tmp_path


@pytest.mark.slow
def test_match_writes_a_list_for_a_batch(card: Path, cli: Callable[..., CommandResult]) -> None:
    result = cli("gyro", "match", card / "clips", "--logs", card / "logs", "-o", card / "list.csv", "--json")
    assert result.code == 0
    found = {Path(one["video"]).stem: one for one in json.loads(result.out)}
    assert found.pop("broken")["log"] is None
    assert {clip: Path(one["log"]).name for clip, one in found.items()} == LOG_OF
    assert all(one["certain"] for one in found.values())
    jobs = find_jobs([card / "list.csv"], card / "steady", Config())
    assert {job.source.stem: job.gyro.name for job in jobs if job.gyro} == LOG_OF


@pytest.mark.slow
def test_a_batch_uses_the_logs_of_a_folder(card: Path, cli: Callable[..., CommandResult]) -> None:
    clip = card / "clips" / "shutter.mp4"
    short = ("--set", "part.end_s=2", "--set", "encode.preset=ultrafast")
    result = cli("batch", clip, "--logs", card / "logs", "-o", card / "steady", "--json", *short)
    assert result.code == 0, result.err
    assert json.loads(result.out)["report"]["gyro_used"]


@pytest.mark.slow
def test_a_clip_that_goes_on_in_another_log(card: Path) -> None:
    parameters = LogParameters(matching=MatchingParameters(folder_excerpt_s=4.0))
    whole = (card / "logs" / "a.csv").read_text().splitlines(keepends=True)
    cut = len(whole) // 2
    (card / "logs" / "a.csv").write_text("".join(whole[:cut]))
    (card / "logs" / "z.csv").write_text("".join([whole[0], *whole[cut:]]))
    (found,) = find_folder_logs([card / "clips" / "walk.mp4"], card / "logs", parameters=parameters)
    assert found and {file.name for file in (found.log, *found.others)} == {"a.csv", "z.csv"}


@pytest.mark.slow
def test_a_folder_without_logs_is_said(card: Path, cli: Callable[..., CommandResult]) -> None:
    result = cli("gyro", "match", card / "clips" / "walk.mp4", "--logs", card / "clips")
    assert result.code == 3 and "no gyroscope logs" in result.err
    assert cli("gyro", "match", card / "clips" / "walk.mp4", "--logs", card / "nowhere").code == 3


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.exists(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive  # CI checks the same with generated logs
def test_a_real_recording_among_logs_of_others(tmp_path: Path) -> None:
    """EuRoC's flight is found in its own log, and a hand-held clip without one in none."""
    logs = tmp_path / "logs"
    logs.mkdir()
    for log in sorted((TEST_DATA / "gyro").glob("*.csv")) + sorted((TEST_DATA / "gyro").glob("*.raw")):
        (logs / log.name).symlink_to(log)
    found, none = find_folder_logs([TEST_DATA / "gyro" / "euroc.mp4", TEST_DATA / "clips" / "hippo.mp4"], logs)
    assert found and found.certain and found.log.name == "euroc_imu.csv" and none is None
