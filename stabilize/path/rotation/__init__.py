"""The solver that smooths the rotation of a virtual camera."""

from stabilize_aliases.old_names import keep_old_names

keep_old_names(__name__)
