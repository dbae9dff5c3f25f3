"""Structure from motion: frames and their `Motion` to the camera's trajectory in space."""
