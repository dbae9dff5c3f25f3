"""Options: the short names of the settings, which the command line and the Python functions share.

`choices` turns their values into a `Config`, `keywords` declares them for type checkers, and `calls` gives them to the
public functions.
"""
