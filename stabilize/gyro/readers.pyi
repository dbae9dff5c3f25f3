from stabilize_gyro.readers import *  # noqa: F403
