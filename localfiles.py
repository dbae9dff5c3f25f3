"""The released name of `stabilize_system`. A user's own module of this name takes precedence."""

from stabilize_aliases.generic_names import replace_module, run_as_program

if __name__ == "__main__":
    run_as_program("localfiles")
else:
    replace_module(__name__)
