"""The docstrings of the public API: they are complete, their examples run, and the reference shows them."""

import ast
import importlib
import inspect
import pkgutil
import re
import shutil
import textwrap
from pathlib import Path

import pytest

import stabilize
from tests.short_clips import CLIPS, write_small

REFERENCE = Path(__file__).parents[1] / "docs" / "api"
MODULES = ("stabilize", "stabilize.gyro.readers", "stabilize.gyro.estimate", "stabilize.gyro.lens")
EXPORTS = {
    f"{module.__name__}.{name}": getattr(module, name)
    for module in map(importlib.import_module, MODULES)
    for name in module.__all__
}
FUNCTIONS = {name: value for name, value in EXPORTS.items() if inspect.isfunction(value)}
EXAMPLES = {
    function.__name__: textwrap.dedent(code)
    for function in FUNCTIONS.values()
    for code in re.findall(r"```python\n(.*?) *```", inspect.getdoc(function), re.DOTALL)
}
NOT_RUN = {"join", "batch"}  # they need chapter files and worker processes


def test_every_exported_function_documents_its_arguments_and_result():
    for name, function in FUNCTIONS.items():
        text, signature = inspect.getdoc(function), inspect.signature(function)
        arguments = text.partition("\nArgs:\n")[2].partition("\n\n")[0]
        assert re.findall(r"^    \**(\w+): ", arguments, re.MULTILINE) == list(signature.parameters), name
        assert ("\nReturns:\n" in text or "\nYields:\n" in text) == (signature.return_annotation != "None"), name


def shown_in_reference():
    """The text under each heading that names an object."""
    text = "".join(page.read_text("utf-8") for page in REFERENCE.glob("*.md"))
    return dict(re.findall(r"^### `([\w.]+)`\n(.*?)(?=^#{1,3} |\Z)", text, re.MULTILINE | re.DOTALL))


def resolve(path):
    return pkgutil.resolve_name(":".join(path.rsplit(".", 1)))


def test_the_reference_shows_every_export():
    objects = list(map(resolve, shown_in_reference()))  # the reference may use another public name of an export
    for name, value in EXPORTS.items():
        assert not hasattr(value, "__name__") or value in objects, name


def test_the_reference_shows_the_real_signatures():
    functions = {path: text for path, text in shown_in_reference().items() if inspect.isfunction(resolve(path))}
    assert "stabilize.pipeline.stabilize_path" in functions
    for path, text in functions.items():
        printed = ast.parse(re.search(r"```python\n(.*?)```", text, re.DOTALL)[1]).body[0].args
        real = inspect.signature(resolve(path)).parameters.values()
        assert [one.arg for one in printed.args] == [one.name for one in real if one.kind == one.POSITIONAL_OR_KEYWORD]
        assert [one.arg for one in printed.kwonlyargs] == [one.name for one in real if one.kind == one.KEYWORD_ONLY]


@pytest.mark.slow
def test_the_reference_agrees_with_the_docstrings():
    pytest.importorskip("griffe")
    from tests.api_reference.pages import generate_pages

    committed = {page: page.read_text("utf-8") for page in REFERENCE.glob("*.md")}
    assert committed == generate_pages(), "run `make reference`"


def test_the_calls_in_the_examples_fit_their_signatures():
    assert {"stabilize_video", "analyse", "solve", "render", "read_log", *NOT_RUN} <= EXAMPLES.keys()
    for code in EXAMPLES.values():
        for call in (node for node in ast.walk(ast.parse(code)) if isinstance(node, ast.Call)):
            if (name := ast.unparse(call.func)).startswith("stabilize."):
                inspect.signature(EXPORTS[name]).bind(*call.args, **{word.arg: word for word in call.keywords})


@pytest.mark.slow
def test_the_examples_run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_small("walk", tmp_path / "walk.mp4", 8, (160, 90))
    shutil.copy(CLIPS / "walk.csv", tmp_path)
    for name in sorted(EXAMPLES.keys() - NOT_RUN):
        exec(EXAMPLES[name], {"stabilize": stabilize})
    assert {"walk_stabilized.mp4", "rendered.mp4"} <= {file.name for file in tmp_path.iterdir()}
