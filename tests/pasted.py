"""Run the shell commands of a document without starting Python anew for each call of `stabilize`."""

from __future__ import annotations

import os
import subprocess
import tempfile
from pathlib import Path

from tests.fuzz.server import Server

# Sends the folder and the arguments as one line, and receives the exit code.
FUNCTION = """stabilize() {{
    printf '%s\\0' "$PWD" "$@" >&{request}
    echo >&{request}
    read -r code <&{reply}
    return "$code"
}}
"""


def run_pasted(script: str, folder: Path, server: Server) -> None:
    """Run a script in bash, where the server runs each `stabilize`; these cannot be piped. Fails if a command does."""
    (requests, request), (reply, replies) = os.pipe(), os.pipe()
    command = ["bash", "-e", "-u", "-c", FUNCTION.format(request=request, reply=reply) + script]
    with tempfile.TemporaryFile("w+") as log:
        shell = subprocess.Popen(command, cwd=folder, pass_fds=(request, reply), stdout=log, stderr=log)
        os.close(request)
        os.close(reply)
        with shell, open(requests) as lines, open(replies, "w") as codes:
            for line in lines:
                cwd, *words, _ = line.split("\0")
                ended = server(*words, cwd=Path(cwd), timeout_s=300)
                assert ended.code == 0, f"stabilize {' '.join(words)}\n{ended.err[-1500:]}"
                print(ended.code, file=codes, flush=True)
        log.seek(0)
        assert shell.returncode == 0, f"{script}\n{log.read()[-1500:]}"
