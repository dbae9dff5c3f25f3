"""Networks that estimate optical flow, homographies and mesh motion."""
