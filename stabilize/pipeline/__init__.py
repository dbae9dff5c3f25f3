"""The pipeline, which connects decoding, motion estimation, fusion, the path solver and rendering.

`route` shows the stages in their order, `stages/` holds them, and `api` has the public functions.

No function changes process-wide state. The stages process whole frames in parallel, and are fastest when OpenCV starts
no threads of its own. A program can arrange that with `cv2.setNumThreads(1)`, as the command line does.
"""

from stabilize.pipeline.api import analyse as analyse
from stabilize.pipeline.api import analyze as analyze
from stabilize.pipeline.api import gyro_rotation as gyro_rotation
from stabilize.pipeline.api import render as render
from stabilize.pipeline.api import solve as solve
from stabilize.pipeline.api import solve_video as solve_video
from stabilize.pipeline.api import stabilize_path as stabilize_path
from stabilize.pipeline.api import stabilize_video as stabilize_video
from stabilize.reporting.solution import Solution as Solution
