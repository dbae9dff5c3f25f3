"""The array type that logs, lenses and estimates share."""

import numpy as np
from numpy.typing import NDArray

Float = NDArray[np.float64]
