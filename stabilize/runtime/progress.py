"""The types of progress callbacks."""

from collections.abc import Callable

type FrameProgress = Callable[[int], None]
"""progress(done): frames done."""
type SolverProgress = Callable[[int, int], None]
"""progress(done, total): frames done, of all frames."""
type StageProgress = Callable[[str, int, int], None]
"""Progress callback, called as `progress(stage, done, total)`.

`stage` is a name such as "analyse", "gyro", "refine", "solve" or "render". `done` and `total` count frames; `total` is
0 if it is unknown. A resumed run first reports the stage once with the prefix "resume ". The stage
"download NAME" fetches a network's weights, and counts kilobytes.
"""
DOWNLOAD = "download "
"""Prefix of the stage that downloads the weights whose name follows."""
RESUME = "resume "
"""Prefix of a stage's name in one call before the stage, if it continues an interrupted run; `done` is approximate."""
