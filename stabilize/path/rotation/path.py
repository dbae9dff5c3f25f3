"""The result of the rotation-based solvers: the orientation and zoom of a virtual camera in each frame."""

from dataclasses import dataclass, replace

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float, FrameGeometry, Timeline, WarpField
from stabilize.core.capture_time import DEFAULT_CAPTURE_TIME, CaptureTimeParameters
from stabilize.core.checks import check_array, check_shots
from stabilize.geometry.crop import edge_crop, edge_middles
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import ROTVEC_RAD_MAX, CameraRotation, pair_rotations, rotate_rays
from stabilize.geometry.similarity import Complex
from stabilize.geometry.warp import finite_points, output_nodes, warp_field
from stabilize.path.neighbours import frames_around
from stabilize.path.similarity import poses_along
from stabilize.path.whole_frame import warn_of_active_area
from stabilize.runtime import spool
from stabilize.settings import Border

ZOOM_MAX = 100.0
AHEAD_MIN = 0.1  # z of the optical axis one frame later: nearer to a right angle its shift would be infinite


@dataclass(frozen=True, slots=True)
class RotationPath:
    """A virtual camera that views the frames of the real one. It implements `SolvedPath`."""

    timeline: Timeline
    """Of n frames."""
    geometry: FrameGeometry
    """Of each frame, and of the output."""
    shots: tuple[slice, ...]
    """Frame ranges between cuts."""
    camera: CameraRotation
    """The rotation of the real camera, line by line, and its lens."""
    virtual: Float
    """(n, 3) rotation vectors of R_world_virtual."""
    zoom: Float
    """(n,) magnification of the virtual camera."""
    correction: LensCorrection
    """The virtual camera's lens at zoom 1: the real lens, or one with less distortion."""
    notes: tuple[str, ...] = ()
    """Messages for the user."""
    capture_time: CaptureTimeParameters = DEFAULT_CAPTURE_TIME
    """That of the `CameraPath` that was solved."""

    def __post_init__(self) -> None:
        frames = len(self.timeline)
        check_array(self.camera.orientation, "orientation", np.float64, (frames, 3))
        check_array(self.virtual, "virtual", np.float64, (frames, 3))
        check_array(self.zoom, "zoom", np.float64, (frames,))
        if not (np.abs(self.virtual) <= ROTVEC_RAD_MAX).all():
            raise ValueError(f"virtual must hold rotation vectors, up to {ROTVEC_RAD_MAX:g} rad")
        if not ((self.zoom >= 1 / ZOOM_MAX) & (self.zoom <= ZOOM_MAX)).all():
            raise ValueError(f"zoom must be 1/{ZOOM_MAX:g} to {ZOOM_MAX:g}")
        check_shots(self.shots, frames)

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
        """(n,) retained fraction of the frame's width."""
        return self.correction.width_share(self.geometry) / self.zoom

    @property
    def crop(self) -> Float:
        """(n,) fraction of the width that the zoom crops, in addition to the lens correction."""
        return 1 - 1 / self.zoom

    @property
    def filled(self) -> Float:
        """(n,) zeros: the output always lies inside the frame."""
        return np.zeros(len(self.timeline))

    @property
    def edge_crop(self) -> Float:
        """(n, 4) fractions of the width or height that the left, right, top and bottom edge lose."""
        back = (Rotation.from_rotvec(self.camera.orientation).inv() * Rotation.from_rotvec(self.virtual)).as_rotvec()
        middles = []
        for part in spool.chunks(len(self.timeline), self.camera.line_turn):
            rays = self.correction.rays(edge_middles(self.geometry) / self.zoom[part, None, None])
            middles.append(self.camera.project(part, rotate_rays(back[part, None], rays)))
        return edge_crop(finite_points(np.concatenate(middles)), self.geometry)

    def resized(self, geometry: FrameGeometry) -> RotationPath:
        """Return the same path for another frame size."""
        return replace(self, geometry=geometry)

    def without_zoom(self) -> RotationPath:
        """Return the path with the same orientation in every frame, at a zoom of 1."""
        return replace(self, zoom=np.ones_like(self.zoom))

    def faded(self, weight: Float) -> RotationPath:
        """Return the path with each frame's correction weighted (n,). At 0, only the lens correction remains."""
        camera, real = self.camera, Rotation.from_rotvec(self.camera.orientation)
        correction = (real.inv() * Rotation.from_rotvec(self.virtual)).as_rotvec()
        virtual = (real * Rotation.from_rotvec(weight[:, None] * correction)).as_rotvec()
        per_line = weight[:, None, None]
        wobble = None if camera.wobble is None else camera.wobble * per_line[..., None].astype(np.float16)
        camera = replace(
            camera, line_turn=per_line * camera.line_turn, line_shift=per_line * camera.line_shift, wobble=wobble
        )
        return replace(self, camera=camera, virtual=virtual, zoom=1 / (1 - weight * self.crop))

    def poses(self) -> tuple[Complex, Complex]:
        """Return the accumulated roll and shift (n, 2) of the input and of the output, in units."""
        before, after = (centre_steps(one, self.camera.lens.focal) for one in (self.camera.orientation, self.virtual))
        after[:, 2:] /= self.width_share[1:, None]  # the crop enlarges it
        return poses_along(before), poses_along(after)

    def field(self, source: int, time_s: float) -> WarpField:
        """Return the warp from the output at `time_s` into frame `source`, row by row as that was exposed.

        Raises ValueError if the frame belongs to another shot.
        """
        warn_of_active_area(self.geometry)
        before, after, fraction = frames_around(self, source, time_s)
        virtual = interpolate_rotation(self.virtual[before], self.virtual[after], fraction)
        zoom = (1 - fraction) * self.zoom[before] + fraction * self.zoom[after]
        R_source_virtual = Rotation.from_rotvec(self.camera.orientation[source]).inv() * virtual
        rays = self.correction.rays(output_nodes(self.geometry)[None] / zoom)
        source_units = self.camera.project(slice(source, source + 1), rotate_rays(R_source_virtual.as_rotvec(), rays))
        return warp_field(finite_points(source_units[0]), self.geometry)


def centre_steps(orientation: Float, focal: float) -> Float:
    """Return the similarities (n-1, 4) by which distant points move at the centre of the frame."""
    relative = pair_rotations(orientation)
    ahead = relative.apply([0.0, 0.0, 1.0])
    shift = focal * ahead[:, :2] / np.maximum(ahead[:, 2:], AHEAD_MIN)
    roll = relative.as_rotvec()[:, 2]
    return np.column_stack([np.cos(roll), np.sin(roll), shift])


def interpolate_rotation(start: Float, end: Float, fraction: float) -> Rotation:
    """Return the orientation at a fraction of the shortest way between two rotation vectors."""
    first = Rotation.from_rotvec(start)
    return first * Rotation.from_rotvec(fraction * (first.inv() * Rotation.from_rotvec(end)).as_rotvec())
