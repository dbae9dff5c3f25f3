"""What the manual of the last release shows still works (`docs/reference/compatibility.md`)."""

import importlib
import json
import os
import pkgutil
import re
import shutil
import subprocess
import sys
from itertools import takewhile

import pytest

from stabilize.config import PRESETS, Config, with_settings
from tests.released import snapshot
from tests.released.public_names import ROOT, members, public_names
from tests.released.saved import SAVED
from tests.short_clips import SMALL, TWO_SECONDS, write_small

RELEASE = SAVED / "28773f6"
SNAPSHOT = json.loads((SAVED / "snapshot.json").read_text())


def recorded(kind):
    return {where: set(names.split()) for where, names in SNAPSHOT[kind].items()}


def lost(kind, today, normalise=lambda name: name):
    """Return the names of a kind that the snapshot has and `today` lacks."""
    assert SNAPSHOT[kind], kind
    found = {
        where: {*map(normalise, names)} - {*map(normalise, today.get(where, ()))}
        for where, names in recorded(kind).items()
    }
    return {where: names for where, names in found.items() if names}


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_examples_of_the_released_python_guide_run(tmp_path):
    shutil.copytree(snapshot.CLIPS, tmp_path, dirs_exist_ok=True)
    write_small("walk", tmp_path / "walk.mp4", TWO_SECONDS, (160, 90))
    write_small("handheld", tmp_path / "handheld.mp4", 10, SMALL)
    shutil.copy(RELEASE / "program.py.txt", tmp_path / "program.py")
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    words = [sys.executable, "program.py"]
    done = subprocess.run(words, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0 and done.stdout.splitlines()[-1] == "ok", done.stderr


def test_every_entry_of_the_released_api_reference_remains():
    for name in (RELEASE / "names.txt").read_text().split():
        assert pkgutil.resolve_name(name) is not None


def test_every_command_and_option_remains():
    assert lost("options", dict(snapshot.options())) == {}


def test_every_setting_and_preset_remains():
    names = recorded("settings")
    assert names["--preset"] <= set(PRESETS)
    for name in names[""]:
        value = Config()
        for part in name.split("."):
            value = getattr(value, part)
        if isinstance(value, str | int | float):
            with_settings(Config(), [f"{name}={json.dumps(value)}"])


def test_every_public_name_remains():
    for module, names in recorded("names").items():
        for name in names:
            kind, _, member = name.partition(".")
            found = getattr(importlib.import_module(module), kind)
            assert not member or hasattr(found, member) or member in members(found), f"{module}.{name}"


def positional(signature):
    return [word.rstrip("=") for word in takewhile(lambda word: word[0] != "*", signature.split()) if word != "/"]


def names(signature, *, required=False):
    words = (word for word in signature.split() if word not in ("*", "/"))
    return {word.rstrip("=") for word in words if not (required and (word[0] == "*" or word[-1] == "="))}


def breaks(old, today):
    """Return how the signature `today` breaks calls of the signature `old`."""
    found = {"order"} if positional(old) != positional(today)[: len(positional(old))] else set()
    found |= {f"{name} is gone" for name in names(old) - names(today)}
    return found | {f"{name} is required" for name in names(today, required=True) - names(old, required=True)}


def test_every_signature_still_fits():
    signatures = SNAPSHOT["signatures"].items()
    found = {place: breaks(old, snapshot.parameters(pkgutil.resolve_name(place))) for place, old in signatures}
    assert {place: faults for place, faults in found.items() if faults} == {}


@pytest.mark.parametrize(
    "today, expected",
    [
        ("a b= new= * c= later=", set()),
        ("a new= b= * c=", {"order"}),
        ("a * b= c=", {"order"}),
        ("a b=", {"c is gone"}),
        ("a b * c= new", {"b is required", "new is required"}),
    ],
)
def test_the_comparison_finds_each_kind_of_break(today, expected):
    assert breaks("a b= * c=", today) == expected


@pytest.mark.slow
def test_public_names_are_those_that_are_documented():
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
    assert lost("json", snapshot.json_keys()) == {}


@pytest.mark.slow
def test_json_of_training_and_export_keeps_its_keys(monkeypatch):
    for package in ("torch", "onnx", "onnxruntime"):
        pytest.importorskip(package)
    monkeypatch.setattr("stabilize.training.flow.HELD_OUT", 2)
    monkeypatch.setattr("stabilize.nets.flow.pwc_fine.LEVELS", 2)  # further levels only repeat nodes
    monkeypatch.setattr("stabilize.cli.export.COMPARISONS", 1)
    monkeypatch.setattr("stabilize.cli.export.COMPARED_PX", (192, 256))
    assert lost("network_json", snapshot.network_json_keys()) == {}


def test_tune_keeps_its_routes():
    pytest.importorskip("starlette")
    assert lost("routes", snapshot.routes(), lambda route: re.sub(r"\{\w+", "{", route)) == {}


@pytest.mark.slow
def test_the_answers_of_tune_keep_their_keys():
    assert lost("answers", snapshot.answer_keys()) == {}
