"""Make outlooks of known camera paths, to test the online solver without fusion."""

from collections.abc import Callable, Iterator

import numpy as np

from stabilize.core import CameraPath
from stabilize.core.outlook import Outlook, SubjectSighting
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.smoothing import frame_count
from stabilize.path.online.budget import split_look_ahead
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters


def outlook_at(camera: CameraPath, position: int) -> Outlook:
    """Return the outlook of one frame of a camera path that has one shot."""
    typical_s, subject, sighting = camera.timeline.interval_s, camera.subject, None
    if subject is not None:
        step, weight = np.vstack([IDENTITY, subject.step]), np.append(0, subject.weight)
        sighting = SubjectSighting(step, subject.centre, weight, lambda: camera, is_review_due=True)
    is_duplicate = position > 0 and camera.duplicate is not None and bool(camera.duplicate[position - 1])
    step = np.vstack([IDENTITY, camera.step])
    interval_s = typical_s * np.append(1, capture_intervals(camera))
    return Outlook(position, step, interval_s, typical_s, camera.wobble[position], camera.level, is_duplicate, sighting)


def window_outlooks(
    camera: CameraPath,
    camera_of: Callable[[slice], CameraPath],
    look_ahead: int,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> Iterator[Outlook]:
    """Yield the outlook of each frame, from the camera path that `camera_of` gives for a window around it."""
    ahead, past = sum(split_look_ahead(look_ahead)), frame_count(parameters.online.past_s, camera.timeline.interval_s)
    for shot in camera.shots:
        for due in range(shot.start, shot.stop):
            first = max(due - past, shot.start)
            yield outlook_at(camera_of(slice(first, min(due + ahead + 1, shot.stop))), due - first)
