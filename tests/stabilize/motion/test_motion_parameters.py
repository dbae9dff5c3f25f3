"""The parameters that are passed to an analysis reach all of its stages."""

import ast
from dataclasses import fields
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

import stabilize.motion
from stabilize import Config
from stabilize.core import PairStatus
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.layers.focus_parameters import FocusParameters, SaliencyParameters
from stabilize.motion.layers.saliency import salient_regions
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.pipeline.analysis import analysis_key, measure
from stabilize.settings import MotionConfig
from stabilize.video.probe import probe
from tests.stabilize.motion.noisy_camera import GEOMETRY, TIME_BASE, filmed, shaking
from tests.stabilize.pipeline.walk_clip import write_walk

NOTHING_IS_PRECISE = MotionParameters(faint_px=0.0)


@pytest.fixture
def forbid_defaults(monkeypatch):
    """Fail if any code reads a threshold from the default instance."""
    names = {field.name for field in fields(PARAMETERS)}

    def read(self, name):
        if self is PARAMETERS and name in names:
            raise AssertionError(f"{name} was read from the defaults")
        return object.__getattribute__(self, name)

    monkeypatch.setattr(MotionParameters, "__getattribute__", read, raising=False)


@pytest.mark.slow
@pytest.mark.usefixtures("forbid_defaults")
@pytest.mark.parametrize(
    "settings", [{"flow": "dis", "ignore": "0,0,20,20"}, {"reference": True, "subject": "128,72@0.2"}]
)
def test_no_stage_falls_back_to_the_defaults(settings):
    frames = enumerate(filmed(shaking(14)))
    motion = estimate_motion(frames, GEOMETRY, TIME_BASE, MotionConfig(**settings), parameters=NOTHING_IS_PRECISE)
    assert (motion.status == PairStatus.FAINT).all()


@pytest.mark.slow
def test_parameters_reach_every_part_of_a_file_and_its_cache_key(tmp_path, request):
    info = probe(write_walk(tmp_path / "three_parts.mp4", Fraction(1, 2)))
    default_key = analysis_key(info, Config(), True)
    request.getfixturevalue("forbid_defaults")
    motion, _ = measure(info, Config(), parameters=NOTHING_IS_PRECISE)
    assert set(motion.status[motion.measured]) == {PairStatus.FAINT}
    assert analysis_key(info, Config(), True, parameters=NOTHING_IS_PRECISE) != default_key
    assert analysis_key(info, Config(), True, parameters=MotionParameters()) == default_key


@pytest.mark.slow
def test_every_call_within_the_package_passes_the_parameters_on():
    """Released functions have a default, so a forgotten argument in a rare branch would go unnoticed."""
    files = Path(stabilize.motion.__file__).parent.rglob("*.py")
    nodes = [node for file in files for node in ast.walk(ast.parse(file.read_text(encoding="utf-8")))]

    def has_default(node):
        if isinstance(node, ast.ClassDef):
            return any(has_default(member) for member in node.body if getattr(member, "name", "") == "__init__")
        return isinstance(node, ast.FunctionDef) and "PARAMETERS" in ast.unparse(node.args)

    names = {node.name for node in nodes if has_default(node)} | {"PicturePair"}
    calls = [node for node in nodes if isinstance(node, ast.Call)]
    texts = [ast.unparse(call) for call in calls if ast.unparse(call.func).rpartition(".")[2] in names]
    assert texts
    assert [text for text in texts if "parameters" not in text] == []


def test_the_search_for_salient_regions_takes_its_own_parameters():
    moving = np.pad(np.ones((20, 20), np.float32), 40)
    strict = FocusParameters(saliency=SaliencyParameters(width_min_px=25))
    assert len(salient_regions(moving, 0)) == 1
    assert len(salient_regions(moving, 0, parameters=strict)) == 0
