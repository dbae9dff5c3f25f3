"""Compare the path solvers on the same motion of real clips, scored by `metrics` on the rendered output."""

from contextlib import nullcontext
from pathlib import Path

from stabilize import Config, analyse, metrics, render, solve
from stabilize.config import with_settings
from stabilize.video.probe import probe

from ..peers import cut_clip
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table
from .untrained import untrained_weights

CLIPS = ("hippo", "sculpture", "walkin", "corridor")  # none was used to design the networks
FRAMES = 120
SOLVERS = {
    "`least-squares` (default)": (),
    "`rotation`": ("path.solver=rotation",),
    "`online`, look-ahead 13": ("path.solver=online", "path.look_ahead=13"),
    "`online`, look-ahead 0": ("path.solver=online", "path.look_ahead=0"),
    "`dvs`": ("path.solver=dvs",),
    **{f"`{name}`{state}": (f"path.solver={name}",) for name in ("yu2020", "xu2018") for state in ("", ", untrained")},
}
METRICS = ("stability", "shake", "distortion", "visible")


def measure(clip: str, folder: Path) -> dict[str, dict[str, float | None]]:
    """Score each solver on the start of a clip."""
    source, output = cut_clip(clip_file(clip), folder, FRAMES), folder / "output.mp4"
    motion, results = analyse(source), dict[str, dict[str, float | None]]()
    for title, settings in SOLVERS.items():
        config = with_settings(Config(), [*settings, "encode.overwrite=true", "encode.preset=ultrafast"])
        with untrained_weights(config.path.solver) if title.endswith("untrained") else nullcontext():
            path = solve(motion, config, video=probe(source))
        render(source, path, output, config)
        scores = metrics.judge(output, source)
        results.setdefault("input", {name: scores[name].input for name in METRICS})
        results[title] = {name: scores[name].value for name in METRICS}
    return results


def medians(results: Results) -> str:
    """Write the medians over the clips."""
    columns = {"stability": 2, "residual shake (% of the long side)": 2, "distortion": 3, "cropping ratio": 2}
    return table({"solver": TEXT, **columns}, method_rows(results, METRICS))


STUDY = Study(CLIPS, measure, {"solvers": medians})
