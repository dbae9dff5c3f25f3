"""The effect of a gyro log."""
