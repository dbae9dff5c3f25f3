"""The solver with a limited look-ahead, for `--solver online` and live video."""

from localfiles.old_names import keep_old_names

keep_old_names(__name__)
