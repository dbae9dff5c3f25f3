"""Structure from motion: estimate the camera's trajectory in space from frames and their `Motion`."""
