"""A table that this project writes beside a clip, and by its name, is never taken for the clip's log."""

from pathlib import Path

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.cli.metrics import _frames_csv
from stabilize.gyro.errors import NoLogError
from stabilize.gyro.export import write_path
from stabilize.gyro.readers import find_logs, read_log
from stabilize.metrics.dataset.results import result_texts
from stabilize.metrics.judging import judge
from stabilize.metrics.modes import MODES
from tests.stabilize.video import clipmaker

LOG = "t_s,gx,gy,gz\n" + "".join(f"{n / 100},{n % 7},{n % 5},{n % 3}\n" for n in range(50))


@pytest.fixture(scope="module")
def clip(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return clipmaker.write(tmp_path_factory.mktemp("clips") / "clip.mp4")


def assert_no_log(clip: Path, text: str) -> None:
    for saved in (text.encode(), text.replace(",", ";").encode("utf-8-sig"), text.replace(",", "\t").encode("utf-16")):
        clip.with_suffix(".csv").write_bytes(saved)
        assert not list(find_logs(clip, has_data_track=False))
        with pytest.raises(NoLogError, match="written by this program"):
            read_log(clip.with_suffix(".csv"))


def test_a_log_beside_a_clip_is_found(clip: Path) -> None:
    """Its times have the name that the tables use, too."""
    clip.with_suffix(".csv").write_text(LOG)
    assert [one.problem for one in find_logs(clip, has_data_track=False)] == [""]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "mode", [pytest.param(mode, marks=[pytest.mark.slow] if mode == "dvs" else []) for mode in MODES]
)
def test_measurements_of_frames(mode: str, clip: Path) -> None:
    assert_no_log(clip, _frames_csv(judge(clip, clip, mode)))


def test_orientations(clip: Path, tmp_path: Path) -> None:
    time_s = np.arange(50) / 25
    write_path(time_s, Rotation.from_rotvec(np.outer(time_s, [0.1, 0.2, 0.3])), tmp_path / "path.csv")
    assert_no_log(clip, (tmp_path / "path.csv").read_text())


@pytest.mark.parametrize("name", [name for name in result_texts((), "robust") if name.endswith(".csv")])
def test_scores(name: str, clip: Path) -> None:
    header = result_texts((), "robust")[name].splitlines()[0]
    rows = [",".join(["x", *map(str, range(n, n + header.count(",")))]) for n in range(20)]
    assert_no_log(clip, "\n".join([header, *rows]))


def test_lists_of_clips(clip: Path) -> None:
    names = ["gyro", "source", "path.smoothness_s", "path.max_crop", "path.max_fill", "motion.long_side"]
    assert_no_log(clip, "\n".join([",".join(names), *(f"log.csv,{n}.mp4,{n},1,2,3" for n in range(20))]))
