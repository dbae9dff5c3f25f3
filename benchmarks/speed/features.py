"""Time each feature through the command line and through Python, beside a transcode and the nearest peer.

Every program is a fresh process, so the times include the imports. All encode with x264's `veryfast`.
"""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import count
from pathlib import Path
from statistics import median

import numpy as np

import stabilize
from stabilize.files import write_text

from .. import peers
from ..peers import FFMPEG, HARD_CLIPS, ROOT, Cost, Encoder
from ..study import TEXT, Results, Study, table
from .inputs import exported_log, reduced, scaled
from .runs import alternate, as_columns, median_ratio

RUNS = count()
ROUNDS = 2  # one in each order of the programs
ENCODER = Encoder("veryfast")
LUT = HARD_CLIPS.with_name("luts") / "gmic.cube"
CLIPS: dict[str, Callable[[], Path]] = {
    "640 px": partial(reduced, HARD_CLIPS / "hillpan.mp4", 640, 234),
    "1080p": partial(scaled, HARD_CLIPS.with_name("viewing") / "bengal.mp4", 1080, 120),
}
"""No parameter was chosen on these clips."""
INTERFACES = ("command", "Python", "peer")

# In all arguments, {source} is the clip, {log} its gyro log, {focal} its focal length, and {folder} an empty folder.
# {run} is a number that differs in each run.
OUTPUT, STABILISED = "{folder}/out.mp4", "{folder}/{source.stem}-stabilised.mp4"
SAVED = "{folder}/path.npz"
ENCODING = {"codec": "h264", "crf": ENCODER.crf, "encoder_preset": ENCODER.preset}
DETECT, TRANSFORM = "vidstabdetect=result={folder}/motions.trf", peers.vidstab_filter(Path("{folder}/motions.trf"))
SIDE_BY_SIDE = f"split[input][copy];[copy]{TRANSFORM}[output];[input][output]hstack"
type Arguments = Sequence[str]


@dataclass(frozen=True, slots=True)
class Feature:
    """How each interface does one task."""

    title: str
    command: Arguments = ()
    """The arguments of `stabilize`, if it can."""
    python: str = ""
    """Statements after `import stabilize`, if it can."""
    peer: str = ""
    peer_passes: Sequence[Arguments] = ()
    """The output arguments of each run of FFmpeg."""
    prepare: Callable[[Path, Path], object] = lambda *_: None
    """Writes further inputs for a clip into a folder."""


def encoded(filters: str) -> Arguments:
    """Return FFmpeg's arguments that filter and encode."""
    return "-filter_complex", filters, *ENCODER.ffmpeg, OUTPUT


def discarded(filters: str) -> Arguments:
    """Return FFmpeg's arguments that only filter."""
    return "-filter_complex", filters, "-an", "-f", "null", "-"


def words(options: Mapping[str, object]) -> list[str]:
    """Return the options of the command line that Python takes as these keywords."""
    flags = {f"--{name.replace('_', '-')}": value for name, value in options.items()}
    return [flag if value is True else f"{flag}={value}" for flag, value in flags.items()]


def run(title: str, peer: str = "vid.stab", second_pass: str = TRANSFORM, **options: object) -> Feature:
    """Describe a run with some options, and the two passes of vid.stab that come nearest to it."""
    options |= {**ENCODING, "overwrite": True}
    return Feature(
        title,
        command=("run", "{source}", "-o", OUTPUT, *words(options)),
        python=f"stabilize.stabilize_video('{{source}}', '{OUTPUT}', **dict({list(options.items())}))",
        peer=peer,
        peer_passes=(discarded(DETECT), encoded(second_pass)) if peer else (),
    )


def metrics(title: str, mode: str) -> Feature:
    """Describe the measurement of a default run's output."""
    command = "metrics", STABILISED, "--ref", "{source}", "--mode", mode
    python = f"stabilize.metrics.judge('{STABILISED}', '{{source}}', mode='{mode}')"
    return Feature(title, command, python, prepare=write_stabilised)


def render(title: str, prepare: Callable[[Path, Path], object]) -> Feature:
    """Describe the rendering of a file that `prepare` writes, beside the second pass of vid.stab."""
    options = {**ENCODING, "overwrite": True}
    command = "render", "{source}", "--path", SAVED, "-o", OUTPUT, *words(options)
    python = f"stabilize.render('{{source}}', '{SAVED}', '{OUTPUT}', **dict({list(options.items())}))"

    def prepare_both(source: Path, folder: Path) -> None:
        prepare(source, folder)
        peers.call([*FFMPEG, "-i", str(source), *discarded(DETECT.format(folder=folder))])

    return Feature(title, command, python, "vid.stab, second pass", [encoded(TRANSFORM)], prepare_both)


def write_stabilised(source: Path, folder: Path) -> None:
    """Write the output of a default run."""
    peers.ours(source, Path(STABILISED.format(source=source, folder=folder)), ENCODER)


def write_proxy_path(source: Path, folder: Path) -> None:
    """Save the path of a copy of half the size."""
    proxy = folder / "proxy.mkv"
    peers.call([*FFMPEG, "-i", str(source), "-vf", "scale=iw/2:-2", *ENCODER.ffmpeg, str(proxy)])
    stabilize.save_path(stabilize.solve(stabilize.analyse(proxy)), SAVED.format(folder=folder), overwrite=True)


def write_warps(source: Path, folder: Path) -> None:
    """Save the meshes of a plain crop, as another program would."""
    path = stabilize.solve(stabilize.analyse(source), max_borrow=0)
    fields = [stabilize.whole_frame_field(path, *frame) for frame in enumerate(path.timeline.time_s.tolist())]
    np.savez(SAVED.format(folder=folder), meshes=[field.source_px for field in fields])


def write_timeline(source: Path, folder: Path) -> None:
    """Write an EDL of two seconds of a clip at 30 fps."""
    events = ("00:00:00:00 00:00:01:00 01:00:00:00 01:00:01:00", "00:00:02:15 00:00:03:15 01:00:01:00 01:00:02:00")
    lines = (f"{number:03} AX V C {times}\n* FROM CLIP: {source}\n" for number, times in enumerate(events, 1))
    write_text(folder / "cut.edl", "".join(lines), overwrite=True)


FEATURES = {
    "default": run("`run`"),
    "gyro": run("`--gyro`", gyro="{log}", focal="{focal}"),
    "log-only": run("`--gyro --flow none`", gyro="{log}", focal="{focal}", gyro_start=0, readout=10, flow="none"),
    "tripod": run("`--tripod`", tripod=True),
    "full-frame": run("`--full-frame`", "vid.stab, `optzoom=0`", f"{TRANSFORM}:optzoom=0", full_frame=True),
    "high": run("`--quality high`", quality="high"),
    "dis": run("`--flow dis`", flow="dis"),
    "lanczos": run("`--interpolation lanczos`", interpolation="lanczos"),
    "deblur": run("`--deblur`", "vid.stab, `unsharp`", f"{TRANSFORM},unsharp", deblur=True),
    "aspect": run("`--aspect 9:16`", "vid.stab, `crop`", f"{TRANSFORM},crop=ih*9/16:ih", aspect="9:16"),
    "slow": run("`--slow 2`", "vid.stab, `minterpolate`", f"{TRANSFORM},minterpolate=60", slow=2),
    "hyperlapse": run("`--hyperlapse 4`", "vid.stab, `framestep`", f"{TRANSFORM},framestep=4", hyperlapse=4),
    "lut": run("`--lut`", "vid.stab, `lut3d`", f"{TRANSFORM},lut3d={LUT},format=yuv420p", lut=str(LUT)),
    "compare": replace(run("`--compare`", "vid.stab, `hstack`", SIDE_BY_SIDE, compare="{folder}/both.mp4"), python=""),
    "part": run("`--strength 1:0,2:1`", strength="1:0,2:1"),
    "timeline": Feature(
        "`batch` of a timeline that uses 2 s",
        command=("batch", "{folder}/cut.edl", "-o", "{folder}/steady{run}", "--handles=10f", *words(ENCODING)),
        prepare=write_timeline,
    ),
    "proxy": render("`render` with the path of a proxy", write_proxy_path),
    "warps": render("`render` with your own meshes", write_warps),
    "live": Feature(
        "`live`",
        command=("live", "{source}", "-o", OUTPUT, "--overwrite", *words(ENCODING)),
        peer="`deshake`",
        peer_passes=[encoded("deshake")],
    ),
    "frames": Feature("`stabilize_frames`", python="for _ in stabilize.stabilize_frames('{source}'): pass"),
    "analyze": Feature(
        "`analyze`",
        command=("analyze", "{source}", "-o", "{folder}/motion.npz", "--overwrite"),
        python="stabilize.analyse('{source}')",
        peer="vid.stab, first pass",
        peer_passes=[discarded(DETECT)],
    ),
    "handover": Feature("`handover`", command=("handover", "{source}", "-o", "{folder}/path.nk", "--overwrite")),
    "inspect": Feature(
        "`inspect`",
        command=("inspect", "{source}", "-o", OUTPUT, "--overwrite"),
        python=f"stabilize.inspect_run('{{source}}', '{OUTPUT}', overwrite=True)",
    ),
    "metrics": metrics("`metrics`", "robust"),
    "dvs": metrics("`metrics --mode dvs`", "dvs"),
}


def programs_of(feature: Feature, source: Path, folder: Path) -> dict[str, Callable[[], Cost]]:
    """Prepare the inputs of a feature, and return the transcode and each interface that has it."""
    places: dict[str, object] = {"source": source, "folder": folder}
    if "{log}" in feature.python:
        places["log"], places["focal"] = exported_log(source)
    feature.prepare(source, folder)
    ffmpeg = [(*FFMPEG, "-i", "{source}", *arguments) for arguments in feature.peer_passes]
    commands: dict[str, Sequence[Arguments]] = {
        "command": [(sys.executable, "-m", "stabilize", *feature.command, "--quiet")] if feature.command else [],
        "Python": [(sys.executable, "-c", f"import stabilize\n{feature.python}")] if feature.python else [],
        "peer": ffmpeg,
    }

    def total_cost(steps: Sequence[Arguments]) -> Cost:
        costs = [peers.cost([word.format(**places, run=next(RUNS)) for word in step]) for step in steps]
        wall_s, processor_s = sum(one.wall_s for one in costs), sum(one.processor_s for one in costs)
        return Cost(wall_s, processor_s, max(one.peak_mb for one in costs), "")

    programs = {name: partial(total_cost, steps) for name, steps in commands.items() if steps}
    return {"transcode": partial(peers.transcode, source, folder / "transcode.mp4", ENCODER), **programs}


def measure_case(case: str, folder: Path) -> dict[str, object]:
    """Time a feature on both clips. Our package gets its bytecode first, as an installation has it."""
    peers.call([sys.executable, "-m", "compileall", "-q", "-x", r"\.venv|tests", str(ROOT)])
    # The inputs of both clips have the same names, so each clip is timed before the next is prepared.
    return {
        size: as_columns(alternate(programs_of(FEATURES[case], clip(), folder), ROUNDS)) for size, clip in CLIPS.items()
    }


def features_table(results: Results) -> str:
    """Write the wall time ratios of each feature, and below them the time of the transcodes."""
    rows: list[list[str | float]] = []
    for case, by_size in results.items():
        ratios = [median_ratio(one, name) if name in one else "" for one in by_size.values() for name in INTERFACES]
        rows.append([FEATURES[case].title, FEATURES[case].peer, *ratios])
    columns = {f"{size}, {name}": 1 for size in CLIPS for name in INTERFACES}
    small_s, large_s = (
        median(time_s for by_size in results.values() for time_s in by_size[size]["transcode"]["wall_s"])
        for size in CLIPS
    )
    return (
        f"{table({'feature': TEXT, 'nearest peer': TEXT, **columns}, rows)}\n\n"
        f"The transcode takes {small_s:.1f} s at 640 px, and {large_s:.1f} s at 1080p."
    )


STUDY = Study(list(FEATURES), measure_case, {"features-speed": features_table}, timed=True)
