"""Choose a container and a codec, then encode and mux the output."""

from stabilize_aliases.old_names import keep_old_names

keep_old_names(__name__)
