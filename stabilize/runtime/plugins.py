"""Registries of named implementations, which other packages can extend with plug-ins.

A plug-in's name has a dot, as `mylab.flow`, and is set like any other: `--set motion.flow=mylab.flow`. It is registered
by a decorator, or found as an entry point of an installed package, which also works in the processes of a batch:

    [project.entry-points."stabilize.solvers"]
    "mylab.path" = "mylab.stabilising:solve"
"""

from collections.abc import Callable, Mapping

from stabilize.errors import UsageError


class MissingPluginError(UsageError):
    """A plug-in is neither registered in this process nor installed."""


class Registry[T](dict[str, T]):
    """A dictionary of implementations by name. Entry points of other packages are loaded on first use."""

    def __init__(self, group: str, own: Mapping[str, T]) -> None:
        super().__init__(own)
        self.group = group

    def __missing__(self, name: str) -> T:
        from importlib.metadata import entry_points

        found = entry_points(group=self.group, name=name)
        if not found:
            available = f"available in {self.group}: {', '.join(self)}"
            raise MissingPluginError(f"no plug-in called {name!r} is installed; {available}")
        try:
            self[name] = next(iter(found)).load()
        except Exception as error:  # whatever another package does when it is imported
            raise UsageError(f"the plug-in {name!r} cannot be loaded: {error}") from error
        return self[name]

    def register(self, name: str) -> Callable[[T], T]:
        """Return a decorator that registers a plug-in.

        Args:
            name: Name by which settings select the plug-in. It must contain a dot, as in "mylab.flow".

        Returns:
            A decorator that stores its argument under `name` and returns it unchanged.

        Raises:
            ValueError: The name has no dot.
        """
        if "." not in name:
            raise ValueError(f"{name!r}: the name of a plug-in needs a dot, for example mylab.{name}")

        def add(implementation: T) -> T:
            self[name] = implementation
            return implementation

        return add
