"""Reproduces the network weights that ship in `stabilize/nets/weights/bundled`. It is not part of the wheel."""
