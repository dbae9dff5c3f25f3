"""Frame interpolation networks."""
