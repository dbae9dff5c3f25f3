"""Export the stabilisation to editors and compositors, import vid.stab's motion, and undo a stabilisation.

`formats.py` selects an exporter by file extension. Each exporter takes a `Footage`, and uses its exact warp
(`maps.py`), the nearest transform or corner pin (`placement.py`), or the camera motion.
See docs/guide/editors.md.
"""
