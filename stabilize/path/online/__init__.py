"""The solver with a limited look-ahead, for `--solver online` and live video."""
