"""The solver that smooths the rotation of a virtual camera."""
