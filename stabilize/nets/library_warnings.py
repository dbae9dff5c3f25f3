"""Keep the warnings of PyTorch and its companion libraries from users, who cannot act on them."""

import logging
import warnings
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def suppress_library_warnings() -> Iterator[None]:
    """Suppress Python warnings and logged warnings within a block. Errors are still logged and raised."""
    before = logging.root.manager.disable
    logging.disable(max(before, logging.WARNING))
    try:
        with warnings.catch_warnings(action="ignore"):
            yield
    finally:
        logging.disable(before)
