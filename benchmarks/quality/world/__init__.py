"""Draw things in front of a scene, and move them and the camera along random paths."""
