"""Reading, integration, synchronisation and calibration of gyroscope logs.

Import this package as `stabilize.gyro`. It offers the main functions, such as `read_log`, `integrate`, `synchronize`
and `load_lens`, and loads each on first use. The rest of the public API is in its modules `readers`, `log`, `estimate`,
`lens` and `errors`. It imports neither the stabiliser nor the metrics.
"""

import lazy_loader

__getattr__, __dir__, _stub_names = lazy_loader.attach_stub(__name__, __file__)
# A star import leaves out the submodules, which would replace the user's own `log` or `lens`.
__all__ = [name for name in _stub_names if name not in ("errors", "estimate", "lens", "log", "readers")]
