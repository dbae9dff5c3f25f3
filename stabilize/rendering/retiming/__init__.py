"""Choose the timestamps of the output frames, and interpolate those that lie between source frames."""
