"""Score the stabiliser against the move that the camera operator intended."""
