"""The options that the command line and the Python functions share.

A *setting* is a field of `Config`, such as `path.max_crop`. Most settings have an *option*, which is spelled as a flag
on the command line (`--max-crop`) and as a keyword argument in Python (`max_crop`).

- `choices` applies the values of options to a `Config`.
- `keywords` declares the keyword arguments for type checkers and editors.
- `calls` lets the public functions accept them.
- `advice` spells the options in error messages as keyword arguments.
"""
