"""`live` and `run` write the same file, but for the path of the picture: tags, tracks and clock."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import pytest

from stabilize.cli.boundary import run
from stabilize.streaming import relay
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.y4m import nearest_format
from tests.stabilize.video import clipmaker
from tests.stabilize.video.camera_files import THINGS, Thing

PLAIN = ["--quiet", "--set", "motion.mesh=false", "--encoder-preset", "ultrafast"]


def _portrait(container: Any, stream: Any) -> None:
    stream.set_display_rotation(-90)
    stream.codec_context.sample_aspect_ratio = 2
    container.metadata.update(title="A walk", creation_time="2026-05-01T10:00:00.000000Z", location="+48.1+011.5/")


def _hlg_of_full_range(_: Any, stream: Any) -> None:
    context = stream.codec_context
    context.color_primaries, context.color_trc, context.colorspace, context.color_range = 9, 18, 9, 2


SIMILAR_AUDIO = ("PCM, 24", "PCM, 8", "MP3", "MP2", "FLAC")  # copied or converted like another codec of THINGS
CLIPS: dict[str, tuple[str, dict[str, Any]]] = {
    "portrait": ("in.mp4", {"setup": _portrait, "audio": [{"language": "deu"}, {}], "subtitle": "mov_text"}),
    "hlg": ("in.mov", {"setup": _hlg_of_full_range, "pix_fmt": "yuv420p10le", "audio": [{}]}),
    "late": ("in.mkv", {"pts": [50000 * 512 + 512 * i for i in range(12)]}),
    "broadcast": ("in.ts", {"time_base": Fraction(1, 90000), "pts": [20_000 * 90_000 + 3600 * i for i in range(12)]}),
}


def _said(file: Path) -> MediaInfo:
    info = probe(file)
    # An MP4 recording has fragments until it is complete, and declares them by one more brand.
    brands = info.metadata.get("compatible_brands", "").replace("iso6", "")
    return replace(info, path=Path(), size_bytes=0, metadata=info.metadata | {"compatible_brands": brands})


def _packets(file: Path) -> list[tuple[int, int | None, int | None]]:
    """Stream, time and duration of all packets."""
    with av.open(str(file)) as container:
        return sorted((p.stream_index, p.pts, p.duration) for p in container.demux() if p.size)


def _written(clip: Path, folder: Path) -> tuple[Path, Path]:
    """By `run` and by `live`, which takes 3-D video as one picture."""
    steady, live = (folder / f"{command}{clip.suffix}" for command in ("run", "live"))
    assert run(["run", str(clip), "-o", str(steady), "--flat", "--stereo", "off", *PLAIN]) == 0
    assert run(["live", str(clip), "-o", str(live), "--flat", *PLAIN]) == 0
    return steady, live


@pytest.mark.slow_after_first
@pytest.mark.timeout(120)
@pytest.mark.parametrize("kind", CLIPS)
def test_live_writes_what_run_writes(kind: str, tmp_path: Path) -> None:
    name, changes = CLIPS[kind]
    steady, live = _written(clipmaker.write(tmp_path / name, **changes), tmp_path)
    assert _said(live) == _said(steady)
    assert _packets(live) == _packets(steady)
    assert _said(live).duration_s < 2, "the clock begins at zero"


@pytest.mark.slow
@pytest.mark.parametrize(
    "thing", [one for one in THINGS if not one.name.startswith(SIMILAR_AUDIO)], ids=lambda thing: thing.name
)
@pytest.mark.ci_cases(
    "AAC",
    "MP4 subtitles (DJI flight data)",
    "chapters",
    "rotation tag",
    "HDR10",
    "360-degree metadata",
    "timecode",
    "GoPro telemetry",
    "timing, non-zero start PTS",
)
def test_live_keeps_what_run_keeps_of_a_camera(thing: Thing, tmp_path: Path) -> None:
    clip = thing.write(tmp_path)
    steady, live = _written(clip, tmp_path)
    assert thing.outcome(clip, live) == thing.outcome(clip, steady)
    assert _said(live) == _said(steady)
    assert _packets(live) == _packets(steady)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("pix_fmt", "shown"),
    [("yuv420p", "yuv420p"), ("nv12", "yuv420p"), ("yuva420p", "yuv420p"), ("yuv440p", "yuv444p"), ("gray", "gray")],
)
@pytest.mark.parametrize("command", ["live", "run"])
def test_a_pipe_gets_a_format_that_it_has(
    command: str, pix_fmt: str, shown: str, tmp_path: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    clip = clipmaker.raw(tmp_path / "in.nut", pix_fmt, frames=4, size=(96, 64))
    assert run([command, str(clip), "-o", "-", "--quiet", "--set", "motion.mesh=false"]) == 0
    (tmp_path / "out.y4m").write_bytes(capfdbinary.readouterr().out)
    with av.open(str(tmp_path / "out.y4m")) as container:
        frames = list(container.decode(video=0))
    assert [frame.format.name for frame in frames] == [shown] * 4


@pytest.mark.slow
@pytest.mark.parametrize("command", ["live", "run"])
def test_a_pipe_is_told_of_full_range(command: str, tmp_path: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    """The picture would come out dark otherwise."""
    clip = clipmaker.write(tmp_path / "in.mp4", setup=_hlg_of_full_range)
    assert run([command, str(clip), "-o", "-", "--quiet", "--set", "motion.mesh=false"]) == 0
    assert b" XCOLORRANGE=FULL" in capfdbinary.readouterr().out.split(b"\n")[0]


def test_formats_of_cameras_become_planes_of_the_same_depth() -> None:
    found = {name: nearest_format(LAYOUTS[name]) for name in ("p010le", "p210le", "nv16", "yuvj422p")}
    assert found == {"p010le": "yuv420p10le", "p210le": "yuv422p10le", "nv16": "yuv422p", "yuvj422p": "yuv422p"}


@pytest.mark.slow
def test_a_recording_is_complete_before_the_disk_is_full(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clip, left = clipmaker.write(tmp_path / "in.mp4"), iter([*[1 << 30] * 8, *[1 << 20] * 99])
    monkeypatch.setattr(relay, "_room", lambda _: next(left))
    assert run(["live", str(clip), "-o", str(tmp_path / "out.mp4"), *PLAIN]) == 4
    assert len(clipmaker.decoded(tmp_path / "out.mp4")) == 8
