"""Keep black bars and burnt-in overlays in place while the scene is stabilised."""
