"""The solvers in which a neural network chooses the path."""

from stabilize_aliases.old_names import keep_old_names

keep_old_names(__name__)
