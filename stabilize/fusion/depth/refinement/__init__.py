"""`--quality high`: measure the jitter that the mesh correction leaves, and remove it on a finer grid."""
