"""Work that is saved, so that it is not done twice: the checkpoints of a long run, and the motion cache.

A run saves the `parts` of its analysis, its path (`path_checkpoint`), the `segments` of its output, and the report of
the complete output (`output_checkpoint`). `resume` computes the missing parts or segments, also in `helper_processes`.
The `motion_cache` outlasts a run. `stabilize.storage.keys` decides whether saved work is still valid.
"""
