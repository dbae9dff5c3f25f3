"""Warnings and notes for the user. `note.py` has their type; the other modules word them, by subject."""
