"""The public name of the package `stabilize_metrics`, whose code is in the repository's `metrics/` folder.

`stabilize_aliases` finds its submodules under this name too. The stubs beside this file show them to type checkers.
"""

import stabilize_metrics
from stabilize_aliases.packages import substitute_module

TYPE_CHECKING = False
if TYPE_CHECKING:
    from stabilize_metrics import *  # noqa: F403

substitute_module(__name__, stabilize_metrics)
