from stabilize_gyro.estimate import *  # noqa: F403
