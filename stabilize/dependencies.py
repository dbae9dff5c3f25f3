"""Print the dependencies for an installation that keeps the environment's own OpenCV.

Usage, after `pip install --no-deps`: `python -m stabilize.dependencies [EXTRA ...]`. Only the standard library is used,
because nothing else may be installed yet.
"""

import re
import sys
from collections.abc import Iterable, Iterator
from importlib.metadata import metadata, requires
from importlib.util import find_spec

from stabilize.runtime.opencv_packages import OPENCV_PACKAGES, installed_opencv_packages

DISTRIBUTION = "stabilize-video"
OPENCV_VERSION_MIN = 4, 10
_EXTRA_MARKER = re.compile(r"""(?:;| and) extra == ["']([\w-]+)["']$""")
_OWN_EXTRAS = re.compile(rf"{DISTRIBUTION}\[(.*)\]")


def requirements(extras: Iterable[str] = ()) -> list[str]:
    """Return the requirements of the package and some extras, with the installed OpenCV in place of ours.

    That OpenCV is pinned, so that pip also respects its own limit on NumPy.

    Raises:
        ValueError: An extra is unknown, or the installed OpenCV is too old.
    """
    known = metadata(DISTRIBUTION).get_all("Provides-Extra") or []
    if unknown := [extra for extra in extras if extra not in known]:
        raise ValueError(f"unknown extra {unknown[0]!r}; choose from {', '.join(known)}")
    needed = list(dict.fromkeys(line for extra in (None, *extras) for line in _requirements_of(extra)))
    if find_spec("cv2") is None:
        return needed
    installed = installed_opencv_packages()  # empty if it comes from the system or from a build of the user's
    for name, version in installed.items():
        if tuple(map(int, re.findall(r"\d+", version)[:2])) < OPENCV_VERSION_MIN:
            raise ValueError(f"{name} {version} is too old; upgrade it to 4.10 or later, or use another environment")
    pinned = [f"{name}=={version}" for name, version in installed.items()]
    return pinned + [line for line in needed if not line.startswith(OPENCV_PACKAGES)]


def _requirements_of(extra: str | None) -> Iterator[str]:
    """Yield the requirements that one extra adds; for None, the basic ones."""
    for line in requires(DISTRIBUTION) or ():
        marker = _EXTRA_MARKER.search(line)
        if (marker[1] if marker else None) != extra:
            continue
        requirement = _EXTRA_MARKER.sub("", line)
        if included := _OWN_EXTRAS.fullmatch(requirement):
            for other in included[1].split(","):
                yield from _requirements_of(other.strip())
        else:
            yield requirement


if __name__ == "__main__":
    try:
        print(*requirements(sys.argv[1:]), sep="\n")
    except ValueError as error:
        sys.exit(f"error: {error}")
