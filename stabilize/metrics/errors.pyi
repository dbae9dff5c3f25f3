from stabilize_metrics.errors import *  # noqa: F403
