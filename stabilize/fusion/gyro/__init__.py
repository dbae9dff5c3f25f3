"""Find the gyro log of a video, synchronise it, and weigh its rotation against the visual motion."""
