"""What the help shows: the commands with their everyday options and examples, and the groups of options."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class CommandPage:
    """A top-level command, described without importing it."""

    target: str
    """`module:name` of its function, or of the Typer application of its sub-commands."""
    group: str
    """Its heading in `stabilize --help`."""
    summary: str
    """Its line in `stabilize --help`."""
    examples: tuple[str, ...] = ()
    """Command lines at the end of its help."""
    everyday: str = ""
    """The options of `OPTION_GROUPS` that `-h` shows, separated by spaces. The command's own are always shown."""
    aliases: tuple[str, ...] = ()
    """Other spellings of its name."""


OPTION_GROUPS = {
    "Stabilisation": "--preset --quality --smoothness --max-crop --max-borrow --full-frame --tripod --lock-at --gyro "
    "--ignore --track-region --scene --pin-overlays --subject --stabilize-on --strength --model --zoom --border "
    "--max-fill --max-invented --no-stretch --frame --deblur --flow",
    "Trimming, framing and speed": "--start --end --duration --aspect --center --output-size --scale --no-upscale "
    "--view --remove-bars --uncropped --speed --slow --hyperlapse --output-fps --vfr --pitch",
    "Encoding": "--format --codec --codec-profile --crf --bitrate --encoder --encoder-preset --pix-fmt --no-audio "
    "--interpolation",
    "Filters and colour": "--lut --vf --output-color --color-primaries --color-trc --colorspace --color-range "
    "--master-display --max-cll",
    "Checking the result": "--preview --compare --mask",
    "Input": "--join --fps --deinterlace --active-area --stereo --eye-resolution --projection --flat",
    "Lens and gyroscope log": "--lens --lens-correction --horizon --focal --gyro-start --gyro-axes --readout "
    "--frame-times --exposure --gyro-nudge --gyro-columns --gyro-units --time-unit --ois",
    "Settings and reports": "--config --set --print-config --print-schema --quiet --verbose --json --help --help-all",
    "Performance": "--cache --workers --max-memory --scheduler --hwaccel --backend --device",
    "Algorithms and neural networks": "--solver --look-ahead --interpolator --fill-net --restore",
}
"""Heading -> its options in order, for the commands that have `--help-all`. Everyday groups come first."""

STABILISE, STAGES, MEASURE = "Stabilise", "Run one stage at a time", "Measure results"
GYROSCOPE, NETWORKS = "Gyroscope and lens", "Neural networks"
_PATH = "--preset --smoothness --max-crop --full-frame --tripod"
_ENCODING = "--codec --crf --bitrate"

COMMANDS = {
    "run": CommandPage(
        "stabilize.cli.run:run",
        STABILISE,
        "Stabilise a video. Start here.",
        (
            "stabilize run walk.mp4 --max-crop 0.1 --bitrate 8M",
            "stabilize run action.mp4 --gyro action.gcsv --preset action -o steady.mp4",
            "stabilize run clip.mp4 --aspect 9:16 --speed 0:1,2:0.25,4:1",
        ),
        f"{_PATH} --quality --gyro --ignore --start --end --aspect --output-size --speed --hyperlapse {_ENCODING} "
        "--stabilize-on --deblur --flow --preview --compare --config --quiet --json",
    ),
    "batch": CommandPage(
        "stabilize.cli.batch:batch",
        STABILISE,
        "Stabilise many videos, resuming after an interruption.",
        (
            "stabilize batch card/ -o steady",
            "stabilize batch *.mp4 -o steady --preset walk",
            "stabilize batch clips.csv -o steady",
            "stabilize batch cut.otio -o steady --handles 1",
        ),
        f"{_PATH} --ignore --aspect --output-size {_ENCODING} --join",
    ),
    "tune": CommandPage(
        "stabilize.cli.tune:tune",
        STABILISE,
        "Adjust the settings in a browser, with a live preview.",
        ("stabilize tune clip.mp4", "stabilize tune clip.mp4 --preset walk -o steady.mkv"),
        "--preset --gyro --ignore --start --end --config",
    ),
    "live": CommandPage(
        "stabilize.cli.live:live",
        STABILISE,
        "Stabilise a camera or a stream in real time.",
        (
            "ffmpeg -nostdin -i clip.mp4 -f yuv4mpegpipe - | stabilize live - | ffplay -",
            "stabilize live v4l2:/dev/video0 --look-ahead 10 | ffplay -",
            "stabilize live rtsp://camera/stream -o steady.mkv",
            "stabilize live v4l2:/dev/video0 --gyro imu.csv --lens cam.toml -o rec.mkv",
        ),
        f"{_PATH} --ignore --aspect --output-size {_ENCODING} --fps --look-ahead --gyro --lens --format",
    ),
    "handover": CommandPage(
        "stabilize.cli.handover:handover",
        STABILISE,
        "Export the stabilisation to an editor or compositor.",
        (
            "stabilize handover clip.mp4 -o clip.mlt",
            "stabilize handover clip.mp4 -o steady.nk -o steady.jsx --preset walk",
            "stabilize handover clip.mp4 --path clip_path.npz -o stmap.%04d.exr",
        ),
        "--preset --smoothness --max-crop --tripod --gyro --ignore --start --end --aspect",
    ),
    "info": CommandPage(
        "stabilize.cli.commands:info",
        STABILISE,
        "Describe a video and what `run` would write.",
        (
            "stabilize info clip.mov",
            "stabilize info clip.mov -o clip.mp4 --codec h264",
            "stabilize info clip.mov --json",
        ),
        f"--aspect --output-size {_ENCODING} --json",
    ),
    "analyze": CommandPage(
        "stabilize.cli.commands:analyse",
        STAGES,
        "Estimate the motion of a video and save it.",
        ("stabilize analyze clip.mp4", "stabilize analyze night.mp4 --flow dis -o night.npz"),
        "--tripod --ignore --track-region --scene --subject --start --end --flow",
        aliases=("analyse",),
    ),
    "solve": CommandPage(
        "stabilize.cli.commands:solve",
        STAGES,
        "Compute the smoothed camera path from saved motion.",
        (
            "stabilize solve clip_motion.npz --max-crop 0.1",
            "stabilize solve clip_motion.npz --video clip.mp4 --gyro clip.gcsv",
        ),
        f"{_PATH} --gyro --strength --zoom --aspect",
    ),
    "render": CommandPage(
        "stabilize.cli.commands:render",
        STAGES,
        "Render a video from a saved path or saved motion.",
        (
            "stabilize render clip.mp4 --path clip_path.npz",
            "stabilize render clip.mp4 --motion clip_motion.npz --smoothness 2",
            "stabilize render edited.mov --path clip_path.npz --inverse --video clip.mp4",
        ),
        f"{_PATH} --aspect --output-size --speed {_ENCODING}",
    ),
    "metrics": CommandPage(
        "stabilize.cli.metrics:metrics_command",
        MEASURE,
        "Measure stability, distortion and cropping ratio.",
        (
            "stabilize metrics walk_stabilized.mp4 --ref walk.mp4",
            "stabilize run walk.mp4 -o uncropped.mp4 --uncropped",
            "stabilize metrics uncropped.mp4 --ref walk.mp4 --mode dvs",
            "stabilize metrics a.mp4 b.mp4 --ref walk.mp4 --report report.html",
        ),
    ),
    "score": CommandPage(
        "stabilize.cli.score:score",
        MEASURE,
        "Score methods on a dataset such as NUS or DeepStab.",
        (
            "stabilize batch NUS -o results/ours",
            "stabilize score NUS results/ours",
            "stabilize score NUS results/ours results/difrint --mode difrint",
        ),
    ),
    "inspect": CommandPage(
        "stabilize.cli.inspection:inspect",
        MEASURE,
        "Show the tracks, flow, mesh and crop window of a run.",
        (
            "stabilize inspect clip.mp4 --gyro clip.gcsv -o clip.html",
            "stabilize inspect clip.mp4 --flow dis --show flow --at 2.5 -o flow.png",
            "stabilize inspect clip.mp4 --motion clip_motion.npz --path clip_path.npz",
        ),
        f"{_PATH} --gyro --ignore --start --end --flow --solver",
    ),
    "plot": CommandPage(
        "stabilize.cli.plot:plot",
        MEASURE,
        "Plot saved paths and motions as a page or image.",
        (
            "stabilize solve walk.npz -o offline.npz",
            "stabilize solve walk.npz --solver online -o online.npz",
            "stabilize plot offline.npz online.npz -o paths.html",
        ),
    ),
    "gyro": CommandPage("stabilize.cli.gyroscope:app", GYROSCOPE, "Inspect, synchronise and export gyroscope logs."),
    "calibrate": CommandPage(
        "stabilize.cli.gyro_logs:calibrate", GYROSCOPE, "Make a lens profile from views of a chessboard."
    ),
    "weights": CommandPage("stabilize.cli.weights:app", NETWORKS, "List, download and import network weights."),
    "train": CommandPage("stabilize.cli.train:app", NETWORKS, "Train a network on your own footage."),
    "export": CommandPage(
        "stabilize.cli.export:export",
        NETWORKS,
        "Export a network to ONNX, to run it without PyTorch.",
        ("stabilize export pwc-small", "stabilize export raft-small -o net.onnx --int8 --clip clip.mp4"),
    ),
}
"""In the order of `stabilize --help`."""
