from stabilize_metrics.model import *  # noqa: F403
