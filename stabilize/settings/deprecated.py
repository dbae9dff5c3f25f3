"""Networks that still work everywhere, but are no longer offered in any help or list."""

from __future__ import annotations

DEPRECATED_NETWORKS = ("difrint-small", "fusta-small")


def deprecation_warnings(network: str | None) -> tuple[str, ...]:
    """Return the warning for a deprecated network, or nothing for any other."""
    if network not in DEPRECATED_NETWORKS:
        return ()
    return (f"{network} is deprecated, because training hardly improves it: use ovs, which needs no training",)
