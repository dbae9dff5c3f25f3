"""`--quality high`: measure what still moves in the rectified frames, and remove it on a finer grid."""
