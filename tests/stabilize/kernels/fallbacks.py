"""Run a function with the compiled kernels and with their fallbacks."""

import pytest

from stabilize import kernels
from stabilize.kernels.status import kernel_status

REASON = kernel_status().reason or ""
# A failed build is silent, so CI must tell it from a processor that cannot run the kernels.
built = pytest.mark.skipif(not kernels.USED, reason=REASON if "AVX2" in REASON else "the kernels are not built")


def with_and_without(work):
    compiled = work()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(kernels, "USED", False)
        return compiled, work()
