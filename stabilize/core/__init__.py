"""The data types that pass between the stages: frozen dataclasses of NumPy arrays, validated on construction.

Directions: `H_next_prev` maps points of the previous frame to points of the next. A `WarpField` maps output pixels back
to source pixels.
"""

from stabilize.core.arrays import MESH_NODES_MAX as MESH_NODES_MAX
from stabilize.core.arrays import MESH_UNITS_MAX as MESH_UNITS_MAX
from stabilize.core.arrays import Float as Float
from stabilize.core.arrays import Float16 as Float16
from stabilize.core.arrays import Float32 as Float32
from stabilize.core.arrays import Int as Int
from stabilize.core.arrays import UInt8 as UInt8
from stabilize.core.arrays import check_mesh as check_mesh
from stabilize.core.camera_path import CameraPath as CameraPath
from stabilize.core.geometry import FrameGeometry as FrameGeometry
from stabilize.core.matches import Matches as Matches
from stabilize.core.matches import no_matches as no_matches
from stabilize.core.motion import AREA_RATIO_MAX as AREA_RATIO_MAX
from stabilize.core.motion import AREA_RATIO_MIN as AREA_RATIO_MIN
from stabilize.core.motion import MATCH_PARTS as MATCH_PARTS
from stabilize.core.motion import PAIR_FRACTIONS as PAIR_FRACTIONS
from stabilize.core.motion import SHIFT_UNITS_MAX as SHIFT_UNITS_MAX
from stabilize.core.motion import Motion as Motion
from stabilize.core.motion import MotionModel as MotionModel
from stabilize.core.motion import PairMotion as PairMotion
from stabilize.core.motion import PairStatus as PairStatus
from stabilize.core.motion import is_plausible_motion as is_plausible_motion
from stabilize.core.motion import shots_of as shots_of
from stabilize.core.stable_path import StablePath as StablePath
from stabilize.core.subject import Subject as Subject
from stabilize.core.timeline import Timeline as Timeline
from stabilize.core.warp_field import WarpField as WarpField
from stabilize.core.warp_field import field_nodes as field_nodes
