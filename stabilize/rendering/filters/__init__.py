"""What follows the warp: a LUT, FFmpeg filters, and the colour description of their result. `stage` joins them."""
