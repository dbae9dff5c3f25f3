"""Deblurring and super-resolution networks."""
