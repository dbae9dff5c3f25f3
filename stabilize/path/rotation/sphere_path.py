"""The path of a 360-degree video: one rotation of the whole sphere for each frame, without a crop."""

from dataclasses import dataclass, replace

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float, FrameGeometry, Timeline
from stabilize.core.checks import check_array, check_shots, require
from stabilize.core.warp_field import SphereField
from stabilize.geometry.rotation import ROTVEC_RAD_MAX
from stabilize.geometry.similarity import Complex
from stabilize.geometry.sphere import equirect_points, equirect_rays
from stabilize.geometry.warp import NODES, output_nodes
from stabilize.path.neighbours import frames_around
from stabilize.path.rotation.path import centre_steps, interpolate_rotation
from stabilize.path.similarity import poses_along
from stabilize.settings import Border


@dataclass(frozen=True, slots=True)
class SpherePath:
    """The orientations of the real and of the virtual 360-degree camera. It implements `SolvedPath`."""

    timeline: Timeline
    """Timestamps of the n frames."""
    geometry: FrameGeometry
    """Geometry of the equirectangular frames."""
    shots: tuple[slice, ...]
    """Frame ranges between cuts."""
    orientation: Float
    """(n, 3) rotation vectors of R_world_cam."""
    virtual: Float
    """(n, 3) rotation vectors of R_world_virtual."""
    notes: tuple[str, ...] = ()
    """Messages for the user."""
    is_levelled: bool = False
    """Whether gravity has set the horizon, so that the pitch and roll of the input's pose no longer apply."""

    def __post_init__(self) -> None:
        require(self.geometry.is_sphere, "the projection of a spherical path must be equirect")
        for name in ("orientation", "virtual"):
            check_array(getattr(self, name), name, np.float64, (len(self.timeline), 3))
            require(bool((np.abs(getattr(self, name)) <= ROTVEC_RAD_MAX).all()), f"{name} must hold rotation vectors")
        check_shots(self.shots, len(self.timeline))

    @property
    def border(self) -> Border:
        """The output always lies inside the frame."""
        return "crop"

    @property
    def margin(self) -> tuple[int, int]:
        """The output is as large as the frame."""
        return 0, 0

    @property
    def width_share(self) -> Float:
        """(n,) ones: the whole sphere is retained."""
        return np.ones(len(self.timeline))

    @property
    def crop(self) -> Float:
        """(n,) zeros."""
        return np.zeros(len(self.timeline))

    @property
    def filled(self) -> Float:
        """(n,) zeros."""
        return np.zeros(len(self.timeline))

    @property
    def edge_crop(self) -> Float:
        """(n, 4) zeros."""
        return np.zeros((len(self.timeline), 4))

    def resized(self, geometry: FrameGeometry) -> SpherePath:
        """Return the same path for another frame size."""
        return replace(self, geometry=replace(geometry, projection=self.geometry.projection))

    def poses(self) -> tuple[Complex, Complex]:
        """Return the accumulated roll and shift (n, 2) of the input's and the output's front view; a unit is 1 rad."""
        return poses_along(centre_steps(self.orientation, 1.0)), poses_along(centre_steps(self.virtual, 1.0))

    def field(self, source: int, time_s: float) -> SphereField:
        """Return the warp from the output at `time_s` into frame `source`. Raises ValueError across a cut."""
        before, after, fraction = frames_around(self, source, time_s)
        virtual = interpolate_rotation(self.virtual[before], self.virtual[after], fraction)
        R_source_output = (Rotation.from_rotvec(self.orientation[source]).inv() * virtual).as_matrix()
        size = self.geometry.width, self.geometry.height
        rays = equirect_rays(self.geometry.to_px(output_nodes(self.geometry)), size)
        source_px = equirect_points(rays @ R_source_output.T, size)
        return SphereField(source_px.reshape(*NODES, 2).astype(np.float32), R_source_output)
