"""The public name of the package `stabilize_gyro`, whose code is in the repository's `gyro/` folder.

`stabilize_aliases` finds its submodules under this name too. The stubs beside this file show them to type checkers.
"""

import stabilize_gyro
from stabilize_aliases.packages import substitute_module

TYPE_CHECKING = False
if TYPE_CHECKING:
    from stabilize_gyro import *  # noqa: F403

substitute_module(__name__, stabilize_gyro)
