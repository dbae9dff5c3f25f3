"""The released name of `stabilize.metrics`. A user's own module of this name takes precedence."""

from stabilize_aliases.generic_names import replace_module

if __name__ == "__main__":
    import runpy

    runpy.run_module("stabilize_metrics", run_name="__main__")
else:
    replace_module(__name__)
