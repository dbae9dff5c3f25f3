"""A released name of `stabilize.gyro`. A user's own module of this name takes precedence."""

from _stabilize_old_imports import stand_in

stand_in(__name__, "stabilize_gyro")
