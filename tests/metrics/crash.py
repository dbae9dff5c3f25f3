"""A stand-in for scoring a clip, apart from the tests because every worker process imports its module."""

import os
from pathlib import Path


def judge_or_crash(out, ref, mode):
    if Path(out).stem == "deadly":
        os._exit(9)
    return {"scores": {}}, ""
