"""Weights of our own: one trainer, and for each network a task that says what it learns from."""
