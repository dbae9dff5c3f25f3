"""Resample frames by warp fields: backends, interpolation kernels, chroma siting and the output size."""
