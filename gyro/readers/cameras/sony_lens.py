"""The lens that a Sony camera states for a frame: ray angles over the radius, and its own correction of them."""

import numpy as np

from stabilize.gyro.lens.model import Lens
from stabilize.gyro.log import Float
from stabilize.gyro.readers.cameras.lenses import fitted_lens
from stabilize.gyro.readers.cameras.sony_tags import TagBatch, Tags

FOCAL_RATIO_MAX = 1.5  # between the two stated focal lengths; focusing changes them much less
_NOMINAL_FOCAL, _SENSOR_SIZE = 0x8005, 0xE405
_PIXEL_PITCH_UNIT, _PIXEL_PITCH, _AREA_UNIT, _AREA_ORIGIN, _AREA_SIZE = range(0xE406, 0xE40B)
_LENS_POSITION, _DISTORTION, _MESH = 0xE410, 0xE421, 0xE42F
_NODES = 9  # along each side of the mesh
_PINHOLE_RADII = 10


def capture_area(tags: Tags | TagBatch) -> Float:
    """Return the centre (x, y) and the size (width, height) of the recorded part of the sensor, in nm.

    The shape is (2, 2) for one frame and (2, n, 2) for a batch. Values that are not stated are NaN.
    """
    origin, size = (tags.vector(tag, "I", 2) for tag in (_AREA_ORIGIN, _AREA_SIZE))
    units_per_pixel = np.expand_dims(tags.number(_AREA_UNIT, default=1), -1)
    return np.asarray(np.array([origin + size / 2, size]) * _pitch_nm(tags) / units_per_pixel)


def recorded_height_fraction(tags: Tags) -> float:
    """Return the fraction of the sensor's rows that are recorded; 1 if that is not stated or is implausible."""
    recorded_rows = tags.vector(_AREA_SIZE, "I", 2)[1] / tags.number(_AREA_UNIT, default=1)
    sensor_rows = int.from_bytes(tags.values.get(_SENSOR_SIZE, b"")[2:4])
    return float(recorded_rows / sensor_rows) if 0 < recorded_rows <= sensor_rows else 1.0


def _pitch_nm(tags: Tags | TagBatch) -> Float:
    units_per_metre = np.expand_dims(tags.number(_PIXEL_PITCH_UNIT, default=1e9), -1)
    return np.asarray(tags.vector(_PIXEL_PITCH, "H", 2) * 1e9 / units_per_metre)


def focal_nm(tags: Tags | TagBatch) -> Float:
    """Return the focal length of a frame, or of each frame of a batch; 0 for a lens without electronics."""
    from_table = tags.number(_DISTORTION, "I")
    from_position = np.nan_to_num(tags.vector(_LENS_POSITION, "i", 3)[..., 2])
    return np.where(from_table > 0, from_table, from_position)


def focal_conflict(tags: Tags) -> str | None:
    """Say how the focal length of the lens data contradicts the lens's nominal one; None if it does not."""
    # RDD 18 stores metres as a signed 4-bit decimal exponent and a 12-bit mantissa.
    code = int.from_bytes(tags.values.get(_NOMINAL_FOCAL, b"")[:2], signed=True)
    exponent, mantissa = code >> 12, code & 0xFFF
    nominal_mm, table_mm = 1000 * mantissa * 10.0**exponent, float(focal_nm(tags)) / 1e6
    if min(nominal_mm, table_mm) <= 0 or 1 / FOCAL_RATIO_MAX <= table_mm / nominal_mm <= FOCAL_RATIO_MAX:
        return None
    return f"it is for a focal length of {table_mm:.3g} mm, but the lens reports {nominal_mm:.3g} mm"


def stated_lens(tags: Tags, size: tuple[int, int]) -> Lens | None:
    """Return the lens for frames of this size, or None. Raises LogError where its tags are damaged."""
    area_nm, focal = capture_area(tags)[1], float(focal_nm(tags))
    if not (np.all(area_nm > 0) and focal > 0):
        return None
    angles = tags.table(_DISTORTION, "u2", start=13)[:, 0]
    if len(angles):  # at equal steps up to the largest radius
        _, largest_nm, per_degree = tags.numbers(_DISTORTION, "IIxf")
        radius_nm, angle_rad = (
            np.linspace(0, largest_nm, len(angles) + 1),
            np.radians([0, *angles]) / max(1, per_degree),
        )
    else:
        radius_nm = np.linspace(0, np.hypot(*area_nm) / 2, _PINHOLE_RADII)
        angle_rad = np.arctan(radius_nm / focal)
    if len(angles) and (mesh := _mesh_radii_nm(tags)) is not None:
        inside = mesh[1] <= radius_nm[-1]
        radius_nm, angle_rad = mesh[0][inside], np.interp(mesh[1][inside], radius_nm, angle_rad)
    return fitted_lens(size, angle_rad, radius_nm * size[0] / area_nm[0], f"stated by Sony, {focal / 1e6:.3g} mm")


def _mesh_radii_nm(tags: Tags) -> tuple[Float, Float] | None:
    """Return the radii of the mesh's nodes in the recorded image and on the sensor; None without a correction."""
    if _MESH not in tags or len(tags.values[_MESH]) < 18 + 4 * _NODES**2:
        return None
    width, height, *offsets, x_bits, y_bits = tags.numbers(_MESH, f"10x2H{2 * _NODES**2}h2B")
    if not any(offsets):
        return None
    # The nodes are stored from the bottom right to the top left.
    nodes = np.stack(np.meshgrid(*(np.linspace(side / 2, -side / 2, _NODES) for side in (width, height))), axis=-1)
    moved = np.reshape(offsets, (2, -1)).T / 2.0 ** np.array([x_bits, y_bits])
    image, sensor = (np.linalg.norm((nodes.reshape(-1, 2) + by) * _pitch_nm(tags), axis=1) for by in (0, moved))
    return image, sensor
