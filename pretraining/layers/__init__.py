"""Train the layer classifier on shots with known camera motion."""
