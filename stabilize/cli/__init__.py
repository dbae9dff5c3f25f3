"""The command line: parse, call, print."""

import gc
import os
import threading

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # its idle threads would spin and slow down the others

from stabilize.runtime import signals

__all__ = ["main"]


def main(arguments: list[str] | None = None) -> None:
    """Run the command `stabilize` and exit with a documented code."""
    try:
        signals.catch()
        from stabilize.cli.boundary import run_process  # takes 0.1 s, in which Ctrl-C must already be caught

        code = run_process(arguments)
        signals.ignore()
    except signals.Interrupted as interrupt:
        code = signals.report(interrupt)
        signals.ignore()
        from stabilize.files.leftovers import remove_own

        remove_own()
        # A thread that had just started may still be inside FFmpeg and would crash during the interpreter's shutdown.
        os._exit(code)
    if any(thread.name.startswith("stabilize-") for thread in threading.enumerate()):
        os._exit(code)  # the same, of a thread that waits for a camera or reads on
    gc.freeze()  # else the interpreter searches all modules for garbage as it ends: a tenth of a second
    raise SystemExit(code)
