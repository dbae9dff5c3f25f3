"""Only `stabilize.files` writes to a path: it refuses inputs, writes atomically and replaces nothing unasked.

Looked for in the source itself, so that a new writer is noticed on the day it is written.
"""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PACKAGES = ("stabilize", "gyro", "metrics")
ALLOWED = {  # (file, what it calls): why that reaches no path of a user
    ("stabilize/runtime/resources.py", "(PROCESS / 'clear_refs').write_text"): "a request to the kernel",
    ("stabilize/runtime/child.py", "os.fdopen"): "the pipes to the parent",
    ("stabilize/terminal/streams.py", "open"): "a standard stream",
    ("stabilize/terminal/streams.py", "os.open"): "the null device",
    ("stabilize/charts/panels.py", "figure.savefig"): "memory",
    ("stabilize/video/image_encoding.py", "image.save"): "memory",
    ("gyro/readers/archive.py", "archive.open"): "a member of a zip, to be read",
    ("gyro/readers/archive.py", "target.open"): "the same in a temporary folder",
    ("metrics/report/media.py", "av.open"): "an MP4 in memory, to be embedded in the page",
    ("stabilize/storage/archive.py", "self._archive.open"): "a member of an archive, to be read",
    ("stabilize/storage/archive.py", "pending.open"): "the temporary file of stabilize.files.pending_file",
    ("stabilize/storage/archive.py", "archive.open"): "the same",
    ("stabilize/inspection/page.py", "pending.open"): "the same",
    ("stabilize/batches/ledger.py", "path.open"): "a batch's ledger, to which lines are only added",
    ("stabilize/video/encode/destinations.py", "os.open"): "a named pipe, which is neither created nor truncated",
    ("stabilize/video/encode/stream_writer.py", "av.open"): "that pipe, or a URL of a network protocol",
    ("stabilize/video/encode/connection.py", "av.open"): "a URL of a network protocol",
    ("stabilize/video/encode/connection.py", "open"): "the null device",
    ("stabilize/streaming/tails.py", "os.open"): "a pipe or device, to be read",
    ("stabilize/motion/tracking/tracks.py", "source.open"): "a motion source on a device",
    ("stabilize/pipeline/refining.py", "source.open"): "the same",
    ("stabilize/pipeline/image_flow.py", "source.open"): "the same",
    ("stabilize/video/encode/segments.py", "pending.open"): "a pending file",
    ("stabilize/nets/weights/http_client.py", "file.open"): "a download, in a temporary folder",
    ("stabilize/pipeline/sinks.py", "VideoWriter"): "ours, which writes into a pending file",
    ("stabilize/rendering/side_by_side.py", "VideoWriter"): "the same",
    ("stabilize/inspection/writers.py", "VideoWriter"): "the same",
    ("stabilize/handover/inverse.py", "VideoWriter"): "the same",
    ("stabilize/cli/run.py", "file.open"): "standard input, in a temporary folder",
    ("stabilize/cli/tune.py", "webbrowser.open"): "no file",
    ("stabilize/training/checkpoint_file.py", "torch.save"): "memory",
    ("stabilize/training/event_file.py", "file.open"): "this run's TensorBoard log, to which records are only added",
    ("stabilize/pipeline/checkpoints/motion_cache.py", "file.touch"): "the time at which a kept motion was used",
    ("stabilize/rendering/fill/mask.py", "VideoWriter"): "the same",
    ("stabilize/runtime/spool.py", "np.memmap"): "a temporary file without a name",
    ("stabilize/video/metadata/matroska.py", "path.open"): "the pending file of a VideoWriter",
    ("stabilize/video/metadata/camera_date.py", "path.open"): "the same",
    ("stabilize/video/chapters/writer.py", "av.open"): "joined chapters, in a temporary folder",
    ("stabilize/video/image_sequence.py", "av.open"): "numbered pictures as one video, in a temporary folder",
    ("stabilize/video/metadata/quicktime.py", "path.open"): "the same",
    ("stabilize/video/metadata/quicktime.py", "file.truncate"): "the same",
    ("stabilize/video/encode/copied_streams.py", "av.open"): "an MP4 in memory, as the template of a stream",
    ("stabilize/video/encode/streams.py", "av.open"): "the pending file of a VideoWriter",
    ("stabilize/pipeline/writing.py", "checkpoint.save"): "our PathCheckpoint, which writes through save_path",
}
WRITERS = {  # functions and methods that write to the path they are given, whatever module they are of
    *("write_text", "write_bytes", "tofile", "touch", "truncate", "mkstemp", "NamedTemporaryFile"),
    *("save", "savez", "savez_compressed", "savetxt", "savefig", "memmap"),
    *("imwrite", "imwritemulti", "VideoWriter", "FileStorage"),
    *("copyfile", "copy2", "copytree", "move", "rename", "fdopen"),
}
MODULES = {"av", "io", "os", "gzip", "bz2", "lzma", "codecs", "tarfile", "Image"}  # with a function `open`


def _name(call: ast.Call) -> str:
    return ast.unparse(call.func)


def _mode(call: ast.Call) -> ast.expr | None:
    """The mode of a call of `open`: of the function after the path, of a path's method first."""
    for keyword in call.keywords:
        if keyword.arg == "mode":
            return keyword.value
    is_method = isinstance(call.func, ast.Attribute) and not _is_module(call.func.value)
    position = 0 if is_method else 1
    return call.args[position] if len(call.args) > position else None


def _is_module(value: ast.expr) -> bool:
    return isinstance(value, ast.Name) and value.id in MODULES


def _only_reads(mode: ast.expr | None) -> bool:
    if mode is None:
        return True
    return isinstance(mode, ast.Constant) and isinstance(mode.value, str) and not set(mode.value) & set("wax+")


def _writes(call: ast.Call) -> bool:
    is_method = isinstance(call.func, ast.Attribute)
    last = call.func.attr if is_method else getattr(call.func, "id", "")
    if last == "open":
        return _name(call) == "os.open" or not _only_reads(_mode(call))
    if last == "replace":  # of a path or of `os`; a string's takes two arguments, and `dataclasses` gives a name
        if any(keyword.arg == "tzinfo" for keyword in call.keywords):  # of a datetime
            return False
        return is_method and (_name(call) == "os.replace" or len(call.args) + len(call.keywords) == 1)
    ours = {"write_text", "write_bytes"}  # as plain names, those of stabilize.files
    return last in WRITERS and (is_method or last not in ours)


def writers(source: str) -> Iterator[tuple[int, str]]:
    """Line and name of every call that may write to a path."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Call) and _writes(node):
            yield node.lineno, _name(node)


@pytest.mark.slow
@pytest.mark.parametrize("package", PACKAGES)
def test_nothing_else_writes_to_a_path(package: str) -> None:
    found = [
        f"{file.relative_to(ROOT)}:{line}: {name}"
        for file in sorted((ROOT / package).rglob("*.py"))
        if not file.is_relative_to(ROOT / "stabilize" / "files")
        for line, name in writers(file.read_text())
        if (file.relative_to(ROOT).as_posix(), name) not in ALLOWED
    ]
    assert found == [], "write through stabilize.files.write_text, write_bytes or pending_file"


@pytest.mark.parametrize(
    "source",
    [
        "open(p, 'w')",
        "open(p, mode='ab')",
        "open(p, how)",
        "p.open('x')",
        "Path(p).open('r+')",
        "folder.joinpath(n).open(mode='wb')",
        "io.open(p, 'wt')",
        "os.open(p, flags)",
        "gzip.open(p, 'wb')",
        "av.open(p, 'w')",
        "p.write_text(t)",
        "Path(p).write_bytes(b)",
        "np.savetxt(p, a)",
        "numpy.savez(p, a=a)",
        "a.tofile(p)",
        "cv2.imwrite(p, a)",
        "shutil.move(p, q)",
        "os.replace(p, q)",
        "p.replace(q)",
        "p.rename(q)",
        "tempfile.mkstemp(dir=d)",
        "os.fdopen(h, 'w')",
    ],
)
def test_every_way_to_write_is_noticed(source: str) -> None:
    assert len(list(writers(source))) == 1


@pytest.mark.parametrize(
    "source",
    [
        "open(p)",
        "open(p, 'rb')",
        "p.open()",
        "p.open('rb')",
        "av.open(p)",
        "write_text(p, t, inputs)",
        "stabilize.files",
        "text.replace('a', 'b')",
        "replace(config, crf=20)",
        "stream.write(t)",
    ],
)
def test_reading_is_left_alone(source: str) -> None:
    assert list(writers(source)) == []
