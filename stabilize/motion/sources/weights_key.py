"""Identify the weights of a flow method, so that a stored analysis is reused only with the same ones."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from pathlib import Path

from stabilize.errors import UsageError, file_errors
from stabilize.files.reading import local_file
from stabilize.motion.sources import FALLBACK_NETWORK, NETWORKS, flow_in_use, is_network_file
from stabilize.nets.weights import path_of, weights_for
from stabilize.nets.weights.checkpoints import parts_of


def flow_weights_key(flow: str) -> list[str]:
    """Return the hashes of the weights of a flow method, and the versions of the libraries that can run them.

    Whole files are hashed, because fine-tuning may change only a layer in the middle. The list is empty if the method
    has no weights, or they are not installed. Raises InputError or OSError if a file cannot be read.
    """
    key = []
    for file in _weight_files(flow):
        with file_errors(), local_file(file).open("rb") as stream:
            key.append(hashlib.file_digest(stream, "sha256").hexdigest())
    if key:
        from importlib.metadata import PackageNotFoundError, version  # imported late: most runs do not need it

        for package in ("torch", "onnxruntime"):
            with suppress(PackageNotFoundError):
                key.append(version(package))
    return key


def _weight_files(flow: str) -> list[Path]:
    if is_network_file(flow):
        return [Path(flow)]
    network = FALLBACK_NETWORK if flow == "auto" else flow_in_use(flow)
    try:
        return [path_of(weights_for(part)) for part in parts_of(network)] if network in NETWORKS else []
    except UsageError:  # the analysis itself reports missing weights
        return []
