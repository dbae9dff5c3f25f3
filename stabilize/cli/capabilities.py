"""What this installation can use: kernels and encoders. The library is imported late, so that --help is fast."""

from dataclasses import asdict
from typing import Any

from stabilize.notes import rendering as rendering_notes
from stabilize.runtime.opencv_packages import installed_opencv_packages
from stabilize.terminal.printing import complain


def capabilities() -> dict[str, Any]:
    """Return the kernels and FFmpeg's names of the encoders, as plain values for JSON."""
    import av

    from stabilize.kernels.status import kernel_status
    from stabilize.video.encode.codecs import ENCODERS
    from stabilize.video.encode.hardware import built_in_encoders

    software = [encoder.library for encoder in ENCODERS.values() if encoder.library in av.codecs_available]
    return {"kernels": asdict(kernel_status()), "encoders": {"software": software, "hardware": built_in_encoders()}}


def capability_rows() -> list[tuple[str, str]]:
    """Return the same as rows (label, text) of a table."""
    from stabilize.kernels.status import kernel_status

    encoders = capabilities()["encoders"]
    hardware = ", ".join(encoders["hardware"])
    return [
        ("kernels", str(kernel_status())),
        *_opencv_rows(),
        ("encoders", f"software: {', '.join(encoders['software']) or 'none'}"),
        ("encoders", f"hardware, if --encoder finds a device: {hardware}" if hardware else "hardware: none"),
    ]


def _opencv_rows() -> list[tuple[str, str]]:
    packages = installed_opencv_packages()
    rows = [("OpenCV", ", ".join(f"{name} {version}" for name, version in packages.items()) or "not from pip")]
    if len(packages) > 1:
        wanted = max(packages, key=lambda name: ("headless" not in name, "contrib" in name))  # the most complete one
        remedy = f"`pip uninstall {' '.join(packages)}`, then `pip install {wanted}`"
        rows.append(("OpenCV", f"these packages overwrite each other's files: run {remedy}"))
    return rows


def suggest_kernels(quiet: bool) -> None:
    """Say how to get the kernels, if they are missing and that can be helped. A command calls this once."""
    from stabilize.kernels.status import kernel_status

    if not quiet and (status := kernel_status()).remedy:
        complain(rendering_notes.missing_kernels(str(status.reason), status.remedy))
