"""What users see of the strips that a crop borrows, and where a run keeps a plain crop instead."""

import json
from dataclasses import replace

import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.rendering.renderer import FrameRenderer
from stabilize.settings import RenderConfig
from stabilize.storage.motion_file import load_motion, save_motion
from stabilize.storage.path_file import load_path
from stabilize.video.probe import probe
from stabilize.video.span import Span
from tests.released.saved import SAVED
from tests.stabilize.jolted_clip import (
    FRAMES,
    HEIGHT,
    JOLTS,
    NEUTRAL,
    TIGHT,
    WIDTH,
    jolted_frames,
    planes_of,
    write_jolted,
)
from tests.stabilize.note_kinds import kinds

pytestmark = pytest.mark.slow
LOSSLESS = ("--codec", "ffv1")
PLAIN = ("--max-borrow", "0")


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    return write_jolted(tmp_path_factory.mktemp("jolted") / "jolted.mkv")


@pytest.fixture(scope="module")
def motion(video):
    assert run(["analyze", str(video), "-q"]) == 0
    return video.with_name("jolted_motion.npz")


@pytest.fixture(scope="module")
def path(video, motion):
    assert run(["solve", str(motion), *TIGHT, "-q"]) == 0
    file = video.with_name("jolted_path.npz")
    assert load_path(file)[0].borrows
    return file


@pytest.fixture
def record(cli):
    def run_for_json(*words):
        result = cli(*words, "--json")
        assert result.code == 0, result.err
        return json.loads(result.out)

    return run_for_json


def note_kinds(record):
    return [note["kind"] for note in record["notes"]]


def test_the_report_and_the_mask_agree_on_the_borrowed_area(video, record, tmp_path):
    report = record("run", video, *TIGHT, "-o", tmp_path / "out.mkv", "--mask", tmp_path / "mask.mkv")
    masks = planes_of(tmp_path / "mask.mkv")[:, 0]
    from_neighbours = (masks == 128).mean(axis=(1, 2))
    assert report["border"] == "crop" and report["most_borrowed"] > 0.01
    assert set(np.flatnonzero(from_neighbours)) == set(JOLTS)
    assert report["most_invented"] == pytest.approx((masks == 0).mean(axis=(1, 2)).max(), abs=0.001)
    assert report["most_borrowed"] == pytest.approx(from_neighbours.max(), abs=0.01)
    assert f"{100 * report['most_borrowed']:.1f} % borrowed" in report["verdict"]
    assert (report["borrowed"], report["most_borrowed"]) == (report["filled"], report["most_filled"])


def test_a_plain_crop_reports_no_strip_and_has_a_white_mask(video, cli, record, tmp_path):
    words = "run", video, *TIGHT, *PLAIN, "-o", tmp_path / "out.mkv", "-y"
    report = record(*words, "--mask", tmp_path / "mask.mkv")
    assert (report["borrowed"], report["most_borrowed"], report["invented"]) == (0, 0, None)
    assert (planes_of(tmp_path / "mask.mkv")[:, 0] == 255).all()
    assert "borrow" not in cli(*words).out.replace(str(tmp_path), "")


def test_the_tables_of_solve_and_render_have_a_row_of_the_borrowed_area(video, motion, path, cli, tmp_path):
    row = f"{100 * load_path(path)[1].most_borrowed:.2f} %"
    assert row in cli("solve", motion, *TIGHT, "-o", tmp_path / "path.npz").out
    assert row in cli("render", video, "--path", path, "-o", tmp_path / "out.mkv").out


def test_a_batch_reports_the_borrowed_area(video, tmp_path):
    jobs = stabilize.find_jobs([video], tmp_path, max_crop=0.02)
    (result,) = stabilize.batch(jobs, tmp_path)
    assert result.report.most_borrowed > 0.01 and "borrowed" in result.verdict


@pytest.mark.parametrize("saved", [None, "--motion", "--path"])
def test_no_strip_comes_from_outside_the_time_range(saved, record, tmp_path):
    first, last = JOLTS  # their nearest neighbours are left out
    video = write_jolted(tmp_path / "in.mkv", tinted=[*range(first), *range(last + 1, FRAMES)])
    words = "run", video, *TIGHT
    if saved:
        record("analyze", video)
        record("solve", tmp_path / "in_motion.npz", *TIGHT)
        words = "render", video, saved, tmp_path / f"in_{saved[2:]}.npz", *(TIGHT if saved == "--motion" else ())
    part = "--start", (first - 0.1) / 30, "--end", (last + 0.5) / 30
    report = record(*words, *part, *LOSSLESS, "-o", tmp_path / "out.mkv")
    planes = planes_of(tmp_path / "out.mkv")
    assert report["most_borrowed"] > 0 and len(planes) == last + 1 - first
    assert (planes[:, 1:] == NEUTRAL).all()


def test_a_segment_of_a_trimmed_video_borrows_only_within_its_time_range(tmp_path):
    first, last = JOLTS
    video = write_jolted(tmp_path / "in.mkv", tinted=[*range(first), *range(last + 1, FRAMES)])
    path, whole = stabilize.solve(stabilize.analyse(video), max_crop=0.02), probe(video)
    trimmed = replace(whole, span=Span(*path.timeline.pts[[first, last + 1]].tolist()))
    frames = list(FrameRenderer(trimmed, path, RenderConfig()).frames(slice(first - 2, first + 3)))
    assert len(frames) == 3
    assert all((frame.planes[1] == NEUTRAL).all() for frame in frames)


def test_an_uncropped_render_shows_black_instead_of_strips(video, path, record, tmp_path):
    record("render", video, "--path", path, "--uncropped", *LOSSLESS, "-o", tmp_path / "out.mkv")
    assert planes_of(tmp_path / "out.mkv")[12, 0, 8:-8, :4].max() <= 16


@pytest.mark.parametrize("options", [("--no-upscale",), ("--scale", "0.5"), ("--slow", "2"), ("--deblur",)], ids=str)
def test_other_renderings_of_a_path_borrow_too(options, video, path, record, tmp_path):
    record("render", video, "--path", path, *options, "-o", tmp_path / "out.mkv", "--mask", tmp_path / "mask.mkv")
    assert (planes_of(tmp_path / "mask.mkv")[:, 0] == 128).mean(axis=(1, 2)).max() > 0.01


def test_the_inverse_of_a_borrowing_path_restores_the_input(video, path, record, tmp_path):
    steady, restored = tmp_path / "steady.mkv", tmp_path / "restored.mkv"
    record("render", video, "--path", path, *LOSSLESS, "-o", steady)
    record("render", steady, "--path", path, "--inverse", "--video", video, *LOSSLESS, "-o", restored)
    assert np.abs(planes_of(restored)[:, 0].astype(int) - jolted_frames()).mean(axis=(1, 2)).max() < 1


def test_arrays_borrow_and_map_a_point_of_a_strip_outside_the_frame():
    frames = jolted_frames()
    result = stabilize.stabilize_array(frames, max_crop=0.02, max_borrow=0.05)
    assert result.path.max_borrow == 0.05 and result.report.most_borrowed > 0.01
    assert stabilize.points_to_input(result.path, 12, (0, 70))[0] < -1
    yielded = [image for _, image in stabilize.stabilize_frames(list(frames), max_crop=0.02, max_borrow=0.05)]
    np.testing.assert_array_equal(yielded, result.frames)


def test_inspect_shows_the_fill_panel_only_for_a_crop_that_borrows(video, record, tmp_path):
    words = "inspect", video, *TIGHT, "--at", "0.4", "-o", tmp_path / "sheet.png", "-y"
    assert "fill" in record(*words)["panels"]
    assert "fill" not in record(*words, *PLAIN)["panels"]


@pytest.mark.parametrize("limit", [(), PLAIN, ("--max-borrow", "0.1")], ids=str)
def test_handover_solves_a_plain_crop(limit, video, record, tmp_path):
    result = record("handover", video, *TIGHT, *limit, "-o", tmp_path / "table.json")
    rows = json.loads((tmp_path / "table.json").read_text())["frames"]
    assert min(row[f"crop_{side}"] for row in rows for side in ("left", "right", "top", "bottom")) > -1e-3
    assert ("ignored_setting" in note_kinds(result)) == ("0.1" in limit)


def test_handover_refuses_a_saved_path_that_borrows_except_for_inverse_maps(video, path, cli, tmp_path):
    result = cli("handover", video, "--path", path, "-o", tmp_path / "camera.gcsv", "-o", tmp_path / "table.csv")
    assert result.code == 2 and "--max-borrow 0" in result.err and not list(tmp_path.iterdir())
    assert cli("handover", video, "--path", path, "--inverse", "-o", tmp_path / "map.%04d.png").code == 0


@pytest.mark.parametrize(
    "options",
    [("--full-frame",), ("--border", "black"), ("--solver", "online"), ("--hyperlapse", "2"), ("--stereo", "sbs")],
    ids=str,
)
def test_a_limit_without_effect_gives_a_warning_and_zero_does_not(options, video, record, tmp_path):
    for limit, warnings in (("0.1", 1), ("0", 0)):
        report = record("run", video, *TIGHT, *options, "--max-borrow", limit, "-o", tmp_path / "out.mkv", "-y")
        assert report["most_borrowed"] == 0 and note_kinds(report).count("ignored_setting") == warnings


def test_video_with_alpha_gets_a_plain_crop(tmp_path):
    video = write_jolted(tmp_path / "alpha.mkv", pix_fmt="yuva444p")
    for options, expected in (({}, []), ({"max_borrow": 0.1}, ["ignored_setting"])):
        report = stabilize.stabilize_video(video, tmp_path / "out.mkv", max_crop=0.02, overwrite=True, **options)
        assert report.most_borrowed == 0
        assert [kind for kind in kinds(report.notes) if kind in ("ignored_setting", "edges_unmeasured")] == expected


@pytest.mark.parametrize("options", [("--model", "similarity"), ("--lock-at", "0")], ids=str)
def test_a_run_for_measuring_refuses_a_limit_and_has_a_plain_crop(options, video, cli, record, tmp_path):
    words = "run", video, *TIGHT, *options, "-o", tmp_path / "out.mkv", "-y"
    refused = cli(*words, "--max-borrow", "0.1")
    assert refused.code == 2 and "--max-borrow" in refused.err and options[0] in refused.err
    assert record(*words)["most_borrowed"] == record(*words, *PLAIN)["most_borrowed"] == 0


def test_an_option_of_filled_borders_only_warns_with_a_crop(video, motion, record, tmp_path):
    words = "solve", motion, "--video", video, "-o", tmp_path / "path.npz", "-y"
    for option in (("--max-fill", "0.1"), ("--max-invented", "0.1")):
        assert "ignored_setting" in note_kinds(record(*words, *option))
        assert "ignored_setting" not in note_kinds(record(*words, *option, "--full-frame"))
    assert "ignored_setting" in note_kinds(record("run", video, "--no-stretch", "-o", tmp_path / "out.mkv"))


def test_live_video_and_spheres_accept_only_zero(video, cli, tmp_path):
    sphere = SAVED / "a7096bb" / "sphere.mp4"
    for words in (("live", video), ("run", sphere, "--end", "0.2", "--projection", "equirect")):
        refused = cli(*words, "--max-borrow", "0.1", "-o", tmp_path / "out.mp4", "-y")
        assert refused.code == 2 and "--max-borrow" in refused.err
        assert cli(*words, *PLAIN, "-o", tmp_path / "out.mp4", "-y").code == 0


def test_a_log_alone_refuses_a_limit(video, cli, tmp_path):
    refused = cli("run", video, "--flow", "none", "--max-borrow", "0.1", "-o", tmp_path / "out.mkv")
    assert refused.code == 2 and "--max-borrow" in refused.err


def test_an_earlier_motion_gets_a_plain_crop_and_a_note_where_that_costs_something(video, motion, record, tmp_path):
    loaded, origin = load_motion(motion)
    save_motion(replace(loaded, edge_change=None), tmp_path / "old.npz", origin)
    words = "solve", tmp_path / "old.npz", "--video", video, "-o", tmp_path / "path.npz", "-y"
    assert "edges_unmeasured" in note_kinds(record(*words, *TIGHT))
    assert load_path(tmp_path / "path.npz")[0].max_borrow == 0
    assert "edges_unmeasured" not in note_kinds(record(*words, *TIGHT, *PLAIN))
    assert "edges_unmeasured" not in note_kinds(record(*words, "--max-crop", "0.5"))
    assert "ignored_setting" in note_kinds(record(*words, "--max-borrow", "0.1"))


@pytest.mark.parametrize("options", [("--tripod",), ("--aspect", "3:2"), ("--zoom", "static")], ids=str)
def test_other_framings_borrow_too(options, video, record, tmp_path):
    report = record("run", video, *TIGHT, *options, "-o", tmp_path / "out.mkv", "--mask", tmp_path / "mask.mkv")
    assert report["most_borrowed"] > 0.01 and (planes_of(tmp_path / "mask.mkv")[24, 0] == 128).any()


def test_no_strip_comes_from_outside_the_active_area(record, tmp_path):
    video = write_jolted(tmp_path / "in.mkv", tinted_rim_px=8)
    area = "--active-area", f"8,8,{WIDTH - 16},{HEIGHT - 16}", "--remove-bars"
    assert record("run", video, *TIGHT, *area, *LOSSLESS, "-o", tmp_path / "out.mkv")["most_borrowed"] > 0.01
    assert (planes_of(tmp_path / "out.mkv")[:, 1:] == NEUTRAL).all()
