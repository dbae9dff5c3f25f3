"""The public API of every released version (`docs/reference/compatibility.md`) is still there."""

import importlib
import json
import re

import pytest

from stabilize._compat.names import OLD_NAMES
from stabilize.config import PRESETS, Config, with_settings
from tests.released import record
from tests.released.public_names import members, public_names
from tests.released.records import GONE, VERSIONS, Names, recorded

pytestmark = pytest.mark.filterwarnings("ignore::stabilize._compat.old_names.OldNameWarning")


def lost(kind: str, today: Names, normalise=lambda name: name) -> dict[str, set[str]]:
    """Return the names of a kind that some version had and `today` lacks."""
    released = [(version, *item) for version in VERSIONS for item in recorded(version, kind).items()]
    assert released, kind
    found = {
        f"{version} {where}": {*map(normalise, names)} - {*map(normalise, today.get(where, ()))}
        for version, where, names in released
    }
    return {where: names for where, names in found.items() if names}


def test_every_command_and_option_remains():
    assert lost("options", dict(record.options())) == {}


@pytest.mark.slow_after_first
@pytest.mark.parametrize("version", VERSIONS)
def test_every_setting_and_preset_remains(version):
    names = recorded(version, "settings")
    assert names["--preset"] <= set(PRESETS)
    for name in names[""]:
        value = Config()
        for part in name.split("."):
            value = getattr(value, part)
        if isinstance(value, str | int | float):
            with_settings(Config(), [f"{name}={json.dumps(value)}"])


@pytest.mark.parametrize("version", VERSIONS)
def test_every_public_name_remains(version):
    for module, names in recorded(version, "names").items():
        for name in names - GONE:
            kind, _, member = name.partition(".")
            found = getattr(importlib.import_module(module), kind)
            if member:
                old = OLD_NAMES.get(f"{found.__module__}.{found.__qualname__}", {})
                member = old[member].name if member in old else member
                assert hasattr(found, member) or member in members(found), f"{module}.{name}"


@pytest.mark.slow
def test_public_names_are_those_that_are_documented_or_exported():
    names = public_names()
    assert {"live", "Report.frames"} <= names["stabilize"]  # exported
    assert {"Motion.H_next_prev", "StablePath.field"} <= names["stabilize.core"]  # in the reference
    assert names["stabilize.rendering.warp.backends"] == {"BACKENDS"}  # imported by an example
    assert "SimilarityPath.crop_pose" in names["stabilize.path.similarity"]
    assert "SimilarityPath.poses" not in names["stabilize.path.similarity"]  # the reference lists its members
    assert "CameraRotation.project" not in names["stabilize.geometry.rotation"]  # the reference filters it out
    assert "stabilize.pipeline.clip" not in names


@pytest.mark.slow
@pytest.mark.usefixtures("cached_sift", "score_in_process")
def test_json_keeps_its_keys():
    assert lost("json", record.json_keys()) == {}


@pytest.mark.slow
def test_json_of_training_and_export_keeps_its_keys(monkeypatch):
    for package in ("torch", "onnx", "onnxruntime"):
        pytest.importorskip(package)
    monkeypatch.setattr("stabilize.training.flow.HELD_OUT", 2)
    monkeypatch.setattr("stabilize.nets.flow.pwc_fine.LEVELS", 2)  # further levels only repeat nodes
    monkeypatch.setattr("stabilize.cli.export.COMPARISONS", 1)
    monkeypatch.setattr("stabilize.cli.export.COMPARED_PX", (192, 256))
    assert lost("network_json", record.network_json_keys()) == {}


def test_tune_keeps_its_routes():
    pytest.importorskip("starlette")
    assert lost("routes", record.routes(), lambda route: re.sub(r"\{\w+", "{", route)) == {}


@pytest.mark.slow
def test_the_answers_of_tune_keep_their_keys():
    assert lost("answers", record.answer_keys()) == {}
