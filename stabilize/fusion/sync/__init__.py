"""Stage 2: find the gyro log of a video, synchronise it, and measure how far the visual motion confirms it."""
