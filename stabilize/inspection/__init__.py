"""Panels, plots and pages that show what the stages of a run produced. Nothing here changes a result."""
