"""All names of a version that a program or a script may use, as JSON: `python -m tests.released.record`.

`test_released.py` and `test_signatures.py` compare every later version with these files.
This module runs in the tree of any version.
"""

from __future__ import annotations

import contextlib
import enum
import importlib
import importlib.util
import inspect
import io
import json
import tempfile
import typing
from collections.abc import Iterator
from dataclasses import asdict, is_dataclass
from pathlib import Path
from typing import Any

MODULES = ("stabilize", "stabilize.config", "metrics", "gyro.readers", "gyro.lens", "gyro.estimate")
PLUGIN_MODULES = ("stabilize.settings", "stabilize.motion.sources")  # not in every version
LOG = Path(__file__).parents[2] / "samples" / "clips" / "handheld.csv"


Names = dict[str, set[str]]


def record() -> dict[str, Names]:
    """Kind of name -> where -> the names."""
    return {"options": dict(options()), "settings": settings(), "names": python_names(), "json": json_keys()}


def settings() -> Names:
    """The settings of each section, and the presets."""
    from stabilize.config import PRESETS, Config

    return {"": {*keys(asdict(Config()))}, "--preset": {*PRESETS}}


def python_names() -> Names:
    """What each module offers."""
    return {module: {*public_names(module)} for module in MODULES}


def signatures() -> dict[str, str]:
    """`module:name` -> `parameters` of every public class, method and function."""
    found = {}
    for module in filter(importlib.util.find_spec, (*MODULES, *PLUGIN_MODULES)):
        for name in public_names(module):
            value = getattr(importlib.import_module(module), name, None)
            if inspect.isfunction(value) or (inspect.isclass(value) and inspect.isfunction(value.__init__)):
                found[f"{module}:{name}"] = parameters(value)
            for method in dir(value) if inspect.isclass(value) else ():
                if method[0] != "_" and inspect.isfunction(getattr(value, method, None)):
                    found[f"{module}:{name}.{method}"] = parameters(getattr(value, method))
    return found


def parameters(function: Any) -> str:
    """The signature without annotations and values: `a b= * c=`."""
    bare = [
        p.replace(annotation=p.empty, default=p.empty if p.default is p.empty else ...)
        for p in inspect.signature(function).parameters.values()
    ]
    return str(inspect.Signature(bare))[1:-1].replace("=Ellipsis", "=").replace(",", "")


def options(command: Any = None, name: str = "stabilize") -> Iterator[tuple[str, set[str]]]:
    """Each command, and its options; one that takes certain words once with each, as `--zoom=static`."""
    if command is None:
        from stabilize.cli.app import command as whole

        command = whole()
    yield (
        name,
        {f"{option}{word}" for p in command.params for option in p.opts if option[0] == "-" for word in choices(p)},
    )
    for sub in command.list_commands(None) if hasattr(command, "list_commands") else ():
        yield from options(command.resolve_command(None, [sub])[1], f"{name} {sub}")


def choices(parameter: Any) -> list[str]:
    """What may follow an option: nothing certain, or one of some words."""
    annotation = parameter.type_descriptor.annotation
    kinds = [kind for kind in (annotation, *typing.get_args(annotation)) if isinstance(kind, type)]
    return next(([f"={choice.value}" for choice in kind] for kind in kinds if issubclass(kind, enum.Enum)), [""])


def public_names(module: str) -> Iterator[str]:
    """What a module offers, and the fields of its dataclasses."""
    found = importlib.import_module(module)
    names = getattr(found, "__all__", None) or [n for n, value in vars(found).items() if _is_own(module, n, value)]
    for name in names:
        yield name
        kind = getattr(found, name)
        if isinstance(kind, type) and is_dataclass(kind):
            yield from (f"{name}.{attribute}" for attribute in dir(kind) if attribute[0] != "_")


def _is_own(module: str, name: str, value: Any) -> bool:
    """Whether a module without a list of its names offers one: its own, and all classes of settings."""
    return name[0] != "_" and (getattr(value, "__module__", "") == module or name.endswith("Config"))


def keys(value: Any, where: str = "") -> Iterator[str]:
    """The dotted names of nested tables, those of lists as one."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from (f"{where}{key}", *keys(item, f"{where}{key}."))
    for item in value if isinstance(value, list | tuple) else ():
        yield from keys(item, f"{where}[].")


def json_keys() -> Names:
    """What `--json` prints for a clip of a second."""
    from tests.released.clip import write_clip

    with tempfile.TemporaryDirectory() as folder:
        clip, motion, out = (str(Path(folder, name)) for name in ("clip.mp4", "motion.npz", "out.mp4"))
        write_clip(clip)
        lines = {
            "run": [clip, "-o", out],
            "analyse": [clip, "-o", motion],
            "render": [clip, "--motion", motion, "-o", out, "--overwrite"],
            "info": [clip],
            "metrics": [out, "--ref", clip],
            "gyro info": [str(LOG)],
        }
        return {name: {*keys(printed(*name.split(), *line, "--json"))} for name, line in lines.items()}


def printed(*words: str) -> Any:
    """The JSON that a command line prints."""
    from stabilize.cli.boundary import run

    with contextlib.redirect_stdout(io.StringIO()) as out:
        code = run(words)
    assert code == 0, words
    return json.loads(out.getvalue())


if __name__ == "__main__":
    lines = {
        kind: {where: " ".join(sorted(names)) for where, names in found.items()} for kind, found in record().items()
    }
    print(json.dumps(lines | {"signatures": signatures()}, indent=1))
