"""Quality metrics for video that was stabilised by any program.

`judge` measures a video and returns a `Judgement` of `Score`s, `MODES` lists the metric definitions, and `report_page`
builds a self-contained HTML report. The package imports neither the stabiliser nor the gyro package, and it loads
OpenCV only when one of its names is first used.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
