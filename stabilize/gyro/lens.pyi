from stabilize_gyro.lens import *  # noqa: F403
