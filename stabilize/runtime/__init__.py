"""Process resources: threads, stop signals, progress, disk-backed arrays, cache folders and the plug-in registry."""
