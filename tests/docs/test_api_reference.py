"""The docstrings of the public API: they are complete, their examples run, and the reference shows them."""

import ast
import html
import importlib
import inspect
import pkgutil
import re
import shutil
import subprocess
import sys
import textwrap
import typing

import pytest

import stabilize
from tests.released.public_names import public_names
from tests.short_clips import CLIPS, write_small
from tests.source_tree import ROOT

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
        assert ("\nReturns:\n" in text or "\nYields:\n" in text) == (signature.return_annotation is not None), name


def test_the_annotations_of_every_documented_name_can_be_evaluated():
    checked = []
    for module, names in public_names().items():
        for name in names:
            owner, _, member = name.partition(".")
            value = pkgutil.resolve_name(f"{module}:{owner}")
            value = getattr(value, member, None) if member else value  # a field without a default is no attribute
            value = value.fget if isinstance(value, property) else getattr(value, "__func__", value)
            if inspect.isclass(value) or inspect.isfunction(value):
                checked.append(typing.get_type_hints(value))
    assert sum(map(bool, checked)) > 200


def shown_in_reference(site):
    """The HTML under each heading that names an object."""
    text = "".join(page.read_text("utf-8") for page in (site / "api").glob("*.html"))
    return dict(re.findall(r'<h3 id="([\w.]+)"(.*?)(?=<h[23] |</article>)', text, re.DOTALL))


def resolve(path):
    return pkgutil.resolve_name(":".join(path.rsplit(".", 1)))


def check_every_export_is_shown(shown):
    objects = list(map(resolve, shown))  # the reference may use another public name of an export
    for name, value in EXPORTS.items():
        assert not hasattr(value, "__name__") or value in objects, name
    assert {f"stabilize.metrics.{name}" for name in stabilize.metrics.__all__} <= shown.keys()


def check_signatures(shown):
    functions = {path: text for path, text in shown.items() if inspect.isfunction(resolve(path))}
    assert "stabilize.pipeline.stabilize_path" in functions
    for path, text in functions.items():
        highlighted = re.search(r"<pre>(.*?)</pre>", text, re.DOTALL)[1]
        signature = html.unescape(re.sub(r"<.*?>", "", highlighted)).strip()
        printed = ast.parse(f"def {signature}: ...").body[0].args
        real = inspect.signature(resolve(path)).parameters.values()
        assert [one.arg for one in printed.args] == [one.name for one in real if one.kind == one.POSITIONAL_OR_KEYWORD]
        assert [one.arg for one in printed.kwonlyargs] == [one.name for one in real if one.kind == one.KEYWORD_ONLY]


def check_links(site):
    home = (site / "index.html").read_text()
    assert "https://fonts" not in home
    links = set(re.findall(r'href="([^":#]+)["#]', home))  # the navigation reaches every page
    assert len(links) > 30 and [link for link in links if not (site / link).is_file()] == []


@pytest.mark.slow
def test_the_site_shows_every_export_with_its_signature_and_has_no_dead_link(tmp_path):
    """These checks are one test, so that parallel workers build the site only once."""
    pytest.importorskip("mkdocstrings")
    site = tmp_path / "site"
    words = [sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", str(site)]
    done = subprocess.run(words, capture_output=True, text=True, check=False, cwd=ROOT)
    assert done.returncode == 0, done.stderr
    check_links(site)
    shown = shown_in_reference(site)
    check_every_export_is_shown(shown)
    check_signatures(shown)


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
