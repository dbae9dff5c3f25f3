"""Measure what remains of the camera's motion in a scene that has a misleading layer in front of it.

Each case films a frame of a real clip with a generated camera for 4 s, once with a screen, a large object, a crowd,
plants, caustics, a net, dirty glass, a dashboard or a cockpit, and once without. True points of the visible scene are
carried through both paths. *Acceleration* is their mean second difference, and *shake* their RMS distance from their
Gaussian means over 0.5 s. Both are source pixels at a long side of 640. A case is

- *steady* if its acceleration is at most twice that of the result without the layer, plus 0.1 px; and
- *harmed* if its shake exceeds the input's by 0.3 px, or if it is not steady and its acceleration exceeds the input's
  by 0.1 px. The encoder alone moves the image by about that much against the true points.

Its summary has a *false gain* if it says that the shake or the vibration is lower, and that of the true points is not.
Their *vibration* is measured like the shake, over 0.1 s.

The layers are drawn like those that the classifier was trained on, but the published cases use other scenes and seeds.
Choose parameters with `--clips tuning`.
"""

import os
import re
import sys
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict, dataclass
from functools import partial
from itertools import islice
from multiprocessing import get_context
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from scipy.ndimage import map_coordinates

from stabilize.core import StablePath
from stabilize.handover.maps import input_size, invert_map, output_size, warp_map
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.pipeline.route import solve_motion
from stabilize.reporting.headline import headline
from stabilize.runtime.parallel import prepare_process

from ..arguments import make_parser
from ..judge import Float, Gray, frames, smooth
from ..study import TEXT, Results, Study, finite_median, table
from .corpus.clips import cut_of
from .disturbances import RATE, Footage
from .robustness import CLEAN_MARGIN_PX, add_set_option, analyse_encoded, encode, parameters_of
from .world.paths import affine_maps, camera_path
from .world.things import THINGS

FAMILIES = {
    "screen": ("smooth_display", "shaky_display"),
    "large object": ("large_object",),
    "crowd": ("crowd",),
    "plants": ("plants",),
    "caustics": ("caustics",),
    "net": ("net",),
    "dirty glass": ("dirty glass",),
    "dashboard": ("dashboard", "windscreen"),
    "cockpit": ("cockpit",),
}
"""The `THINGS` that each family draws in turn."""
SCENES = {
    "tuning": ("plaza", "sculpture", "corridor", "kitchen", "brickpath", "citywalk", "lawn", "hippo", "housetour"),
    "published": ("bedroom", "bengal", "courtyard", "hillpan", "locomotive", "noticeboards", "rover", "walkin", "cat"),
}
CAMERAS = ("braced", "hand", "braced", "hand", "tripod")
FRAMES = 120
POINT_SPACING_PX = 24
TRAVEL_MAX_PX = 200  # of the camera, so that most points stay in the frame
CLEAN_RATIO, SHAKE_MARGIN_PX = 2.0, 0.3
PUBLISHED_CASES, PUBLISHED_SEED = 20, 27110


@dataclass(frozen=True, slots=True)
class Case:
    """One scene with one layer."""

    family: str
    scenes: str
    """A key of SCENES."""
    seed: int
    index: int

    @property
    def camera(self) -> str:
        """The kind of camera, as `camera_path` takes it."""
        return CAMERAS[self.index % len(CAMERAS)]


@dataclass(frozen=True, slots=True)
class Filmed:
    """The videos of a case, and the ground truth."""

    video: bytes
    clean_video: bytes
    points: Float
    """(n, k, 2) positions in each frame of the points of the scene that the layer does not hide."""


@dataclass(frozen=True, slots=True)
class Unsteadiness:
    """The motion of the true points, in px."""

    acceleration: float
    shake: float
    vibration: float


@dataclass(frozen=True, slots=True)
class Result:
    """The motion of a case's scene in the input, in the output, and in the output without the layer."""

    before: Unsteadiness
    after: Unsteadiness
    clean: Unsteadiness
    summary: str = ""
    """The start of the summary that the user reads."""

    @property
    def is_steady(self) -> bool:
        """Whether the layer has cost little."""
        return self.after.acceleration <= CLEAN_RATIO * self.clean.acceleration + CLEAN_MARGIN_PX

    @property
    def is_harmed(self) -> bool:
        """Whether the scene is shakier than in the input."""
        accelerates_more = self.after.acceleration > self.before.acceleration + CLEAN_MARGIN_PX
        sways_more = self.after.shake > self.before.shake + SHAKE_MARGIN_PX
        return (accelerates_more and not self.is_steady) or sways_more

    @property
    def claims_false_gain(self) -> bool:
        """Whether the summary states a reduction that the scene does not have."""
        claimed = re.findall(r"(?<!subject's )(vibration|shake) (?:at least )?[\d.]+x lower", self.summary)
        return any(getattr(self.after, name) >= getattr(self.before, name) for name in claimed)

    def __str__(self) -> str:
        outcome = "HARM" if self.is_harmed else "ok  " if self.is_steady else "FAIL"
        false_claim = f"; FALSE: {self.summary}" if self.claims_false_gain else ""
        return (
            f"{outcome} acceleration {self.before.acceleration:5.2f} to {self.after.acceleration:5.2f} "
            f"(clean {self.clean.acceleration:4.2f}), shake {self.before.shake:5.2f} to {self.after.shake:5.2f} "
            f"(clean {self.clean.shake:4.2f}){false_claim}"
        )


def film_case(case: Case) -> Filmed:
    """Draw and encode the two videos of a case."""
    rng = np.random.default_rng([case.seed, list(FAMILIES).index(case.family), case.index])
    still, other = (_still(str(clip)) for clip in rng.choice(SCENES[case.scenes], 2, replace=False))
    size = still.shape[::-1]
    camera = camera_path(FRAMES, rng, case.camera)
    while np.ptp(camera, axis=0).max() > TRAVEL_MAX_PX:
        camera = camera_path(FRAMES, rng, case.camera)
    maps = affine_maps(camera, still.shape)
    clean = [np.asarray(cv2.warpAffine(still, one, size, borderMode=cv2.BORDER_REFLECT), np.uint8) for one in maps]

    things = FAMILIES[case.family]
    draw = THINGS[things[case.index % len(things)]][0]
    images, is_hidden = clean, np.zeros(still.shape, bool)
    for sheet in draw(np.asarray(cv2.resize(other, size), np.uint8), camera, rng):
        images = sheet.over(images)
        is_hidden |= cv2.blur(sheet.opacity, (POINT_SPACING_PX,) * 2) > 0.9

    grid = np.s_[POINT_SPACING_PX // 2 :: POINT_SPACING_PX]
    y, x = np.indices(still.shape)[:, grid, grid][:, ~is_hidden[grid, grid]]
    points = (maps @ np.array([x, y, np.ones_like(x)])).transpose(0, 2, 1)
    video, clean_video = (encode(Footage.of(one, [], np.zeros(0)), RATE) for one in (images, clean))
    return Filmed(video, clean_video, points)


def measure_case(case: Case, parameters: MotionParameters = PARAMETERS) -> Result:
    """Stabilise the two videos of a case."""
    filmed = film_case(case)
    solutions = [solve_motion(analyse_encoded(video, parameters)) for video in (filmed.video, filmed.clean_video)]
    after, clean = (output_unsteadiness(filmed.points, solution.path) for solution in solutions)
    return Result(unsteadiness(filmed.points), after, clean, headline(solutions[0].evidence))


def unsteadiness(points: Float) -> Unsteadiness:
    """Measure the motion of points (n, k, 2)."""
    acceleration = np.linalg.norm(np.diff(points, 2, axis=0), axis=2).mean()
    columns = points.reshape(len(points), -1)
    deviations = (columns - smooth(columns, sigma_s * RATE) for sigma_s in (0.5, 0.1))
    return Unsteadiness(float(acceleration), *(float(np.sqrt(2 * np.mean(one**2))) for one in deviations))


def output_unsteadiness(points: Float, path: StablePath) -> Unsteadiness:
    """Measure the motion in the output, divided by its zoom, of the input's points (n, k, 2) that are seen the most."""
    source_px, output_px = np.array(input_size(path)), np.array(output_size(path))
    places, zooms = np.empty_like(points), []
    for frame, of_frame in enumerate(points):
        forward = warp_map(path, frame)
        corners = (forward[[0, 0, -1, -1], [0, -1, -1, 0]] * source_px).astype(np.float32)
        zooms.append(np.sqrt(output_px.prod() / cv2.contourArea(corners)))
        nodes = invert_map(forward)
        at = ((of_frame + 0.5) / source_px)[:, ::-1] * (np.array(nodes.shape[:2]) - 1)
        for axis in (0, 1):
            places[frame, :, axis] = map_coordinates(nodes[..., axis], at.T, order=1, mode="constant", cval=np.nan)
    # The points that stay in the input throughout, and are in the output for half of the time.
    is_inside = ((places >= 0) & (places <= 1)).all(axis=2)
    is_seen = np.isfinite(places).all(axis=(0, 2)) & (is_inside.mean(axis=0) > 0.5)
    return unsteadiness(places[:, is_seen] * output_px / np.mean(zooms))


def _still(clip: str) -> Gray:
    return next(islice(frames(cut_of(clip)), 30, None))


def measure_family(family: str, _: Path) -> list[Result]:
    """Run the published cases of one family."""
    return [measure_case(Case(family, "published", PUBLISHED_SEED, index)) for index in range(PUBLISHED_CASES)]


def outcome_table(results: Results) -> str:
    """Tabulate the `Result`s of each family, as dictionaries."""
    rows: list[list[str | float]] = []
    for family, stored in results.items():
        cases = [_stored_result(one) for one in stored]
        counts = np.sum([(1, one.is_steady, one.is_harmed, one.claims_false_gain) for one in cases], axis=0).tolist()
        added_px = max(0.0, *(one.after.shake - one.before.shake for one in cases))
        ratio = finite_median(one.after.acceleration / max(one.clean.acceleration, 0.01) for one in cases)
        rows.append([family, *counts, added_px, ratio])
    counted = dict.fromkeys(("cases", "steady", "harmed", "false gain"), 0)
    return table({"layer": TEXT, **counted, "most shake added (px)": 1, "median acceleration over clean": 1}, rows)


def _stored_result(fields: dict[str, Any]) -> Result:
    before, after, clean = (Unsteadiness(**fields[name]) for name in ("before", "after", "clean"))
    return Result(before, after, clean, fields["summary"])


STUDY = Study(list(FAMILIES), measure_family, {"misleading-layers": outcome_table})


def main(arguments: Sequence[str]) -> None:
    """Print each case, and the table."""
    parser = make_parser("quality.misleading_layers", __doc__)
    parser.add_argument("--clips", choices=SCENES, default="tuning")
    parser.add_argument("--cases", type=int, default=10, help="number of cases of each family (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--only", nargs="+", choices=FAMILIES, default=list(FAMILIES), metavar="FAMILY")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="processes (default: %(default)s)")
    add_set_option(parser)
    args = parser.parse_args(arguments)
    measure = partial(measure_case, parameters=parameters_of(parser, args.set))
    cases = [Case(family, args.clips, args.seed, index) for family in args.only for index in range(args.cases)]
    results: dict[str, list[object]] = {family: [] for family in args.only}
    with ProcessPoolExecutor(args.jobs, get_context("spawn"), prepare_process) as pool:
        for case, result in zip(cases, pool.map(measure, cases), strict=True):
            print(f"{case.family:12} {case.index:2} {case.camera:6} {result}", flush=True)
            results[case.family].append(asdict(result))
    print(outcome_table(results))


if __name__ == "__main__":
    main(sys.argv[1:])
