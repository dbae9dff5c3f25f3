"""Decide which warnings and suggestions a run gets, one subject in each file. `stabilize.notes` words them."""
