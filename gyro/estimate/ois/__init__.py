"""Optical image stabilisation (OIS): the shift of the lens, from a log or from a model that is fitted to the video."""
