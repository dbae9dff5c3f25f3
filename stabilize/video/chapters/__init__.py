"""Chapters: the files into which a camera splits one recording, and how they are joined into one temporary video."""
