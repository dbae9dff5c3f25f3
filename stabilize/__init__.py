"""Video stabilisation from visual motion and gyroscope logs.

`stabilize_video` stabilises a file. Its three stages are also available separately: `analyse` estimates the motion,
`solve` computes the stabilised camera path, and `render` writes the video. `stabilize_array` stabilises frames in
memory, `stabilize_frames` and `live` yield frames one by one, and `batch` processes many clips. They take the command's
options as keywords, or a `Config`, which holds all settings. `stabilize.gyro` reads and synchronises gyro logs, and
`stabilize.metrics` rates stabilised video.

The package is loaded lazily, when one of these names is first used.
"""

import os

from stabilize.runtime.import_path import ROOT, import_lazy_loader

__version__ = "0.9.0"

# A clone keeps `gyro/` and `metrics/` beside this folder. An installation has them inside it.
if not os.path.isdir(os.path.join(__path__[0], "gyro")):
    __path__.append(ROOT)

try:
    import_lazy_loader()
except ModuleNotFoundError:  # `python -m stabilize.dependencies` runs before any dependency is installed

    def __getattr__(name: str) -> object:
        raise AttributeError(f"stabilize.{name} cannot be loaded without lazy_loader: pip install lazy-loader")

else:
    import lazy_loader

    __getattr__, _, _stub_names = lazy_loader.attach_stub(__name__, __file__)
    # A star import leaves out the submodules, which would replace the user's own `config`, `gyro` or `metrics`.
    __all__ = [name for name in _stub_names if name not in ("config", "errors", "gyro", "metrics")]
    __all__ += ["__version__"]

    def __dir__() -> list[str]:
        """Return the public names, loaded or not, for `help`."""
        return list(__all__)
