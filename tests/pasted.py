"""Run the code blocks of a page in order, as a reader who pastes them into one terminal does.

The shell is real, but `stabilize` and the Python blocks run in this process, which has their imports loaded.
"""

import contextlib
import io
import itertools
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from stabilize.cli.boundary import run
from tests.short_clips import CLIPS, write_small

ROOT = Path(__file__).parents[1]
STAND_IN_SIZE = (160, 90)
STAND_IN_FRAMES = 31  # half as many no longer synchronise with their log
OUTPUT_OPTIONS = {"-o", "--output", "--report", "--compare", "--mask", "--plot"}
# `forward` sends the folder and its arguments as one line, waits for the reply, and prints the command's output.
# Installing is left to .ci/smoke, and of any other make target than `run` only the existence is checked.
PRELUDE = """forward() {{
    printf '%s\\0' "$PWD" "$@" >&{request}
    echo >&{request}
    read -r _ <&{reply}
    cat {printed}
}}
stabilize() {{ forward stabilize "$@"; }}
python3() {{ [ "$1 $2" = "-m venv" ] || command python3 "$@"; }}
pip() {{ :; }}
pipx() {{ :; }}
uv() {{ :; }}
make() {{ if [ "$*" = run ]; then command make run; else command make --dry-run "$@"; fi; }}
"""


def blocks(page: Path) -> list[tuple[str, str]]:
    """The language and the text of each code block."""
    return re.findall(r"^ *```(\w*)\n(.*?)^ *```$", page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)


def write_stand_ins(folder: Path) -> None:
    """Write the first second of each sample clip at a tiny size, with its gyro log."""
    for clip in CLIPS.glob("*.mp4"):
        write_small(clip.stem, folder / clip.name, STAND_IN_FRAMES, STAND_IN_SIZE)
        shutil.copy(clip.with_suffix(".csv"), folder)


def run_page(page: Path, folder: Path) -> list[list[str]]:
    """Run the `sh` and `python` blocks, starting in a folder. Returns the arguments of each `stabilize` that ran."""
    code, ran = blocks(page), []
    assert {kind for kind, _ in code} <= {"sh", "python", "text", "toml"}, "a block without its language would not run"
    steps = [{"sh": text, "python": f"forward python {n}\n"}.get(kind, "") for n, (kind, text) in enumerate(code)]
    names: dict[str, Any] = {}
    (requests, request), (reply, replies) = os.pipe(), os.pipe()
    with tempfile.TemporaryFile("w+") as log, tempfile.NamedTemporaryFile() as printed:
        script = PRELUDE.format(request=request, reply=reply, printed=printed.name) + "".join(steps)
        shell = subprocess.Popen(
            ["bash", "-e", "-u", "-c", script],
            cwd=folder,
            pass_fds=(request, reply),
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
        )
        os.close(request)
        os.close(reply)
        with shell, open(requests) as lines, open(replies, "w") as done:
            for line in lines:
                cwd, program, *words, _ = line.split("\0")
                with contextlib.chdir(cwd), contextlib.redirect_stdout(io.StringIO()) as output:
                    if program == "python":
                        exec(code[int(words[0])][1], names)
                    elif _is_self_contained(words):
                        _run_command(words)
                        ran.append(words)
                Path(printed.name).write_text(output.getvalue())
                print(file=done, flush=True)
        log.seek(0)
        assert shell.returncode == 0, f"{page.name}\n{log.read()[-1500:]}"
    return ran


def _is_self_contained(words: list[str]) -> bool:
    """Whether a command needs no browser, download, cluster, camera or stream. The others are only validated."""
    if words[0] == "live":
        return os.path.isfile(words[1])
    return words[0] != "tune" and words[:2] != ["weights", "fetch"] and not {"--tune", "--scheduler"} & {*words}


def _run_command(words: list[str]) -> None:
    with contextlib.redirect_stderr(io.StringIO()) as errors:
        code = run(words)
    assert code == 0, f"stabilize {' '.join(words)}\n{errors.getvalue()[-1500:]}"
    for option, name in itertools.pairwise(words):
        if option in OUTPUT_OPTIONS and "%" not in name and words[0] != "info":
            assert os.path.exists(name), f"stabilize {' '.join(words)} did not write {name}"
