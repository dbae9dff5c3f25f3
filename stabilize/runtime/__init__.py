"""Process resources: threads, child processes, limits, signals, logs, progress, caches and the plug-in registry."""
