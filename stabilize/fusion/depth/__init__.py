"""`--quality high`: estimate the depth of the scene (`structure`), and correct parallax with it (`refinement`)."""
