"""The solvers in which a neural network chooses the path."""
