"""Border filling, deblurring, frame interpolation, stereo video and the trajectory, against ground truth."""
