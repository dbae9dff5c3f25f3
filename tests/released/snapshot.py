"""The documented names and options, as JSON: `python -m tests.released.snapshot > tests/released/snapshot.json`.

`test_public_api.py` checks that none of them is lost.
"""

import contextlib
import enum
import importlib
import inspect
import io
import json
import shutil
import tempfile
import time
import typing
from annotationlib import Format
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from typing import Any

from tests.released.clip import write_clip
from tests.released.public_names import ROOT, public_names
from tests.short_clips import SMALL, TWO_SECONDS, write_small

CLIPS = ROOT / "samples" / "clips"
# The keys within these are names, values and schemas of settings, which have their own record.
SETTINGS_IN_ANSWERS = ("presets.", "controls.[].anyOf.", "controls.[].choices.")
type Names = dict[str, set[str]]


def record() -> dict[str, Names]:
    """Kind of name -> where -> the names."""
    return {
        "options": dict(options()),
        "settings": settings(),
        "names": public_names(),
        "json": json_keys(),
        "network_json": network_json_keys(),
        "routes": routes(),
        "answers": answer_keys(),
    }


def settings() -> Names:
    """The settings of each section, and the presets."""
    from stabilize.config import PRESETS, Config

    return {"": {*keys(asdict(Config()))}, "--preset": {*PRESETS}}


def signatures() -> dict[str, str]:
    """`module:name` -> `parameters` of every public class, method and function."""
    found = {}
    for module, names in public_names().items():
        for name in sorted(names):
            value = importlib.import_module(module)
            for part in name.split("."):
                value = getattr(value, part, None)
            is_made = inspect.isclass(value) and not getattr(value, "_is_protocol", False)
            if inspect.isfunction(value.__init__ if is_made and not issubclass(value, enum.Enum) else value):
                found[f"{module}:{name}"] = parameters(value)
    return found


def parameters(function: Any) -> str:
    """The signature without annotations and values: `a b= * c=`."""
    bare = [
        p.replace(annotation=p.empty, default=p.empty if p.default is p.empty else ...)
        for p in inspect.signature(function, annotation_format=Format.STRING).parameters.values()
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


def keys(value: Any, where: str = "") -> Iterator[str]:
    """The dotted names of nested tables, those of lists as one."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from (f"{where}{key}", *keys(item, f"{where}{key}."))
    for item in value if isinstance(value, list | tuple) else ():
        yield from keys(item, f"{where}[].")


@contextlib.contextmanager
def folder_with_clip() -> Iterator[None]:
    """Work in a temporary folder that holds `clip.mp4`, a clip of a second."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        write_clip("clip.mp4")
        yield


def json_keys() -> Names:
    """The keys of what each command prints with `--json`."""
    video, log = "handheld.mp4", str(CLIPS / "handheld.csv")
    lines = {
        "run": ["clip.mp4", "-o", "out.mp4"],
        "analyze": ["clip.mp4", "-o", "motion.npz"],
        "solve": ["motion.npz", "-o", "path.npz"],
        "render": ["clip.mp4", "--motion", "motion.npz", "-o", "out.mp4", "--overwrite"],
        "render --inverse": ["out.mp4", "--path", "path.npz", "-o", "shaky.mp4"],
        "handover": ["clip.mp4", "--motion", "motion.npz", "-o", "path.csv"],
        "live": ["clip.mp4", "-o", "live.mp4"],
        "batch": ["clip.mp4", "-o", "batch"],
        "info": ["clip.mp4"],
        "metrics": ["out.mp4", "--ref", "clip.mp4"],
        "score": ["manifest.csv", "-o", "scores", "-j", "1"],
        "gyro info": [log],
        "gyro sync": [video, log],
        "gyro match": [video, "--logs", "logs"],
        "weights list": [],
    }
    with folder_with_clip():
        Path("manifest.csv").write_text("input,output\nclip.mp4,out.mp4\n")
        write_small("handheld", Path(video), TWO_SECONDS, SMALL)
        Path("logs").mkdir()
        shutil.copy(log, "logs")
        return printed_keys(lines)


def network_json_keys() -> Names:
    """The same for the commands that need PyTorch."""
    with folder_with_clip():
        shutil.copy(Path(__file__).with_name("0b6750e") / "pwc-small.pth", "net.pth")  # the quickest network to train
        training = ["-o", "net.pth", "--resume", "--steps", "3"]
        return printed_keys({"train flow": training, "export": ["pwc-small", "-o", "net.onnx"]})


def printed_keys(lines: dict[str, list[str]]) -> Names:
    """Run each command with its arguments and `--json`, and return the keys of what it prints."""
    from stabilize.cli.boundary import run

    found = {}
    for command, arguments in lines.items():
        with contextlib.redirect_stdout(io.StringIO()) as out:
            code = run([*command.split(), *arguments, "--json"])
        assert code == 0, command
        found[command] = {*keys(json.loads(out.getvalue()))}
    return found


def routes() -> Names:
    """The routes that `tune` and `batch --tune` serve, as `METHOD:path`."""
    from stabilize.tuning.answers import ANSWERS
    from stabilize.tuning.app import page_app
    from stabilize.tuning.batch import Batch

    with folder_with_clip():
        apps = {"tune": page_app(None), "batch --tune": Batch([], Path()).app(lambda: None)}
    return {
        command: {
            f"{method}:{route.path.replace('{question}', question)}"
            for route in app.routes
            for method in route.methods - {"HEAD"}
            for question in ANSWERS
        }
        for command, app in apps.items()
    }


def answer_keys() -> Names:
    """The keys of the JSON that each `ask/` route of `tune` returns."""
    import msgspec

    from stabilize.config import Config
    from stabilize.tuning.answers import ANSWERS, Session
    from stabilize.tuning.clip import Clip
    from stabilize.video.probe import probe

    clip = Clip(probe(CLIPS / "handheld.mp4"), Config(), CLIPS / "handheld.csv")
    with folder_with_clip(), contextlib.closing(Session(clip, Config(), Path("out.mp4"), lambda *_: None)) as session:
        while not (state := ANSWERS["state"](session, {}))["whole"]:
            assert not state["error"]
            time.sleep(0.1)
        answers = {name: msgspec.to_builtins(answer(session, {"frame": 0})) for name, answer in ANSWERS.items()}
    return {
        name: {key for key in keys(answer) if not key.startswith(SETTINGS_IN_ANSWERS)}
        for name, answer in answers.items()
    }


if __name__ == "__main__":
    lines = {
        kind: {where: " ".join(sorted(names)) for where, names in found.items()} for kind, found in record().items()
    }
    print(json.dumps(lines | {"signatures": signatures()}, indent=1))
