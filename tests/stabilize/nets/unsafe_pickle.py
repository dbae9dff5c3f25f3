"""An object that shows whether a checkpoint reader runs the code in a pickle."""

import os
from pathlib import Path
from typing import Any


class Calling:
    """What makes a folder when it is unpickled as usual."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def __reduce__(self) -> Any:
        return os.mkdir, (str(self.folder),)
