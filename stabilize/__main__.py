"""`python -m stabilize`."""

import os
import sys

from stabilize_aliases.packages import ROOT


def _leave_current_folder() -> None:
    """`python -m` looks for modules in the current folder first: a `numpy.py` there would be run instead of NumPy.

    The folder stays where it is the one that this package was found in: a clone.
    """
    if not sys.flags.safe_path and os.path.realpath(sys.path[0]) != os.path.realpath(ROOT):
        del sys.path[0]


if __name__ == "__main__":
    _leave_current_folder()
    from stabilize.cli import main

    main()
