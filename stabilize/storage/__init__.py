"""Saved motion and path files, their migrations, and the list of files that a run reads."""
