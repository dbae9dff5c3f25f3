"""Accuracy and cost of the neural networks. Measuring needs PyTorch."""
