"""Where the objects of a clip are at any time, and how they are turned."""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from .motion import Harmonics, harmonics
from .spec import CameraMotion, ClipSpec, MovingCard

type Float = NDArray[np.float64]


@dataclass(frozen=True, slots=True)
class Mover:
    """An object's own motion, and the body that it is part of."""

    card: MovingCard
    motion: Harmonics | None
    body: Mover | None

    def pose(self, t_s: Float) -> tuple[Float, Float]:
        """Rotation from the object's axes to the world's (n, 3, 3) and position of its centre (n, 3) at (n,) times."""
        card = self.card
        swing = np.sin(2 * np.pi * card.swing_hz * t_s)[:, None] * np.array(card.swing_m)
        moved = t_s[:, None] * np.array(card.velocity_m_s) + swing
        R = np.broadcast_to(np.eye(3), (len(t_s), 3, 3))
        if self.motion is not None:
            own = self.motion.at(t_s)
            R = Rotation.from_euler("YXZ", own[:, [1, 0, 2]]).as_matrix()
            moved = moved + own[:, 3:]
        centre = np.array(card.centre_m)
        if self.body is None:
            return R, np.asarray(centre + moved)
        R_body, at_body = self.body.pose(t_s)
        joint = centre - np.array(self.body.card.centre_m) + moved
        return np.asarray(R_body @ R), np.asarray(at_body + (R_body @ joint[..., None])[..., 0])


def movers(spec: ClipSpec) -> tuple[Mover, ...]:
    """Return the objects of a clip, in the order of the specification; a body comes before its parts."""
    found: list[Mover] = []
    for index, card in enumerate(spec.objects):
        own = None
        if card.motion != CameraMotion():
            own = harmonics(replace(spec, motion=card.motion, seed=spec.seed + 100 + index))
        found.append(Mover(card, own, None if card.part_of is None else found[card.part_of]))
    return tuple(found)
