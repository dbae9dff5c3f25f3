"""A stand-in for scoring a clip, apart from the tests because every worker process imports its module."""

import os
from pathlib import Path


def judge_or_crash(outs, *_, **__):
    if any(Path(out).stem == "deadly" for out in outs):
        os.write(2, b"corrupt macroblock\n")
        os._exit(9)
    return [({"scores": {}}, "")] * len(outs)
