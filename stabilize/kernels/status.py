"""Which kernels are in use; if none, why not and how to get them."""

import platform
import sys
from dataclasses import dataclass

from stabilize import kernels

_X86_64, _ARM64 = {"x86_64", "amd64"}, {"arm64", "aarch64"}
_NO_AVX2 = "the processor has no AVX2"  # as module.c says
_CV_CPU_AVX2 = 11  # OpenCV's Python module does not name it
_COMPILERS = {
    "win32": 'Visual Studio Build Tools with "Desktop development with C++"',
    "darwin": "the Xcode command line tools (xcode-select --install)",
}
_OTHER_COMPILER = "gcc and Python's headers (Debian, Ubuntu: apt install gcc libc6-dev python3-dev)"


@dataclass(frozen=True, slots=True)
class KernelStatus:
    """The state of the compiled kernels in this process."""

    instruction_set: str | None
    """AVX2 or NEON; None if the libraries do the work."""
    reason: str | None = None
    """Why the kernels are not in use."""
    remedy: str | None = None
    """How to get them; None if the user has switched them off, or can do nothing."""

    def __str__(self) -> str:
        return self.instruction_set or f"none ({'; '.join(filter(None, (self.reason, self.remedy)))})"


def kernel_status() -> KernelStatus:
    """Return which kernels are in use, or why none are."""
    error = kernels.LOAD_ERROR
    if kernels.USED:
        return KernelStatus(kernels.compiled.INSTRUCTION_SET)
    if not kernels.WANTED:
        return KernelStatus(None, "switched off by STABILIZE_KERNELS")
    if unsupported := _check_processor():
        return unsupported
    if error is None:
        return KernelStatus(None, "they were built for another version", "reinstall stabilize")
    if isinstance(error, ModuleNotFoundError):
        remedy = f"install {_COMPILERS.get(sys.platform, _OTHER_COMPILER)}, then reinstall stabilize"
        return KernelStatus(None, "they were not built at installation", remedy)
    return KernelStatus(None, f"they cannot be loaded: {error}", "reinstall stabilize")


def _check_processor() -> KernelStatus | None:
    """Return the status if no build would run here. Without the module, OpenCV is asked about AVX2."""
    import cv2

    machine = platform.machine().lower()
    if machine not in _X86_64 | _ARM64:
        return KernelStatus(None, f"they need an x86-64 or ARM64 processor, not {machine}")
    if str(kernels.LOAD_ERROR) != _NO_AVX2 and (machine in _ARM64 or cv2.checkHardwareSupport(_CV_CPU_AVX2)):
        return None
    if sys.platform == "darwin" and "ARM64" in platform.version():  # the operating system's kernel is native
        return KernelStatus(None, "this Python runs under Rosetta", "reinstall stabilize with a Python for arm64")
    return KernelStatus(None, _NO_AVX2)
