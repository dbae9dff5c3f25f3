"""The released name of `stabilize.gyro`. A user's own module of this name takes precedence."""

from stabilize_aliases.generic_names import replace_module

replace_module(__name__)
