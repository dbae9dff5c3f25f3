"""The released fields of `stabilize.Parameters` that no longer have any effect.

To retire a field or a whole group, delete it from its class and add its path here, such as "path.repair" or
"motion.mesh.stiffness". `retiring` does the rest, with the defaults in `released_parameters.json`.
"""

RETIRED: list[str] = [
    # One path on each line, in alphabetical order.
]
