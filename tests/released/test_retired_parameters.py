"""Every released field of `Parameters` can be read and set, and retiring one takes one line."""

import shutil
import subprocess
import sys
from dataclasses import replace
from functools import reduce
from pkgutil import resolve_name

import pytest

from stabilize import Parameters
from stabilize._compat.retired_parameters import RETIRED
from stabilize._compat.retiring import group_classes, is_retired, released_groups
from tests.source_tree import PACKAGES, ROOT

FIELDS = [f"{path}.{name}".lstrip(".") for path, group in released_groups().items() for name in group["fields"]]
pytestmark = pytest.mark.filterwarnings("ignore::stabilize._compat.old_names.OldNameWarning")


def replace_at(group, path, value):
    name, _, rest = path.partition(".")
    return replace(group, **{name: replace_at(getattr(group, name), rest, value) if rest else value})


def test_every_released_field_can_be_read_and_set():
    """If this fails for a deleted field, add it to stabilize/_compat/retired_parameters.py."""
    defaults = Parameters()
    for path in FIELDS:
        assert reduce(getattr, path.split("."), defaults) is not None, path
        changed = replace_at(defaults, path, -123)
        assert changed == defaults or reduce(getattr, path.split("."), changed) == -123, path


def test_every_released_class_takes_its_fields_by_keyword_and_by_position():
    for group in released_groups().values():
        kind, values = resolve_name(group["class"]), {name: index for index, name in enumerate(group["fields"])}
        assert kind(**values) == kind(*values.values()), group["class"]


def test_only_released_fields_that_are_gone_and_not_in_the_manual_are_retired():
    current = {f"{path}.{name}" for path, kind in group_classes(Parameters) for name in kind.__dataclass_fields__}
    assert set(RETIRED) <= set(FIELDS) - current
    assert not any(map(is_retired, ["motion", "fusion", "focus", "path.objective.zoom"]))  # shown by 0.5.0's examples


# The trial adds parameters to a copy of the project, releases them and retires them, so it needs no particular field.
TRIAL_CLASSES = """
from stabilize.runtime.parameter_class import parameter_class

@parameter_class
class InnerParameters:
    ramp: tuple = (1.0, 2.0)

@parameter_class
class OuterParameters:
    size: int = 3
    inner: InnerParameters = InnerParameters()
"""
TRIAL_FIELDS = "    gain: float = 0.5\n    outer: OuterParameters = OuterParameters()\n"
TRIAL_RELEASE = """
import pickle, stabilize
from pathlib import Path
from stabilize.path.parameters import PathParameters
from recorder import write_record

write_record()
Path("saved.pickle").write_bytes(pickle.dumps(stabilize.Parameters(path=PathParameters(gain=7, kept=4))))
"""
TRIAL_PROGRAM = """
import pickle, warnings, stabilize
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from stabilize.path.parameters import PathParameters

def warned(call):
    with warnings.catch_warnings(record=True) as given:
        warnings.simplefilter("always")
        result = call()
    assert given and all(issubclass(one.category, DeprecationWarning) and one.filename == "<string>" for one in given)
    return result

path = stabilize.Parameters().path
assert warned(lambda: path.gain) == 0.5
outer = warned(lambda: path.outer)
assert (outer.size, outer.inner.ramp) == (3, (1.0, 2.0))
changed = replace(outer, inner=replace(outer.inner, ramp=(0, 1)))
expected = PathParameters(kept=4)
assert expected != path and not hasattr(path, "gains")
assert warned(lambda: replace(path, outer=changed, kept=4)) == expected
assert warned(lambda: PathParameters(gain=7, kept=4)) == expected
assert warned(lambda: PathParameters(7, changed, 4)) == expected
assert warned(lambda: pickle.loads(Path("saved.pickle").read_bytes())).path == expected
assert warned(lambda: pickle.loads(pickle.dumps(changed))) == changed
for module in ("stabilize.path.trial", "stabilize.path.parameters"):
    assert warned(lambda: import_module(module).OuterParameters(size=5)) == replace(outer, size=5)
"""


@pytest.mark.slow
def test_one_line_retires_a_field_or_a_group_with_its_classes_and_module(tmp_path):
    def run(program):
        command = [sys.executable, "-B", "-c", program]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr

    for package in PACKAGES:
        shutil.copytree(ROOT / package, tmp_path / package, ignore=shutil.ignore_patterns("*.safetensors"))
    shutil.copy(ROOT / "tests/released/parameters.py", tmp_path / "recorder.py")
    code = tmp_path / "stabilize"
    owner, trial, compat = code / "path/parameters.py", code / "path/trial.py", code / "_compat"
    start = "@parameter_class\nclass PathParameters:\n"
    after = owner.read_text().replace(start, f"{start}    kept: int = 1\n")
    owner.write_text(after.replace(start, f"from stabilize.path.trial import OuterParameters\n{start}{TRIAL_FIELDS}"))
    trial.write_text(TRIAL_CLASSES)
    (compat / "released_parameters.json").write_text("{}")
    run(TRIAL_RELEASE)

    owner.write_text(after)
    trial.unlink()
    (compat / "retired_parameters.py").write_text('RETIRED = ["path.gain", "path.outer"]')
    run(TRIAL_PROGRAM)
