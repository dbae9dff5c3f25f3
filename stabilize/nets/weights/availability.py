"""Choose the installed checkpoint for a network, and tell the user how to obtain a missing one.

A network may have several checkpoints. The origin of each says how it is obtained: `Bundled` comes with the package,
`Trained` is trained by the user, `Page` must be downloaded in a browser, and all others can be fetched by a command.
"""

from pathlib import Path

from stabilize.errors import UsageError
from stabilize.nets.devices import device_of, require_torch
from stabilize.nets.weights.checkpoints import BUNDLED, CHECKPOINTS, checkpoint, parts_of
from stabilize.nets.weights.entries import Address, Bundled, Checkpoint, Package, Page, Trained
from stabilize.nets.weights.locations import DOWNLOADS_VARIABLE, downloads_allowed, find, mirror_url
from stabilize.settings import Device


def path_of(name: str) -> Path:
    """Return the file of a checkpoint. Raises UsageError, with installation commands, if it is missing."""
    entry = checkpoint(name)
    file = find(entry)
    if file is None:
        raise UsageError(f"the weights {name} are not installed: {installation_advice(entry)}")
    return file


def weights_for(network: str) -> str:
    """Return the name of a network's checkpoint: the user's own, else the first installed one, else the bundled one.

    Raises UsageError, with installation commands, if none is installed.
    """
    candidates = _checkpoints_of(network)
    for entry in sorted(candidates, key=lambda one: not isinstance(one.origin, Trained)):
        if _serves(entry, network):
            return entry.name
    advice = installation_advice(candidates[0])
    variants = (entry for entry in (*CHECKPOINTS, *BUNDLED) if entry.network.startswith(f"{network}-"))
    if variant := next(filter(find, variants), None):
        state = "bundled" if isinstance(variant.origin, Bundled) else "installed"
        advice += f"; the smaller network {variant.network} needs no download, because its weights are {state}"
    raise UsageError(f"no weights for the network {network} are installed: {advice}")


def _serves(entry: Checkpoint, network: str) -> bool:
    """Return whether a checkpoint is installed, and is not a published file that is reserved for another method.

    Users install the weights that they have trained under the same name, and the size tells the two apart.
    """
    file = find(entry)
    return file is not None and (entry.used_by == network or file.stat().st_size != entry.size)


def has_weights(network: str) -> bool:
    """Return whether any checkpoint of a network is installed or bundled."""
    return any(map(find, _checkpoints_of(network)))


def downloadable(network: str) -> list[Checkpoint]:
    """Return the checkpoints to try, in order, on a network's first use; none if it has weights already.

    Only those qualify that have a free licence and a known hash, and are not reserved for a comparison. A file of its
    own comes before a member of an archive, which is a larger download.
    """
    if has_weights(network) or not downloads_allowed():
        return []
    by_download: dict[str, Checkpoint] = {}  # an archive that fails for one member would fail for the others
    for entry in _checkpoints_of(network):
        qualifies = entry.commercial and entry.has_hash and not entry.reserved_for
        if isinstance(origin := entry.origin, Address | Package) and qualifies:
            by_download.setdefault(
                mirror_url(entry) or (origin.url if isinstance(origin, Address) else origin.name), entry
            )
    return sorted(by_download.values(), key=lambda entry: entry.origin.member is not None)


def _checkpoints_of(network: str) -> list[Checkpoint]:
    return [entry for entry in (*CHECKPOINTS, *BUNDLED) if network in (entry.network, entry.used_by)]


def weights_name(network: str) -> str:
    """Return the name under which users import the weights that they trained for a network."""
    names = (entry.name for entry in CHECKPOINTS if entry.network == network and isinstance(entry.origin, Trained))
    return next(names, network)


def require_weights(network: str) -> None:
    """Raise UsageError, with installation commands, if weights are missing that first use would not download."""
    for part in parts_of(network):  # some networks consist of several, each with its own weights
        if not downloadable(part):
            weights_for(part)


def require_network(network: str, device: Device) -> None:
    """Raise UsageError, with advice, unless PyTorch, the network's weights and the device are all available."""
    require_torch(f"the network {network}")
    require_weights(network)
    device_of(device)


def installation_advice(entry: Checkpoint) -> str:
    """Return the end of an error message, which says how to install a checkpoint."""
    if isinstance(entry.origin, Bundled):
        return "they are part of the package, so reinstall it"
    if isinstance(entry.origin, Page | Trained):
        return manual_instructions(entry, entry.origin)
    import_advice = f"import a local file: `stabilize weights import {entry.name} FILE`"
    allow = "" if downloads_allowed() else f"unset {DOWNLOADS_VARIABLE} and "
    return f"{allow}run `stabilize weights fetch {entry.name}`, or {import_advice}"


def manual_instructions(entry: Checkpoint, origin: Page | Trained) -> str:
    """Return instructions for obtaining weights that cannot be downloaded automatically.

    For weights that the user trains, `origin.words` holds the arguments of `stabilize train`.
    """
    import_step = f"then run `stabilize weights import {entry.name} FILE`"
    if isinstance(origin, Trained) and (bundled := [one.name for one in BUNDLED if one.network == entry.network]):
        train_step = f"to use your own, run `stabilize train {origin.words} -o FILE`"
        reason = f"{bundled[0]} comes with the package"
        return f"the network works without them, because {reason}; {train_step}, {import_step}"
    if isinstance(origin, Trained):
        return f"train them with `stabilize train {origin.words} -o FILE`, {import_step}"
    extract = f", extract {origin.member}" if origin.unpack else ""
    return f"download {origin.file or 'the file'} from {origin.url} in a browser{extract}, {import_step}"
