"""The solver with a limited look-ahead, for `--solver online` and live video."""

from stabilize_aliases.old_names import keep_old_names

keep_old_names(__name__)
