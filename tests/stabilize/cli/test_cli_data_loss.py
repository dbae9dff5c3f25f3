"""No command overwrites one of its inputs, or one of its outputs with another."""

import os
import shutil
from pathlib import Path

import cv2
import pytest

import stabilize
from stabilize.cli import app
from stabilize.cli.boundary import run
from stabilize.config import Config, entries, with_settings
from stabilize.errors import OutputError, UsageError
from stabilize.pipeline.preview import is_preview
from tests.stabilize.video import clipmaker

LOG = "t,gx,gy,gz\n" + "".join(f"{i / 100},{0.1 * (i % 7)},{0.05 * (i % 5)},0.02\n" for i in range(200))
QUICK = ["-q", "--set", "motion.mesh=false", "--encoder-preset", "ultrafast"]
SETTINGS = "--config my.toml --lens lens.json"
CLIP = "a.mp4 a.csv my.toml lens.json"  # a.csv is found beside the video
GYRO = "logs/x_gyro.txt logs/x_ois.txt"
PROFILES, DEFAULT_PROFILE = "lenses/a.json lenses/brand/b.json", "default/c.json"
TRAIN = "a.mp4 card/c.mp4 start.pth"
FRAMES = "seq/f0001.png seq/f0003.png"

# command -> (arguments, an output of it, files that it reads). Each input in turn is linked to the output's name.
WRITERS = {
    "run": [
        (f"a.mp4 -o o.mkv --gyro logs/x_gyro.txt --flow net.onnx {SETTINGS}", "o.mkv", f"{CLIP} {GYRO} net.onnx"),
        ("a.mp4", "a_stabilized.mp4", "a.mp4 a.csv weights/raft-small.pth"),
        ("a.mp4 -o o.mkv --flow start.pth", "o.mkv", "start.pth"),
        ("a.mp4 -o o.mkv --lens lenses", "o.mkv", PROFILES),
        ("a.mp4 -o o.mkv", "o.mkv", DEFAULT_PROFILE),
        ("a.mp4 -o o.mkv --ois logs/y.csv", "o.mkv", "logs/y.csv"),
        ("a.mp4 --preview 1", "a_preview.mp4", "a.csv"),
        ("a.mp4 --full-frame --mask o.mkv", "o.mkv", "a.mp4 a.csv"),
        ("a.mp4 --compare o.mkv", "o.mkv", "a.mp4 a.csv"),
        ("a.mp4 -o o%04d.png", "o0007.png", "a.mp4"),
        ("seq -o o.mkv", "o.mkv", FRAMES),
        ("b.mp4 a.mp4 --join -o o.mkv", "o.mkv", "a.mp4 b.mp4 a.csv"),
        ("a.mp4 b.mp4 -o out --config my.toml", "out/a.mp4", "b.mp4 my.toml"),
    ],
    "analyze": [("a.mp4 -o o.npz --config my.toml", "o.npz", "a.mp4 my.toml"), ("seq -o o.npz", "o.npz", FRAMES)],
    "solve": [(f"m.npz --video a.mp4 --gyro logs/x_gyro.txt -o o.npz {SETTINGS}", "o.npz", f"m.npz {CLIP} {GYRO}")],
    "render": [
        (f"a.mp4 --motion m.npz -o o.mkv {SETTINGS}", "o.mkv", f"m.npz {CLIP}"),
        ("a.mp4 --path p.npz --mask o.mkv", "o.mkv", "p.npz"),
        ("b.mp4 --path p.npz --inverse --video a.mp4", "b_shaken.mp4", "a.mp4 b.mp4 p.npz"),
    ],
    "batch": [
        (f"list.csv card -o out --logs logs {SETTINGS}", "out/c.mp4", f"list.csv b.mp4 logs/y.csv {CLIP}"),
        ("a.mp4 -o out", "out/stabilize-batch.jsonl", "a.mp4"),
        ("a.mp4 -o out", "out/stabilize-batch.html", f"a.csv {DEFAULT_PROFILE}"),
        ("a.mp4 -o out --lens lenses", "out/a.mp4", PROFILES),
    ],
    "tune": [(f"a.mp4 -o o.mkv --no-browser {SETTINGS}", "o.mkv", CLIP)],
    "handover": [
        (f"a.mp4 --motion m.npz -o o.nk {SETTINGS}", "o.nk", f"m.npz {CLIP}"),
        ("a.mp4 --path p.npz -o o%04d.exr", "o0005.exr", "p.npz a.csv"),
        ("a.mp4 -o o.gyroflow", "o.gyroflow.gcsv", "a.csv"),
    ],
    "live": [("a.mp4 -o o.mkv --config my.toml", "o.mkv", "a.mp4 my.toml")],
    "metrics": [("b.mp4 --ref a.mp4 --csv o.csv --report o.html", name, "a.mp4 b.mp4") for name in ("o.csv", "o.html")],
    "score": [("pairs.csv -o out", "out/robust.md", "pairs.csv a.mp4 b.mp4")],
    "inspect": [
        (f"a.mp4 -o o.html --gyro logs/x_gyro.txt {SETTINGS}", "o.html", f"{CLIP} {GYRO}"),
        ("a.mp4 --motion m.npz --path p.npz", "a_inspect.mp4", "m.npz p.npz"),
        ("a.mp4 --save-flow out", "out/000001.flo", "a.mp4"),
        ("seq -o o.png", "o.png", FRAMES),
    ],
    "plot": [("p.npz -o o.html", "o.html", "p.npz")],
    "gyro sync": [
        ("a.mp4 logs/x_gyro.txt --lens lens.json --plot o.png", "o.png", f"a.mp4 lens.json {GYRO}"),
        ("a.mp4 --ois logs/y.csv --plot o.png", "o.png", "logs/y.csv"),
        ("a.mp4 logs/y.csv --ois-free o.mkv", "o.mkv", "a.mp4 logs/y.csv"),
        ("a.mp4 --lens lens.json --frame-times logs/y.csv --save-profile o.json", "o.json", "lens.json logs/y.csv"),
        ("a.mp4 --lens lenses --plot o.png", "o.png", PROFILES),
    ],
    "gyro export": [("logs/x_gyro.txt --video a.mp4 -o o.json", "o.json", f"a.mp4 {GYRO} {DEFAULT_PROFILE}")],
    "gyro match": [("list.csv card --logs logs -o o.csv", "o.csv", "list.csv card/c.mp4 b.mp4 logs/y.csv")],
    "calibrate": [("seq -o o.json", "o.json", FRAMES)],
    "export": [
        ("start.pth", "start.onnx", "start.pth"),
        ("raft-small --clip card -o o.onnx", "o.onnx", "card/c.mp4 weights/raft-small.pth"),
    ],
    "train flow": [("list.csv card --init start.pth -o o.pth", "o.pth", f"list.csv {TRAIN}")],
    "train homography": [("a.mp4 card --init start.pth -o new.pth --plot o.html", "o.html", TRAIN)],
    "train path": [("--logs logs -o new.pth --history o.csv", "o.csv", "logs/y.csv")],
    "train fill": [("seq --features start.pth -o o.pth", "o.pth", f"start.pth {FRAMES}")],
    "train interpolation": [("card --teacher rife -o o.pth", "o.pth", "card/c.mp4 weights/raft-small.pth")],
    "train restore": [("card -o o.pth", "o.pth", "card/c.mp4")],
    "weights import": [
        ("raft-things start.pth", f"weights/raft-things.{end}", "start.pth") for end in ("pth", "pth.sha256")
    ],
}
# `weights fetch` and `weights remove` read no file of the user's, and write only into the folder of the weights.
NOT_AT_RISK = {"info", "gyro info", "weights list", "weights verify", "weights path", "weights fetch", "weights remove"}
WITHOUT_OVERWRITE = {"tune", "weights import"}
NEEDS = {"train": ["torch"], "export": ["torch", "onnx", "onnxruntime"], "tune": ["starlette", "uvicorn"]}


@pytest.fixture(scope="module")
def originals(tmp_path_factory):
    home = tmp_path_factory.mktemp("originals")
    for name in ("card", "logs", "seq", "weights", "out", "out/finished", "lenses", "lenses/brand", "default"):
        (home / name).mkdir()
    clip = clipmaker.write(home / "a.mp4")
    assert run(["analyse", str(clip), "-o", str(home / "m.npz"), "-q"]) == 0
    assert run(["solve", str(home / "m.npz"), "-o", str(home / "p.npz"), "-q"]) == 0
    for name in ("b.mp4", "card/c.mp4"):
        shutil.copy(clip, home / name)
    for number in (1, 2, 3):
        cv2.imwrite(str(home / f"seq/f{number:04d}.png"), clipmaker.picture(number).to_ndarray(format="bgr24"))
    texts = dict.fromkeys(("a.csv", "logs/y.csv", *GYRO.split()), LOG)
    texts |= {"my.toml": "[path]\n", "lens.json": "{}", "net.onnx": "net", "list.csv": "source\na.mp4\nb.mp4\n"}
    texts |= dict.fromkeys((*PROFILES.split(), DEFAULT_PROFILE), "{}")
    texts |= {"pairs.csv": "method,category,clip,input,output\nm,c,a,a.mp4,b.mp4\n"}
    for name, text in texts.items():
        (home / name).write_text(text)
    for name in ("start.pth", "weights/raft-small.pth"):
        (home / name).write_bytes(b"\x80 weights")
    return home


@pytest.fixture
def home(originals, tmp_path, monkeypatch):
    """The current folder, with files of all kinds."""
    home = shutil.copytree(originals, tmp_path / "home")
    monkeypatch.chdir(home)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(home / "weights"))
    monkeypatch.setenv("STABILIZE_LENSES", str(home / "default"))
    return home


def test_every_command_is_tested_or_known_to_write_nothing():
    commands = set()
    for name in app.COMMANDS:
        below = getattr(app._load(name), "commands", None)
        commands |= {f"{name} {one}" for one in below if not below[one].hidden} if below else {name}
    assert commands == WRITERS.keys() | NOT_AT_RISK


def test_every_setting_that_names_a_file_is_known_as_an_input():
    from stabilize.storage.input_files import FILE_SETTINGS

    files = "FILE", "REGION"
    named = {one.name for one in entries() if one.extra["suffix"] or one.extra["metavar"].startswith(files)}
    assert named == FILE_SETTINGS.keys()


def test_a_changed_profile_of_a_folder_invalidates_a_finished_clip(home):
    job = stabilize.Job(Path("a.mp4"), Path("out/a.mp4"), with_settings(Config(), ["gyro.lens=lenses"]))
    before = job.key()
    assert job.key() == before
    Path("lenses/brand/b.json").write_text("{ }")
    assert job.key() != before


@pytest.mark.slow
@pytest.mark.timeout(60)  # `tune` would serve its page for ever
@pytest.mark.parametrize("command", WRITERS)
def test_no_output_may_be_an_input(command, home, cli, content):
    for package in NEEDS.get(command.split()[0], ()):
        pytest.importorskip(package)
    before, flags = content(home), [] if command in WITHOUT_OVERWRITE else ["-y"]
    for arguments, output, inputs in WRITERS[command]:
        for number, name in enumerate(inputs.split()):
            (os.link if number % 2 else os.symlink)(home / name, output)
            result = cli(*command.split(), *arguments.split(), *flags)
            os.unlink(output)
            assert result.code == 2 and "is the input itself" in result.err, (arguments, name, result.err)
            assert content(home) == before


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "line",
    [
        "run seq/f%04d.png -o seq/f%04d.png -y",
        "run seq -o seq/../seq/f%04d.png -y",
        "run a.mp4 --full-frame --mask x.mkv --compare x.mkv -y",
        "run a.mp4 --full-frame --mask x.mkv -o out/../x.mkv",
        "run a.mp4 --gyro b.mp4 -o b.mp4 -y",
        "batch chain.csv -o . -y",
        "batch chain.csv -o . -y --watch",
        "gyro match card --logs logs -o logs/y.csv -y",
        "handover a.mp4 -o x.nk -o out/../x.nk -y",
    ],
)
@pytest.mark.timeout(60)
def test_collisions_are_refused_before_any_work(line, home, cli, content):
    Path("chain.csv").write_text("source,output\na.mp4,b.mp4\nb.mp4,c.mp4\n")
    before = content(home)
    result = cli(*line.split())
    assert result.code == 2 and ("is the input itself" in result.err or "different files" in result.err)
    assert content(home) == before


def test_a_sequence_with_other_names_may_be_written_beside_its_input(home, cli, content):
    before = content(home / "seq")
    assert cli("run", "seq/f%04d.png", "-o", "seq/f%d.png", "-y", "-q").code == 0
    assert dict(content(home / "seq").items() - before.items()).keys() == {"f1.png", "f2.png", "f3.png"}


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "live"])
@pytest.mark.ci_cases("run")
def test_the_file_behind_standard_input_is_an_input(command, clip, process):
    before = clip.read_bytes()
    with clip.open("rb") as stream:
        result = process(command, "-", "-o", clip, "-y", stdin=stream)
    assert result.code == 2 and clip.read_bytes() == before


def test_the_library_keeps_its_inputs(home, content):
    from stabilize.storage.path_file import load_path

    os.link("a.csv", "log.mkv")
    before, config = content(home), with_settings(Config(), ["encode.overwrite=true", "path.border=black"])
    path = load_path("p.npz")[0]
    chain = [stabilize.Job(Path(a), Path(b), config) for a, b in (("a.mp4", "b.mp4"), ("b.mp4", "c.mp4"))]
    for call in (
        lambda: stabilize.stabilize_video("a.mp4", "log.mkv", config),
        lambda: stabilize.stabilize_video("a.mp4", "b.mp4", config, gyro="b.mp4"),
        lambda: stabilize.render("a.mp4", path, "log.mkv", config),
        lambda: stabilize.render("a.mp4", path, "x.mkv", config, mask="x.mkv"),
        lambda: list(stabilize.batch(chain, home)),
    ):
        with pytest.raises(UsageError, match=r"input itself|different files"):
            call()
    assert content(home) == before


@pytest.mark.slow
def test_a_preview_is_replaced_only_by_a_complete_one(clip, cli, monkeypatch):
    preview, words = clip.with_name("clip_preview.mp4"), ["run", clip, "--preview", "0.3@0", *QUICK]
    assert cli(*words, "--crf", "40").code == 0
    first = preview.read_bytes()

    def fail(*_):
        raise OutputError("the disk is full")

    with monkeypatch.context() as patch:
        patch.setattr("stabilize.video.encode.writer.VideoWriter.write", fail)
        assert cli(*words).code == 4
    assert preview.read_bytes() == first
    assert cli(*words).code == 0
    assert preview.read_bytes() != first and len(clipmaker.decoded(preview)) > 1


@pytest.mark.slow
def test_a_preview_replaces_no_other_video_of_its_name(clip, cli):
    preview, words = clip.with_name("clip_preview.mp4"), ["run", clip, "--preview", "0.3@0", *QUICK]
    shutil.copy(clip, preview)
    result = cli(*words)
    assert result.code == 4 and "already exists" in result.err and preview.read_bytes() == clip.read_bytes()
    assert cli(*words, "-y").code == 0
    assert cli("run", preview, "-o", clip.with_name("mine.mp4"), *QUICK).code == 0
    assert is_preview(preview) and not is_preview(clip.with_name("mine.mp4"))


def test_resuming_replaces_only_the_logs_of_that_training(tmp_path, cli, monkeypatch):
    torch = pytest.importorskip("torch")
    from stabilize.training import run
    from stabilize.training.job import TrainingJob
    from stabilize.training.task import Entry, Snapshot, Task

    monkeypatch.chdir(tmp_path)
    task = Task("dvs", None, None, None, {}, (), None, "loss")
    monkeypatch.setattr("stabilize.training.recipes.build_task", lambda *_: task)
    monkeypatch.setattr("stabilize.training.trainer.train", lambda task, plan, start, *_: start)
    for name, held_out in (("mine", 0.5), ("other", 0.7)):
        log = tuple(Entry(round=n, seconds=float(n), held_out=held_out, losses={"even": 0.1}) for n in (0, 1))
        job = TrainingJob("dvs", f"{name}.pth", history=f"{name}.csv", plot=f"{name}.html")
        run._save(job, task, Snapshot({"weight": torch.zeros(1)}, {}, log))
    Path("notes.csv").write_text("my,notes\n")
    resume = ["train", "path", "-o", "mine.pth", "--resume"]
    assert cli(*resume, "--history", "mine.csv", "--plot", "mine.html").code == 0
    for option, name in (("--history", "notes.csv"), ("--history", "other.csv"), ("--plot", "notes.csv")):
        result = cli(*resume, option, name)
        assert result.code == 4 and f"{name}: already exists" in result.err
        assert cli(*resume, option, name, "-y").code == 0


@pytest.mark.slow
def test_a_cache_folder_that_cannot_be_read_is_not_used(clip, cli, monkeypatch):
    unreadable = clip.parent / ("x" * 300)  # fails like a folder without permissions, also for root
    for name in ("STABILIZE_MOTIONS", "STABILIZE_WEIGHTS"):
        monkeypatch.setenv(name, str(unreadable))
    assert cli("run", clip, *QUICK).code == 0
    assert len(clipmaker.decoded(clip.with_name("clip_stabilized.mp4"))) == 12


def test_earlier_outputs_in_a_folder_of_logs_are_no_inputs(home):
    from stabilize.batches.jobs import LEDGER
    from stabilize.batches.run import check_jobs
    from stabilize.fusion.sync.folder import logs_at_risk
    from stabilize.gyro.readers.formats import detect_format

    Path("out", LEDGER).write_text('{"source": "c.mp4", "size": [96, 64, 12, 25, 1, 2]}\n')
    assert detect_format(Path("out", LEDGER))
    check_jobs([], Path("out"), logs=Path())
    Path("logs/history.csv").write_text(LOG.replace("t,gx,gy,gz", "round,seconds,held_out,total"))
    outputs = [Path("out", LEDGER), Path("logs/history.csv"), Path("logs/y.csv")]
    assert list(logs_at_risk(Path(), outputs)) == [Path("logs/y.csv")]
