"""The motion of 360-degree video: the tracker runs on views of the sphere, and a rotation is fitted to its matches."""
