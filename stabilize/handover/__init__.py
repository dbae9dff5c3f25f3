"""Paths and motions in the files of editing and compositing programs, and the way back from them."""
