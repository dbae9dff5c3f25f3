"""Measure how often a disturbance of a real clip defeats the default run.

Each case applies one or two disturbances with seeded random parameters to 2.5 s of a clip, or to its first frame as
seen from a tripod. The path is solved for the disturbed video. The tracks of the clean frames are mapped through that
path, so the disturbance cannot mislead the metric. A case passes if

- its track acceleration is at most 1.5 times that of the clean clip's result plus 0.1 px, leaving out the frames in
  which the scene is hidden; with row vibration, at most 0.4 of the disturbed input's; and
- its worst jerk, in source pixels, is at most the input's plus 1 px.

A failed case is solved again with the true motion, and then with the true motion plus the motion that the encoder gave
the frames. If it fails with either, the estimator is not the cause. Such cases are also counted separately.

`--fps` repeats the cases at other frame rates. Above 30 fps, frames are interpolated before they are disturbed, and
only the recorded ones are scored, so the motion and the limits stay the same. At 24 fps, the clip plays more slowly.

Choose parameters with `--clips tuning`, and report `--clips published` with a seed that was not used for that.
"""

import json
import os
import sys
from argparse import ArgumentParser
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict, dataclass, fields, is_dataclass, replace
from functools import partial, reduce
from io import BytesIO
from itertools import groupby, islice
from multiprocessing import get_context
from operator import attrgetter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Literal

import av
import cv2
import numpy as np

from stabilize import Parameters
from stabilize.core import Motion
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.notes.note import as_notes
from stabilize.pipeline import analyse
from stabilize.pipeline.route import solve_motion
from stabilize.runtime.parallel import prepare_process

from ..arguments import make_parser
from ..judge import Float, Gray, frames, smooth
from ..peers import WORK
from ..scenes import clip_file
from ..study import TEXT, Results, Study, table
from ..tracks import three_frame_tracks
from .disturbances import DISTURBANCES, RATE, Footage, interpolate_frames
from .jerk import ALLOWED_PX, jerks, output_jerks
from .true_motion import true_motion, with_encoder_motion

CLIPS = {
    "tuning": ["plaza", "corridor", "sculpture", "hippo", "brickpath", "citywalk", "dog", "plain_wall"]
    + [f"hard/{name}.mp4" for name in ("deer", "palawan", "roadside")]
    + [f"everyday/{name}.mp4" for name in ("kitchen", "housetour", "drawers")],
    "published": [f"real_gyro/{name}.mp4" for name in ("phone/walk301", "phone/walk801t", "glasses/neon")]
    + [f"gyro/{name}.mp4" for name in ("karma", "euroc", "pantilt", "hero7_eis")],
}
FRAMES = 75
FRAME_RATES = (24, 30, 60, 120, 240)
TRIPODS, BUMPED_TRIPODS = 0.12, 0.6  # fraction of all cases, and of those with a bump
CLEAN_RATIO, CLEAN_MARGIN_PX, VIBRATION_RATIO = 1.5, 0.1, 0.4
PASS_RATE_MIN = 0.9
PUBLISHED_CASES, PUBLISHED_SEED = 200, 27110
type Cause = Literal["path", "encoder", "estimate"]
"""A case fails even with the true motion, or with that motion as it was encoded, or only with the estimated motion."""


@dataclass(frozen=True, slots=True, order=True)
class Case:
    """A clip and its disturbances."""

    clip: str
    tripod: bool
    disturbances: tuple[str, ...]
    other: str
    """The clip that supplies an occluder or a second shot."""
    seed: int
    fps: int = RATE

    def __str__(self) -> str:
        clip = Path(self.clip).stem + " (tripod)" * self.tripod + f" at {self.fps} fps" * (self.fps != RATE)
        return f"{clip}: {' + '.join(self.disturbances)} #{self.seed}"


@dataclass(frozen=True, slots=True)
class Result:
    """Track acceleration and worst jerk of a case, each for the input and the output; px at a long side of 640."""

    case: Case
    input_acceleration: float
    acceleration: float
    acceleration_max: float
    input_jerk: float
    jerk: float
    warnings: tuple[str, ...]
    """Their kinds."""
    cause: Cause | None = None
    """Why the case fails; None if it passes."""

    @property
    def passed(self) -> bool:
        """Whether both conditions hold."""
        return self.acceleration <= self.acceleration_max and self.jerk <= self.input_jerk + ALLOWED_PX

    @property
    def silently_worse(self) -> bool:
        """Whether the output is worse than the input, and the run gave no warning."""
        shakier = self.acceleration > max(self.input_acceleration + CLEAN_MARGIN_PX, self.acceleration_max)
        return (shakier or self.jerk > self.input_jerk + ALLOWED_PX) and not self.warnings

    def as_dict(self) -> dict[str, Any]:
        """Return the fields and both outcomes."""
        return asdict(self) | {"passed": self.passed, "silently_worse": self.silently_worse}

    def __str__(self) -> str:
        return (
            f"{'ok  ' if self.passed else 'FAIL'} {self.case!s:60} acceleration {self.input_acceleration:5.2f} to "
            f"{self.acceleration:5.2f} (limit {self.acceleration_max:4.2f}), jerk {self.input_jerk:4.1f} to "
            f"{self.jerk:4.1f} {f'(cause: {self.cause}) ' if self.cause else ''}{' '.join(self.warnings)}"
        ).rstrip()


def draw_cases(clips: Sequence[str], count: int, seed: int) -> list[Case]:
    """Return cases in which each disturbance leads equally often; every second round adds another at random."""
    rng, names, cases = np.random.default_rng(seed), list(DISTURBANCES), []
    for index in range(count):
        chosen = {names[index % len(names)]}
        while index // len(names) % 2 and len(chosen) < 2:
            chosen.add(names[rng.integers(len(names))])
        clip, other = (clips[i] for i in rng.choice(len(clips), 2, replace=False).tolist())
        tripod = bool(rng.random() < (BUMPED_TRIPODS if "bump" in chosen else TRIPODS))
        cases.append(Case(clip, tripod, tuple(sorted(chosen, key=names.index)), other, int(rng.integers(10**6))))
    return cases


def measure(cases: Sequence[Case], parameters: MotionParameters = PARAMETERS) -> list[Result]:
    """Run some cases of the same clip, camera and frame rate."""
    images = _images(cases[0].clip)
    images = [images[0]] * FRAMES if cases[0].tripod else images
    tracks = list(three_frame_tracks(images))
    factor = max(cases[0].fps // RATE, 1)
    clean = Footage.of(interpolate_frames(images, factor), [], _camera_px(tracks, factor), factor)
    clean_motion = analyse_encoded(encode(clean, cases[0].fps), parameters)
    clean_jerks, clean_zoom = output_jerks(tracks, solve_motion(clean_motion).path, clean.frame[::factor])
    results = []
    for case in cases:
        other = [np.asarray(cv2.resize(image, images[0].shape[::-1]), np.uint8) for image in _images(case.other)]
        shows_other_moving = "transition" in case.disturbances
        clip = replace(clean, other=interpolate_frames(other, factor) if shows_other_moving else other)
        for name in case.disturbances:
            clip = DISTURBANCES[name](clip, np.random.default_rng([case.seed, list(DISTURBANCES).index(name)]))
        judge = partial(_judge, case, clip, tracks, clean_jerks * clean_zoom)
        video = encode(clip, case.fps)
        motion = analyse_encoded(video, parameters)
        result = judge(motion)
        if not result.passed:
            ideal_motion = partial(true_motion, clean_motion, timeline=motion.timeline)
            if not judge(ideal_motion(clip)).passed:
                result = replace(result, cause="path")
            elif not judge(ideal_motion(with_encoder_motion(clip, decode(video)))).passed:
                result = replace(result, cause="encoder")
            else:
                result = replace(result, cause="estimate")
        results.append(result)
    return results


def _judge(
    case: Case, clip: Footage, clean_tracks: Sequence[Float], clean_acceleration: Float, motion: Motion
) -> Result:
    solution, tracks = solve_motion(motion), list(warped_tracks(clean_tracks, clip))
    frame, hidden, absent = clip.frame[:: clip.factor], clip.hidden[:: clip.factor], clip.absent[:: clip.factor]
    before, (after, zoom) = jerks(tracks), output_jerks(tracks, solution.path, frame)
    visible, present = (np.convolve(flags, np.ones(3), "same") == 0 for flags in (hidden, absent))
    input_px, output_px, clean_px = np.nanmean(np.array([before, after * zoom, clean_acceleration])[:, visible], axis=1)
    has_vibration = "row_vibration" in case.disturbances
    limit_px = VIBRATION_RATIO * input_px if has_vibration else CLEAN_RATIO * clean_px + CLEAN_MARGIN_PX
    input_jerk, jerk = (float(np.nanmax(one[present])) for one in (before, after))
    # That bars were found says nothing of the result.
    notes = [note for note in as_notes(solution.evidence.notes) if note.kind != "black_bars"]
    warnings = tuple(note.kind for note in notes if note.severity == "warning")
    return Result(case, float(input_px), float(output_px), float(limit_px), input_jerk, jerk, warnings)


def warped_tracks(tracks: Sequence[Float], clip: Footage) -> Iterator[Float]:
    """Yield where the tracks (3, k, 2) of the recorded frames lie in the disturbed ones."""
    for first, three in enumerate(tracks):
        moved = three.copy()
        for warp in clip.warps:
            for offset, points in enumerate(moved):
                points += warp(points, (first + offset) * clip.factor)  # noqa: PLW2901 - in place
        yield moved


def _images(clip: str) -> list[Gray]:
    images = list(islice(frames(clip_file(clip)), FRAMES))
    height, width = images[0].shape
    return [image[: height // 2 * 2, : width // 2 * 2] for image in images]


def _camera_px(tracks: Sequence[Float], factor: int) -> Float:
    """Return the shake (n, 2) of the scene, without its pans, with `factor` samples for each recorded frame."""
    steps = [np.median(three[2] - three[1], axis=0) if three.size else np.zeros(2) for three in tracks]
    path = np.cumsum([np.zeros(2), steps[0], *steps], axis=0)
    shake, recorded = path - smooth(path, 0.5 * RATE), factor * np.arange(len(path))
    return np.column_stack([np.interp(np.arange(recorded[-1] + 1), recorded, axis) for axis in shake.T])


def encode(clip: Footage, fps: int) -> bytes:
    """Return a clip as H.264 in MP4."""
    video = BytesIO()
    with av.open(video, "w", "mp4") as output:
        # Without cpu-independent, x264's AVX-512 code gives other results from run to run.
        options = {"preset": "veryfast", "crf": str(clip.crf), "threads": "1", "x264-params": "cpu-independent=1"}
        stream: Any = output.add_stream("libx264", fps, options)
        context = stream.codec_context
        context.height, context.width = clip.images[0].shape
        chroma = np.full((context.height // 2, context.width), 128, np.uint8)
        for image in clip.images:
            output.mux(stream.encode(av.VideoFrame.from_ndarray(np.vstack([image, chroma]), "yuv420p")))
        output.mux(stream.encode())
    return video.getvalue()


def decode(video: bytes) -> list[Gray]:
    """Return the luma of a video's frames."""
    with av.open(BytesIO(video), "r") as container:
        return [np.array(frame.to_ndarray()[: frame.height], np.uint8) for frame in container.decode(video=0)]


def analyse_encoded(video: bytes, parameters: MotionParameters = PARAMETERS) -> Motion:
    """Return the motion of a video."""
    with TemporaryDirectory() as folder:
        file = Path(folder, "input.mp4")
        file.write_bytes(video)
        return analyse(file, parameters=Parameters(motion=parameters))


def _groups(cases: Sequence[Case]) -> list[list[Case]]:
    footage = attrgetter("clip", "tripod", "fps")
    return [list(group) for _, group in groupby(sorted(cases, key=lambda case: (footage(case), case)), footage)]


def run_cases(cases: Sequence[Case], jobs: int | None, parameters: MotionParameters = PARAMETERS) -> Iterator[Result]:
    """Yield the results, grouped by clip."""
    with ProcessPoolExecutor(jobs, get_context("spawn"), prepare_process) as pool:
        for results in pool.map(partial(measure, parameters=parameters), _groups(cases)):
            yield from results


def measure_recording(name: str, _: Path) -> list[dict[str, Any]]:
    """Run the published cases of one recording."""
    cases = [
        case for case in draw_cases(CLIPS["published"], PUBLISHED_CASES, PUBLISHED_SEED) if Path(case.clip).stem == name
    ]
    return [result.as_dict() for group in _groups(cases) for result in measure(group)]


def _describe_outcomes(results: Results) -> str:
    """Write the number of passed cases and of silent failures, from the `Result.as_dict` of each recording."""
    cases = [case for recording in results.values() for case in recording]
    passed, silent = (sum(one[key] for one in cases) for key in ("passed", "silently_worse"))
    unwarned = sum(not (one["passed"] or one["warnings"]) for one in cases)
    return (
        f"Of {len(cases)} cases with added disturbances, {passed} pass. "
        f"The run gives no warning in {unwarned} of the {len(cases) - passed} failures, and "
        f"{silent} of those add over {CLEAN_MARGIN_PX:g} px of acceleration or {ALLOWED_PX:g} px of jerk."
    )


def pass_rates(results: Results) -> str:
    """Write the number of passed cases, in all and by disturbance, from the `Result.as_dict` of each recording."""
    cases = [case for recording in results.values() for case in recording]
    rows = []
    for name in DISTURBANCES:
        own = [one for one in cases if name in one["case"]["disturbances"]]
        groups = ([one["passed"] for one in own if len(one["case"]["disturbances"]) == size] for size in (1, 2))
        rows.append([name.replace("_", " "), *(f"{sum(group)} of {len(group)}" for group in groups)])
    columns = {"disturbance": TEXT, "passed alone": 0, "passed in pairs": 0}
    return f"{_describe_outcomes(results)}{_describe_causes(cases)}\n\n{table(columns, rows)}"


def _describe_causes(cases: Sequence[dict[str, Any]]) -> str:
    causes = Counter(one.get("cause") for one in cases if not one["passed"])
    if not any(causes):
        return ""
    passed = len(cases) - causes.total()
    return (
        f" Of the failures, {causes['path']} remain with the true motion, and {causes['encoder']} more with the true "
        f"motion as it was encoded. Without those, {passed} of {passed + causes['estimate']} pass."
    )


BLOCKS = {"robustness": pass_rates}
STUDY = Study([Path(clip).stem for clip in CLIPS["published"]], measure_recording, BLOCKS)


def apply_assignment(parameters: Any, assignment: str) -> Any:
    """Return a copy of a parameter dataclass with `NAME=VALUE` or `GROUP.NAME=VALUE` applied.

    The value gets the type of the one that it replaces; the items of a tuple are separated by commas.

    Raises:
        ValueError: There is no such parameter, or the value does not suit it.
    """
    path, _, text = assignment.partition("=")
    name, _, inner_path = path.partition(".")
    names = [field.name for field in fields(parameters)]
    if name not in names:
        raise ValueError(f"{type(parameters).__name__} has no field {name!r}; choose from {', '.join(names)}")
    current = getattr(parameters, name)
    if is_dataclass(current):
        return replace(parameters, **{name: apply_assignment(current, f"{inner_path}={text}")})
    if inner_path:
        raise ValueError(f"{name} is not a group of parameters")
    try:
        value = tuple(map(type(current[0]), text.split(","))) if isinstance(current, tuple) else type(current)(text)
    except ValueError:
        raise ValueError(f"{name} takes a value like {str(current).strip('()')}, not {text!r}") from None
    return replace(parameters, **{name: value})


def add_set_option(parser: ArgumentParser) -> None:
    """Add the option whose values `parameters_of` takes."""
    parser.add_argument(
        "--set",
        nargs="+",
        default=[],
        metavar="NAME=VALUE",
        help="change fields of MotionParameters, such as inlier_px=1 mesh.stiffness=3 classifier.apart_range=0.3,0.7",
    )


def parameters_of(parser: ArgumentParser, assignments: Sequence[str]) -> MotionParameters:
    """Return the default parameters with the assignments of `--set`. A wrong one ends the program."""
    try:
        return reduce(apply_assignment, assignments, PARAMETERS)
    except ValueError as error:
        parser.error(f"--set: {error}")


def main(arguments: Sequence[str]) -> int:
    """Print each case and tables; return 0 if 90 % pass and none is worse than its input without a warning."""
    parser = make_parser("quality.robustness", __doc__)
    parser.add_argument("--clips", choices=CLIPS, default="tuning")
    parser.add_argument("--cases", type=int, default=96, help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument(
        "--fps", nargs="+", type=int, choices=FRAME_RATES, default=[RATE], help="run every case at these frame rates"
    )
    parser.add_argument("--only", nargs="+", choices=DISTURBANCES, metavar="NAME", help="run only the cases with these")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="processes (default: %(default)s)")
    add_set_option(parser)
    args = parser.parse_args(arguments)
    parameters = parameters_of(parser, args.set)
    cases = [replace(one, fps=fps) for one in draw_cases(CLIPS[args.clips], args.cases, args.seed) for fps in args.fps]
    results = []
    chosen = [one for one in cases if {*one.disturbances} & {*(args.only or DISTURBANCES)}]
    for result in run_cases(chosen, args.jobs, parameters):
        print(result, flush=True)
        results.append(result)
    passed, silent = sum(one.passed for one in results), sum(one.silently_worse for one in results)
    for fps in args.fps:
        print(f"\n{fps} fps:", pass_rates({args.clips: [one.as_dict() for one in results if one.case.fps == fps]}))
    WORK.mkdir(exist_ok=True)
    (WORK / "robustness.json").write_text(json.dumps([asdict(one) for one in results], indent=1))
    return int(not results or passed < PASS_RATE_MIN * len(results) or silent > 0)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
