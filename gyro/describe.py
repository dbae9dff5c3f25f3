"""One-line descriptions of a log's motion data, of a lens and of its optical stabilisation."""

from typing import TYPE_CHECKING

import numpy as np

from stabilize.gyro.lens.model import Lens, unproject
from stabilize.gyro.log import GyroLog

if TYPE_CHECKING:
    from stabilize.gyro.estimate.ois.model import OisModel

FIELD_MAX_DEG = 200.0  # no lens sees more: the corners of such a frame lie outside its image circle


def motion_data_text(log: GyroLog) -> str:
    """Say what a log has, such as "angular rates at 2000 Hz, acceleration, readout time of 8.9 ms"."""
    kind = "orientations" if log.from_orientations else "angular rates"
    readout_s = log.column_readout_s or log.readout_s
    state = "on" if log.camera_stabilization else "off"
    facts = [
        f"{kind} at {log.rate_hz:.4g} Hz" if len(log.time_s) > 1 else "one sample" if len(log.time_s) else "none",
        "" if log.accel_m_s2 is None else "gravity" if log.from_orientations else "acceleration",
        "" if log.image is None else "orientations of the stabilised image",
        "" if log.frame_time_s is None else "frame times",
        "" if log.ois is None and log.raw_ois is None else "optical stabilisation",
        f"readout time of {abs(readout_s) * 1000:.4g} ms" if readout_s else "",
        "" if log.camera_stabilization is None else f"{log.camera_stabilization_name} {state}",
    ]
    return ", ".join(filter(None, facts))


def ois_text(model: OisModel) -> str:
    """Give the gain, the centring times and the stroke of a stabilising lens."""
    horizontal_s, vertical_s = model.centring_s
    return (
        f"gain {model.gain:.2f}, centring time {horizontal_s:.2f} s horizontally and {vertical_s:.2f} s vertically, "
        f"stroke {np.degrees(model.stroke_rad):.1f} degrees"
    )


def lens_text(lens: Lens) -> str:
    """Give a lens's name, focal length and diagonal field of view. That is left out where the corners show nothing."""
    corners = unproject(lens, np.array([[-0.5, -0.5], [lens.width - 0.5, lens.height - 0.5]]))
    field_deg = float(np.degrees(np.arccos(corners[:, 2].clip(-1, 1)).sum()))
    facts = [
        lens.name,
        f"focal length {lens.K[0, 0]:.0f} px at {lens.width}x{lens.height}",
        f"{field_deg:.1f} degrees diagonally" if field_deg < FIELD_MAX_DEG else "",
    ]
    return ", ".join(filter(None, facts))
