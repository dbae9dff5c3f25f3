"""The import arrows of the design hold, whichever way a module is imported."""

import ast
import re
from collections.abc import Iterator
from functools import cache
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

import stabilize
from tests.source_tree import PACKAGES, module_name, source_files

ROOT = Path(__file__).parents[2]
LAYERS = [
    {"errors", "notes", "core", "settings", "runtime", "kernels", "files", "terminal", "charts"},
    {"geometry", "video", "nets"},
    {"motion", "path", "rendering", "fusion"},
    {"storage", "reporting"},
    {"pipeline"},
    {"inspection"},
    {"batches", "streaming", "tuning", "handover", "training"},
    {"cli"},
    {"__main__", "config", "dependencies"},  # entry points, which our own code does not import
]
RANK = {name: rank for rank, layer in enumerate(LAYERS) for name in layer}
STAGES = {"motion", "fusion", "path", "rendering"}
# The parts of `stabilize` that may import the other packages.
IMPORTERS_OF = {
    "stabilize.gyro": {
        "fusion",
        "cli",
        "handover",
        "batches",
        "pipeline",
        "settings",
        "storage",
        "streaming",
        "tuning",
    },
    "stabilize.metrics": {"cli"},
}
# The code that `gyro` and `metrics` share with the stabiliser. It imports nothing else of the project.
SUPPORT = (
    *(f"stabilize.{package}" for package in ("charts", "files", "terminal")),
    "stabilize.errors",
    *(f"stabilize.notes.{module}" for module in ("escaping", "gain", "messages", "note", "rectangles")),
    *(f"stabilize.runtime.{module}" for module in ("callers", "child", "import_path", "log_records")),
    *(f"stabilize.runtime.{module}" for module in ("heap", "memory", "parallel", "processes", "progress", "resources")),
)
LEAVES = (ast.Name, ast.Constant, ast.expr_context)  # most nodes are of these kinds, which cannot import
IMPORTERS = {"import_module", "__import__"}  # functions that import by name
COMPUTED = "?"  # a module whose name is not written where it is imported
MAY_COMPUTE = {"__init__", "cli"}  # they import by tables of names
type Package = tuple[str, ...]


def _imports(source: str, package: Package) -> Iterator[tuple[str, bool]]:
    """What a module of `package` imports, by absolute dotted names that go on to the imported names themselves, and
    whether at import time.
    """
    nodes = list(_walk(ast.parse(source), True))
    importers = IMPORTERS | {alias.asname or alias.name for node, _ in nodes for alias in _importers_in(node)}
    for node, eager in nodes:
        for name in _named(node, package, importers):
            yield name, eager


def _importers_in(node: ast.AST) -> list[ast.alias]:
    return [alias for alias in node.names if alias.name in IMPORTERS] if isinstance(node, ast.ImportFrom) else []


def _walk(node: ast.AST, eager: bool) -> Iterator[tuple[ast.AST, bool]]:
    """All nodes below, except `LEAVES`, and whether they run when the module is imported."""
    late: list[ast.AST] = []
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
        late = list(ast.iter_child_nodes(node))
    elif isinstance(node, ast.If) and ast.unparse(node.test).rpartition(".")[2] == "TYPE_CHECKING":
        late = list(node.body)
    for child in ast.iter_child_nodes(node):
        if isinstance(child, LEAVES):
            continue
        now = eager and child not in late
        yield child, now
        yield from _walk(child, now)


def _named(node: ast.AST, package: Package, importers: set[str]) -> Iterator[str]:
    if isinstance(node, ast.Import):
        yield from (alias.name for alias in node.names)
    elif isinstance(node, ast.ImportFrom):
        base = _absolute("." * node.level + (node.module or ""), package)
        yield from (f"{base}.{alias.name}" for alias in node.names)
    elif isinstance(node, ast.Call) and _called(node.func) in importers:
        yield _by_name(node, package)
    elif isinstance(node, ast.Assign | ast.AnnAssign | ast.keyword) and node.value and _called(node.value) in importers:
        yield COMPUTED  # the function itself is handed on
    elif isinstance(node, ast.Call) and any(_called(value) in importers for value in node.args):
        yield COMPUTED


def _called(node: ast.expr) -> str:
    return node.attr if isinstance(node, ast.Attribute) else node.id if isinstance(node, ast.Name) else ""


def _by_name(call: ast.Call, package: Package) -> str:
    given = [*call.args, *(keyword.value for keyword in call.keywords)]
    words = [word.value if isinstance(word, ast.Constant) and isinstance(word.value, str) else None for word in given]
    if not words or words[0] is None:
        return COMPUTED
    from_package = words[1].split(".") if len(words) > 1 and words[1] else package
    return _absolute(words[0], tuple(from_package))


def _absolute(name: str, package: Package) -> str:
    module = name.lstrip(".")
    level = len(name) - len(module)
    return ".".join([*(package[: len(package) - level + 1] if level else ()), *filter(None, [module])])


@cache
def _imports_of(file: Path) -> tuple[tuple[str, bool], ...]:
    package = module_name(file.with_name("__init__.py"))
    source = file.read_text("utf-8")
    if (stub := file.with_suffix(".pyi")).exists():  # it lists the lazy imports of a package
        source += stub.read_text("utf-8")
    return tuple(_imports(source, tuple(package.split("."))))


def _is_within(name: str, *packages: str) -> bool:
    return any(f"{name}.".startswith(f"{package}.") for package in packages)


def _fault(own: str, name: str) -> str | None:
    """What is wrong with a module of `stabilize.<own>` that imports `name`; None where nothing is."""
    if name == COMPUTED:
        return None if own in MAY_COMPUTE else "imports a module that is not named there"
    words = name.split(".")
    if words[0] != "stabilize" or own == "__init__" or _is_within(name, "stabilize.__version__"):
        return None
    target = words[1] if len(words) > 1 else ""
    if importers := IMPORTERS_OF.get(f"stabilize.{target}"):
        return None if own in importers else f"imports {name}"
    if target not in RANK:
        return f"imports {name}, which names no module of a layer"
    if RANK[target] > RANK[own]:
        return f"imports {name} from a layer above"
    crosses_stages = target != own and {own, target} <= STAGES and (own, target) != ("fusion", "motion")
    return f"{own} must not import {target}" if crosses_stages else None


def test_stabilize_depends_downwards_only() -> None:
    faults = []
    for file in source_files("stabilize"):
        own = file.relative_to(ROOT / "stabilize").with_suffix("").parts[0]
        faults += [f"{file}: {fault}" for name, _ in _imports_of(file) if (fault := _fault(own, name))]
    assert faults == []


@pytest.mark.slow_after_first
@pytest.mark.parametrize("packages", [PACKAGES, ("samples",), ("pretraining",)], ids=lambda packages: packages[0])
def test_no_modules_import_each_other_in_a_cycle(packages: Package) -> None:
    """Imports inside functions and for type checkers count too. The error lists the modules of the cycle."""
    files = {module_name(file): file for file in source_files(*packages)}

    def module_of(name: str) -> str:
        return name if name in files or not name else module_of(name.rpartition(".")[0])

    graph = {
        module: {module_of(name) for name, _ in _imports_of(file) if name != "stabilize.__version__"} - {module}
        for module, file in files.items()
    }
    TopologicalSorter(graph).prepare()


def test_the_files_that_the_architecture_names_exist() -> None:
    files = [*source_files(*PACKAGES, "tests", "pretraining", "samples"), *ROOT.glob("*.py")]
    paths = "".join(f"/{file.relative_to(ROOT).as_posix()}\n" for file in files)
    named = re.findall(r"`(?:\.\./)?([\w/]+(?:\.py|/))`", (ROOT / "docs/internals/architecture.md").read_text("utf-8"))
    assert named and {name for name in named if f"/{name}" not in paths} == set()


@pytest.mark.parametrize("name", stabilize.__all__)
def test_no_module_hides_a_public_name(name: str) -> None:
    """Importing `stabilize.NAME` would put the module in the place of the function of that name."""
    assert not (ROOT / "stabilize" / name).exists() and not (ROOT / "stabilize" / f"{name}.py").exists()


@pytest.mark.parametrize(
    "packages, allowed",
    [
        (("stabilize.gyro", "stabilize.runtime.interpolation", "stabilize.runtime.row_queue"), SUPPORT),
        (("stabilize.metrics",), SUPPORT),
        (("samples",), (*SUPPORT, "stabilize.gyro")),
        (SUPPORT, ()),
    ],
    ids=["gyro", "metrics", "samples", "support"],
)
def test_packages_import_only_support_code(packages: tuple[str, ...], allowed: tuple[str, ...]) -> None:
    files = [file for file in source_files(*PACKAGES, "samples") if _is_within(module_name(file), *packages)]
    assert files
    for file in files:
        for name, _ in _imports_of(file):
            if _is_within(name, "stabilize"):
                assert _is_within(name, *packages, *allowed), f"{file.relative_to(ROOT)} imports {name}"
            assert name != COMPUTED or file.stem in MAY_COMPUTE, f"{file.relative_to(ROOT)} hides what it imports"


@pytest.mark.parametrize("package", PACKAGES)
def test_no_module_imports_a_name_that_users_may_have_taken(package: str) -> None:
    for file in source_files(package):
        imported = {name.split(".")[0] for name, _ in _imports_of(file)}
        assert not imported & {"gyro", "metrics", "samples", "benchmarks", "pretraining", "tests"}, file


@pytest.mark.parametrize("package", PACKAGES)
def test_torch_is_never_imported_at_the_top_of_a_module(package: str) -> None:
    for file in source_files(package):
        if {"nets", "training"} & {*file.parts}:
            continue
        eager = {name.split(".")[0] for name, at_import in _imports_of(file) if at_import}
        assert not eager & {"torch", "kornia"}, f"{file.relative_to(ROOT)} imports torch at import time"


@pytest.mark.parametrize(
    "source, found",
    [
        ("import stabilize.pipeline", "stabilize.pipeline"),
        ("import numpy, stabilize.cli.app as app", "stabilize.cli.app"),
        ("import stabilize", "stabilize"),
        ("from stabilize import pipeline", "stabilize.pipeline"),
        ("from stabilize import core, pipeline as story", "stabilize.pipeline"),
        ("from stabilize import *", "stabilize.*"),
        ("from stabilize.pipeline import run", "stabilize.pipeline.run"),
        ("from .. import pipeline", "stabilize.pipeline"),
        ("from ..pipeline import run", "stabilize.pipeline.run"),
        ("from . import crop", "stabilize.path.crop"),
        ("from .crop import place", "stabilize.path.crop.place"),
        ("if TYPE_CHECKING:\n    from stabilize import pipeline", "stabilize.pipeline"),
        ("def late():\n    from stabilize.pipeline import run", "stabilize.pipeline.run"),
        (
            "class A:\n    try:\n        import stabilize.pipeline\n    except ImportError:\n        pass",
            "stabilize.pipeline",
        ),
        ("import importlib\nimportlib.import_module('stabilize.pipeline')", "stabilize.pipeline"),
        ("import importlib as i\nx = i.import_module(name='stabilize.pipeline')", "stabilize.pipeline"),
        ("from importlib import import_module\nimport_module('..pipeline', __package__)", "stabilize.pipeline"),
        ("from importlib import import_module as load\nload('..pipeline', 'stabilize.path')", "stabilize.pipeline"),
        ("__import__('stabilize.pipeline')", "stabilize.pipeline"),
        ("import builtins\nbuiltins.__import__('stabilize.pipeline')", "stabilize.pipeline"),
        ("import importlib\nimportlib.import_module('stabilize' + '.pipeline')", COMPUTED),
        ("import importlib\nload = importlib.import_module", COMPUTED),
        ("import importlib\nfound = map(importlib.import_module, names)", COMPUTED),
    ],
)
def test_this_test_sees_every_form_of_import(source: str, found: str) -> None:
    assert found in {name for name, _ in _imports(source, ("stabilize", "path"))}


@pytest.mark.parametrize(
    "own, name, wrong",
    [
        ("path", "stabilize.pipeline", True),
        ("path", "stabilize.motion.fitting.mesh", True),
        ("path", "stabilize", True),
        ("path", "stabilize.*", True),
        ("path", "stabilize.Config", True),
        ("path", COMPUTED, True),
        ("path", "stabilize.core.Motion", False),
        ("path", "stabilize.path.crop", False),
        ("path", "stabilize.files", False),
        ("path", "stabilize.gyro.log", True),
        ("fusion", "stabilize.path.solvers", True),
        ("fusion", "stabilize.motion.stream", False),
        ("cli", COMPUTED, False),
        ("cli", "stabilize.pipeline", False),
    ],
)
def test_this_test_knows_which_arrows_are_wrong(own: str, name: str, wrong: bool) -> None:
    assert (_fault(own, name) is not None) == wrong


@pytest.mark.slow
@pytest.mark.parametrize(
    "source, at_import",
    [
        ("import torch", True),
        ("try:\n    import torch\nexcept ImportError:\n    torch = None", True),
        ("class A:\n    import torch", True),
        ("if TYPE_CHECKING:\n    import torch", False),
        ("if typing.TYPE_CHECKING:\n    pass\nelse:\n    import torch", True),
        ("def late():\n    import torch", False),
        ("async def late():\n    import torch", False),
    ],
)
def test_this_test_knows_what_runs_at_import_time(source: str, at_import: bool) -> None:
    assert [eager for name, eager in _imports(source, ("stabilize",)) if name == "torch"] == [at_import]


def test_aliases_are_type_statements_unless_they_are_read_at_run_time() -> None:
    """The linter sees only the aliases that are marked as such. Typer and msgspec read those with `Annotated`."""
    alias = re.compile(r"^_?[A-Z]\w*[a-z]\w* = (?!Annotated\[)[\w.]+(?:\[| \| )", re.MULTILINE)
    files = source_files(*PACKAGES, "samples", "benchmarks", "pretraining")
    with_aliases = {module_name(file) for file in files if alias.search(file.read_text(encoding="utf-8"))}
    assert with_aliases == {"stabilize.cli.train"}  # the choices of its options


def test_nothing_imports_from_a_test_file() -> None:
    """Shared helpers belong in helper modules. The search is textual, to cover the scripts that subprocesses run."""
    test_import = re.compile(r"(?:from|import) (?:\w+, )*(?:\w*\.)*test_\w+\b(?!\.py)")
    found = [
        f"{file.relative_to(ROOT)}: {statement}"
        for file in source_files("tests", "benchmarks", "pretraining", "samples")
        for statement in test_import.findall(file.read_text(encoding="utf-8"))
    ]
    assert not found
