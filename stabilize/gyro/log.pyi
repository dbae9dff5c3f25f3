from stabilize_gyro.log import *  # noqa: F403
