from stabilize_gyro.errors import *  # noqa: F403
