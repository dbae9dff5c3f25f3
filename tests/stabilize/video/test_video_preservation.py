"""What cameras put into a file is kept, converted or named as lost, in every container, as the documents say.

The table in docs/reference/files.md comes from the descriptions of formats from which a run names losses.
`python -m tests.stabilize.video.test_video_preservation` writes it anew.
"""

import re
from contextlib import suppress
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from av.codec.codec import UnknownCodecError

from stabilize.settings import DecodeConfig
from stabilize.video.encode.losses import check_retention
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.track_plan import check_tracks
from stabilize.video.metadata.projection import with_projection
from stabilize.video.metadata.stereo import with_stereo
from stabilize.video.probe import MediaInfo, probe
from tests.products import every_value_once
from tests.stabilize.video.camera_files import CODEC_NAMES, THINGS, Thing
from tests.stabilize.video.transcoding import rewrite

PAGE = Path(__file__).parents[3] / "docs/reference/files.md"
TABLE = re.compile(r"(?<=<!-- table -->\n).*(?=\n<!-- end of table -->)", re.DOTALL)
SUFFIXES = (".mp4", ".mov", ".mkv", ".webm", ".ts", ".avi", ".flv", ".3gp")


@pytest.fixture(scope="module")
def sources(tmp_path_factory: pytest.TempPathFactory) -> dict[Thing, Path]:
    return write_sources(tmp_path_factory.mktemp("cameras"))


def write_sources(folder: Path) -> dict[Thing, Path]:
    """One file for each way to write one, except those for which this FFmpeg has no encoder."""
    written: dict[object, Path] = {}
    for number, thing in enumerate(THINGS):
        if thing.write not in written:
            place = folder / str(number)
            place.mkdir()
            with suppress(UnknownCodecError):
                written[thing.write] = thing.write(place)
    return {thing: written[thing.write] for thing in THINGS if thing.write in written}


def said(thing: Thing, info: MediaInfo, suffix: str) -> str:
    """What the product says becomes of a thing."""
    info = with_projection(info, DecodeConfig(), flat=False)
    plan = plan_output(with_stereo(info, DecodeConfig()), Path(f"out{suffix}"))
    if thing.what == "rotation":
        return "kept" if plan.container.rotation else "applied"
    if thing.what in ("audio", "subtitle", "data", "video"):
        (track,) = (of for of in check_tracks(plan.info, plan.container) if of.track.kind == thing.what)
        return "kept" if track.reason is None else CODEC_NAMES[track.codec] if track.codec else "lost"
    kept = {fate.what: fate.is_kept for fate in check_retention(plan.info, plan.container, plan.encoding)}
    return "kept" if not thing.what or kept[thing.what] else "lost"


def table(sources: dict[Thing, Path]) -> str:
    """Lines in Markdown."""
    lines = [f"| input | {' | '.join(SUFFIXES)} |", "|" + " --- |" * (len(SUFFIXES) + 1)]
    for thing, source in sources.items():
        info = probe(source)
        lines.append(f"| {thing.name} | {' | '.join(said(thing, info, suffix) for suffix in SUFFIXES)} |")
    return "\n".join(lines)


@pytest.mark.slow
@pytest.mark.parametrize(
    "thing, suffix",
    # CI tries every kind of data in the default container, and in one more.
    [*product(THINGS, [".mp4"]), *every_value_once(product(THINGS, (one for one in SUFFIXES if one != ".mp4")))],
    ids=lambda value: getattr(value, "name", value),
)
def test_a_file_holds_what_the_product_says(
    tmp_path: Path, sources: dict[Thing, Path], thing: Thing, suffix: str
) -> None:
    if thing not in sources:
        pytest.skip("this FFmpeg has no encoder for it")
    source, target = sources[thing], tmp_path / f"out{suffix}"
    writer = rewrite(source, target)
    outcome = thing.outcome(source, target)
    assert outcome == said(thing, probe(source), suffix)
    assert outcome in ("kept", "applied") or any("left out" in note or "written as" in note for note in writer.warnings)


@pytest.mark.slow
def test_the_documents_say_the_same(sources: dict[Thing, Path]) -> None:
    found = TABLE.search(PAGE.read_text(encoding="utf-8"))
    assert found is not None and set(table(sources).split("\n")) <= set(found[0].split("\n"))
    assert len(found[0].split("\n")) == len(THINGS) + 2


if __name__ == "__main__":
    with TemporaryDirectory() as folder:
        rows = table(write_sources(Path(folder)))
    PAGE.write_text(TABLE.sub(lambda _: rows, PAGE.read_text(encoding="utf-8")), encoding="utf-8")
