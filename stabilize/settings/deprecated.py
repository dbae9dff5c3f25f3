"""Networks that still work everywhere, but are no longer offered in any help or list."""

from stabilize.notes import rendering as rendering_notes
from stabilize.notes.note import Note

DEPRECATED_NETWORKS = ("difrint-small", "fusta-small")


def deprecation_warnings(network: str | None) -> tuple[Note, ...]:
    """Return the warning for a deprecated network, or nothing for any other."""
    return (rendering_notes.deprecated_network(network),) if network in DEPRECATED_NETWORKS else ()
