"""Charts as SVG or PNG, for the stabiliser, the gyro package and the metrics."""
