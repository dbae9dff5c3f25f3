"""Choose a container and a codec, then encode and mux the output."""
