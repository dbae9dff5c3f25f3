"""Where this project is imported from. This module runs before the current folder has left the search path.

Under `python -m`, a plain import of `lazy_loader` would run an `ast.py` or `lazy_loader.py` of that folder.
"""

import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
"""The folder that holds `stabilize/`: `site-packages`, or a clone of the repository."""


def leave_current_folder() -> None:
    """Remove the current folder from the module search path, where `python -m` puts it first.

    A `numpy.py` in a folder of videos would be imported in place of the real package. The folder stays if it is the
    clone that this project was imported from.
    """
    if not sys.flags.safe_path and os.path.realpath(sys.path[0]) != os.path.realpath(ROOT):
        del sys.path[0]


def import_lazy_loader() -> None:
    """Import `lazy_loader` and the parser of its stubs, but not from the current folder of `python -m`.

    Python runs the package's `__init__` before its `__main__` can call `leave_current_folder`. The search path is
    restored, because the module that is being started may be the user's own.
    """
    search_path = sys.path.copy()
    if sys.argv[:1] == ["-m"]:  # its value while Python imports the packages of that module
        leave_current_folder()
    try:
        import ast  # noqa: F401

        import lazy_loader  # type: ignore[import-untyped]  # noqa: F401
    finally:
        sys.path[:] = search_path
