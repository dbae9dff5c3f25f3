"""Process resources: threads, progress callbacks, disk-backed arrays, cache folders and the plug-in registry."""
