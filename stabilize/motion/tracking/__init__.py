"""Choose points and track them from frame to frame, each with an estimate of its error."""
