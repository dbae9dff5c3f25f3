"""A released name of `stabilize.metrics`. A user's own module of this name takes precedence."""

from _stabilize_old_imports import replace_module, run_as_program

if __name__ == "__main__":
    run_as_program("metrics")
else:
    replace_module(__name__)
