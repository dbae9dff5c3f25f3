"""Names of earlier versions mean what they meant, and each gives one warning."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.config import Config, to_toml, with_settings
from stabilize.core import FrameGeometry, Motion, Timeline
from stabilize.metrics.model import Judgement, Score
from stabilize.metrics.video import VideoInfo
from stabilize.settings import AxisStrength, FuseConfig, PathConfig, RenderConfig


@contextmanager
def told(*names: str) -> Iterator[None]:
    """Within the block each of these old names gives one warning, at a line of this file, and nothing else does."""
    with warnings.catch_warnings(record=True) as given:
        warnings.simplefilter("always")
        yield
    assert [str(one.message).removeprefix("the setting ").split()[0] for one in given] == [*names]
    assert {one.filename for one in given} <= {__file__}
    assert all(issubclass(one.category, DeprecationWarning) for one in given)


def test_settings_by_their_old_names() -> None:
    with told("path.loss", "warp"):
        config = with_settings(Config(), ["path.loss=l2", "warp.interpolation=bilinear"])
    assert config.render.interpolation == "bilinear" and config.path.loss == "l2"
    with told():
        assert replace(config.path, max_crop=0.1).loss == "l2"  # a copy is no new use
        assert Config().path.loss == "l1"
        assert "loss" not in to_toml(config) and with_settings(config, ["path.max_crop=0.2"]).path.loss == "l2"


def test_settings_classes_by_their_old_names() -> None:
    with told("WarpConfig"):
        from stabilize.config import WarpConfig  # type: ignore[attr-defined]
    with told("warp"):
        made = Config(warp=WarpConfig(interpolation="lanczos"))  # type: ignore[call-arg]
    with told("warp"):
        changed = replace(Config(), warp=WarpConfig("lanczos"))  # type: ignore[call-arg]
    assert made == changed == Config(render=RenderConfig("lanczos"))
    with told("warp"):
        assert made.warp.interpolation == "lanczos"  # type: ignore[attr-defined]
    with told("loss"):
        assert PathConfig(loss="l2") == PathConfig()  # type: ignore[call-arg]
    with told("doubt"):
        assert FuseConfig(doubt=0.5) == FuseConfig()  # type: ignore[call-arg]


def test_other_unknown_names_are_errors() -> None:
    with pytest.raises(TypeError, match="wrap"):
        Config(wrap=None)  # type: ignore[call-arg]
    with pytest.raises(AttributeError, match="wrap"):
        Config().wrap  # type: ignore[attr-defined]  # noqa: B018
    with pytest.raises(ImportError, match="WrapConfig"):
        from stabilize.config import WrapConfig  # type: ignore[attr-defined]  # noqa: F401


def test_the_command_line_tells_each_old_name_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "old.toml"
    file.write_text('[path]\nloss = "l1"\n[warp]\ninterpolation = "bilinear"\n')
    assert run(["run", "--config", str(file), "--set", "warp.interpolation=lanczos", "--print-config"]) == 0
    printed = capsys.readouterr()
    assert 'interpolation = "lanczos"' in printed.out
    assert [line.split(" ")[:4] for line in printed.err.splitlines()] == [
        ["warning:", "the", "setting", "path.loss"],
        ["warning:", "the", "setting", "warp"],
    ]


def sideways(rotation: int | None) -> Motion:
    """A camera that shakes along the stored picture's width only."""
    frames, pairs = 60, 59
    H_next_prev = np.tile(np.eye(3), (pairs, 1, 1))
    H_next_prev[:, 0, 2] = 0.02 * np.random.default_rng(0).normal(size=pairs)
    return Motion(
        Timeline(np.arange(frames), Fraction(1, 30)),
        FrameGeometry(640, 360, rotation=rotation),
        H_next_prev,
        np.zeros((pairs, 10, 17, 2), np.float16),
        status=np.zeros(pairs, np.uint8),
        model=np.full(pairs, 2, np.uint8),
        coverage=np.ones(pairs, np.float32),
        residual=np.zeros(pairs, np.float32),
    )


UPRIGHT_ONLY = Config(path=PathConfig(strength=AxisStrength(x=0.0)))  # nothing of the displayed picture's x is removed


@pytest.mark.slow
@pytest.mark.parametrize(
    "call",
    [
        lambda motion: stabilize.solve(motion, UPRIGHT_ONLY, None, 90, None),
        lambda motion: stabilize.solve(motion, UPRIGHT_ONLY, None, 90, gyro=None),
        lambda motion: stabilize.solve(motion, UPRIGHT_ONLY, rotation=90),
    ],
)
def test_solve_takes_the_rotation_that_old_motions_do_not_say(call: Callable[[Motion], Any]) -> None:
    """Turned by a quarter, the stored picture's width is the displayed one's height, whose shake is removed."""
    with told("rotation"):
        turned = call(sideways(rotation=None))
    with told():
        paths: list[Any] = [stabilize.solve(sideways(angle), UPRIGHT_ONLY, None, None) for angle in (90, None)]
    known, unturned = paths
    np.testing.assert_array_equal(turned.crop_pose, known.crop_pose)
    assert stabilize.shake(turned)[1].shift_percent < 0.3 * stabilize.shake(unturned)[1].shift_percent


def test_judgements_by_their_old_names() -> None:
    video = VideoInfo(Path("a.mp4"), (64, 48), 30.0, 30, 1.0, 0)
    score = Score("vibration_walk", 1.5, "px at 1920", "lower")
    with told("says"):
        judgement = Judgement("robust", video, None, (score,), says=("a remark",))  # type: ignore[call-arg]
    with told("says"):
        assert judgement.says == judgement.notes == ("a remark",)  # type: ignore[attr-defined]
    with told("shake_walk"):
        assert judgement["shake_walk"] is score
    with pytest.raises(KeyError, match="shakes"):
        judgement["shakes"]
