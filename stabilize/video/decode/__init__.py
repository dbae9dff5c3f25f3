"""Open and decode a video: frames, timestamps, trimming, deinterlacing and the active area."""
