"""A batch with a time range continues on a ledger of 0.4, which records no range."""

import shutil

import pytest

import stabilize
from stabilize.batches.old_keys import key_in_version_0_4
from stabilize.cli.boundary import run
from stabilize.config import Config, with_preset, with_settings
from tests.released.saved import SAVED

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "results, start_s, end_s, code",
    [
        ("trimmed_batch", 0.2, 0.6, 0),
        ("trimmed_batch", 0.2, 0.4, 7),
        ("trimmed_batch", 0.3, 0.7, 7),
        ("one_batch/out", 0.2, 0.6, 7),
    ],
)
def test_a_trimmed_batch_runs_again_but_loses_no_footage(results, start_s, end_s, code, tmp_path):
    out = shutil.copytree(SAVED / "7e37de3" / results, tmp_path / "out")
    source, before = shutil.copy(SAVED / "7e37de3/one_batch/a.mp4", tmp_path), (out / "a.mp4").read_bytes()
    part = ["--set", f"part.start_s={start_s}", "--set", f"part.end_s={end_s}"]
    assert run(["batch", source, "-o", str(out), "--crf", "30", *part, "-q"]) == code
    assert ((out / "a.mp4").read_bytes() == before) == bool(code)


@pytest.mark.parametrize(
    "preset, key",
    [
        ("handheld", "3de21aed3e2e17a6"),
        ("walk", "10b277879470461d"),
        ("action", "06c480738c4101a6"),
        ("drone", "44dcd044093c0862"),
        ("tripod", "23766e1758394aa1"),
    ],
)
def test_a_trimmed_job_is_recognised_with_every_preset(preset, key, tmp_path):
    """Version 0.4 computed these keys. If a default or a preset changes, `old_keys.py` must try its old value too."""
    config = with_preset(with_settings(Config(), ["part.end_s=0.6"]), preset)
    (job,) = stabilize.find_jobs([SAVED / "7e37de3/one_batch/a.mp4"], tmp_path, config)
    assert key_in_version_0_4(job).startswith(key)
