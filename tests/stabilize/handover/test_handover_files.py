"""What is written for editors, read by other means and applied to the filmed frames, is what `render` writes."""

import csv
import json
import os
import shutil
import sys
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
import pytest
from scipy.integrate import cumulative_trapezoid

from stabilize.errors import UsageError
from stabilize.gyro.lens import load_lens
from stabilize.gyro.readers import read_log
from stabilize.handover.mlt import check_video_name, project_rate
from stabilize.terminal.installing import install_command
from stabilize.video.metadata.recording_time import timecode_frames
from tests.short_clips import CLIPS
from tests.stabilize.handover.conftest import (
    FRAMES,
    RIGID,
    Case,
    Cases,
    distance_px,
    exit_code,
    luma,
    melt,
    program,
    stabilize,
)
from tests.stabilize.video.clipmaker import write

slow = pytest.mark.slow
SAME_PX = 0.02
MELT_PX = 0.3  # MLT converts to RGB and interpolates bilinearly
SHAPES = ["rigid", pytest.param("turned", marks=slow), "square"]
READ: dict[str, Any] = {"flags": cv2.INTER_CUBIC, "borderMode": cv2.BORDER_REPLICATE}


def by_stmap(file: Path, picture: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """As Nuke's STMap reads it, and where blue says that it is well inside."""
    if file.suffix == ".png":
        rgb = (np.asarray(cv2.imread(str(file), cv2.IMREAD_UNCHANGED))[..., ::-1] / 65535).astype(np.float32)
    else:
        with av.open(str(file)) as container:
            rgb = next(container.decode(video=0)).to_ndarray().astype(np.float32)
    x, y = rgb[..., 0] * picture.shape[1] - 0.5, (1 - rgb[..., 1]) * picture.shape[0] - 0.5
    made = cv2.remap(picture, x, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
    return made, cv2.erode(rgb[..., 2], np.ones((7, 7))) == 1


def pinned(case: Case, corners: Any, sources: Any = None) -> list[np.ndarray]:
    """The filmed frames with their corners (n, 4, 2) at these places, from the upper left edge."""
    height, width = case.filmed.shape[1:]
    sources = np.array([[0, 0], [width, 0], [0, height], [width, height]] if sources is None else sources, np.float32)
    pins = [cv2.getPerspectiveTransform(sources - 0.5, one - 0.5) for one in np.ascontiguousarray(corners, np.float32)]
    size = case.steady.shape[:0:-1]
    return [cv2.warpPerspective(frame, pin, size, **READ) for frame, pin in zip(case.filmed, pins, strict=True)]


def transformed(case: Case, *columns: Any) -> list[np.ndarray]:
    """The filmed frames by x, y, clockwise degrees and scale about their centres."""
    made, (own, size) = [], (np.array(one.shape[:0:-1]) for one in (case.filmed, case.steady))
    for frame, x, y, degrees, scale in zip(case.filmed, *columns, strict=True):
        matrix = cv2.getRotationMatrix2D(tuple((own - 1) / 2), -degrees, scale)
        matrix[:, 2] += np.add((x, y), (size - own) / 2)
        made.append(cv2.warpAffine(frame, matrix, tuple(size), **READ))
    return made


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["exr", "png"])
@pytest.mark.parametrize("kind", ["mesh", *(pytest.param(k, marks=slow) for k in ("square", "rotation", "expanded"))])
@pytest.mark.ci_cases("mesh-exr", "rotation-png", "expanded-png")
def test_stmaps_make_the_rendered_frames(cases: Cases, tmp_path: Path, kind: str, suffix: str) -> None:
    case = cases(kind)
    case.handed(tmp_path / f"map.%03d.{suffix}")
    for number, (filmed, steady) in enumerate(zip(case.filmed, case.steady, strict=True), start=1):
        made, inside = by_stmap(tmp_path / f"map.{number:03}.{suffix}", filmed)
        if kind == "expanded":  # Where a frame touches the canvas's edge, the black that it blends with is not mapped.
            inside = np.pad(inside[2:-2, 2:-2], 2)
        assert inside.mean() > 0.7 if kind == "expanded" else inside.all()
        assert np.abs(made.astype(int) - steady)[inside].max() <= 1


@pytest.mark.slow
def test_older_stmaps_beyond_the_last_frame_are_named(cases: Cases, tmp_path: Path, capsys) -> None:
    case = cases("mesh")
    (tmp_path / "999.png").write_bytes(b"older")
    capsys.readouterr()
    case.handed(tmp_path / "%d.png", "--overwrite", "--json")
    assert "stale_images" in [note["kind"] for note in json.loads(capsys.readouterr().out)["notes"]]


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["mesh", pytest.param("rotation", marks=slow)])
def test_inverse_stmaps_lead_each_pixel_back(cases: Cases, tmp_path: Path, kind: str) -> None:
    case = cases(kind)
    case.handed(tmp_path / "%d.png", "--inverse")
    made = [by_stmap(tmp_path / f"{number}.png", steady)[0] for number, steady in enumerate(case.steady, start=1)]
    assert distance_px(np.array(made)[:, 20:-20, 35:-35], case.filmed[:, 20:-20, 35:-35]) < 0.05


@pytest.mark.slow_after_first
@pytest.mark.parametrize("kind", SHAPES)
def test_tables_have_the_correction_and_the_cameras_path(cases: Cases, tmp_path: Path, kind: str) -> None:
    case = cases(kind)
    lines = case.handed(tmp_path / "a.csv", "-o", tmp_path / "a.json").read_text().splitlines()
    rows = [{name: float(cell) for name, cell in row.items()} for row in csv.DictReader(lines)]
    assert json.loads((tmp_path / "a.json").read_text())["frames"] == rows
    column = {name: np.array([row[name] for row in rows]) for name in rows[0]}
    moved = transformed(case, *(column[name] for name in ("shift_x_px", "shift_y_px", "rotation_deg", "scale")))
    assert distance_px(moved, case.steady) < SAME_PX
    corners = np.array([list(row.values())[13:21] for row in rows]).reshape(-1, 4, 2)
    assert distance_px(pinned(case, corners), case.steady) < SAME_PX
    size, output_size = np.array(case.filmed.shape[:0:-1]), np.array(case.steady.shape[:0:-1])
    square, middles = np.float32([[0, 0], [1, 0], [1, 1], [0, 1]]), np.array([[0, 0.5], [1, 0.5], [0.5, 0], [0.5, 1]])
    for row in rows:
        names = "upper_left", "upper_right", "lower_right", "lower_left"
        pin = np.float32([[row[f"{name}_x_px"], row[f"{name}_y_px"]] for name in names] / output_size)
        left, right, top, bottom = cv2.perspectiveTransform(middles[None], cv2.getPerspectiveTransform(pin, square))[0]
        crop = [row[f"crop_{edge}"] for edge in ("left", "right", "top", "bottom")]
        np.testing.assert_allclose(crop, [left[0], 1 - right[0], top[1], 1 - bottom[1]], atol=0.5 / size.min())
    frames, window = case.filmed.astype(np.float32), cv2.createHanningWindow(case.filmed.shape[:0:-1], cv2.CV_32F)
    scene = np.array([cv2.phaseCorrelate(frames[i] * window, frames[i + 1] * window)[0] for i in range(FRAMES - 1)])
    camera = np.diff([column["camera_x_px"], column["camera_y_px"]]).T
    assert np.linalg.norm(camera + scene) < 0.3 * np.linalg.norm(scene), "the camera moves against the scene"


@pytest.mark.slow
def test_the_json_names_the_video_relative_to_itself(cases: Cases, tmp_path: Path) -> None:
    video = cases("mesh").video
    stabilize("handover", video.absolute(), "--end", 0.2, "-o", tmp_path / "a.json")
    name = Path(json.loads((tmp_path / "a.json").read_text())["video"])
    assert not name.is_absolute() and (tmp_path / name).samefile(video)


@pytest.mark.slow
def test_a_part_has_the_numbers_of_its_frames_in_the_file(cases: Cases, tmp_path: Path) -> None:
    stabilize("handover", cases("mesh").video, "--start", 0.6, "-o", tmp_path / "%d.png", "-o", tmp_path / "a.json")
    first = json.loads((tmp_path / "a.json").read_text())["frames"][0]
    assert (first["frame"], first["time_s"]) == (19, 0.6)
    assert sorted(int(file.stem) for file in tmp_path.glob("*.png")) == list(range(19, FRAMES + 1))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("kind", SHAPES)
def test_tcl_reads_the_nodes_for_nuke(cases: Cases, tmp_path: Path, kind: str) -> None:
    case = cases(kind)
    case.handed(tmp_path / "a.nk")
    (tmp_path / "nuke.tcl").write_text("""proc stack {n} {}; proc push {node} {}
        proc CornerPin2D {knobs} { foreach i {1 2 3 4} {
            puts [dict get $knobs from$i]; foreach curve [dict get $knobs to$i] { puts $curve } } }
        proc Crop {knobs} { puts [dict get $knobs box] }
        source a.nk""")
    *lines, box = (line.split() for line in program("tclsh", "nuke.tcl", folder=tmp_path).splitlines())
    curves = [line[2:] for line in lines if line[:2] == ["curve", "x1"]]
    sources, corners = np.array(lines[::3], float), np.array(curves, float).T.reshape(FRAMES, 4, 2)
    sources[:, 1], corners[..., 1] = case.filmed.shape[1] - sources[:, 1], case.steady.shape[1] - corners[..., 1]
    assert tuple(map(int, box)) == (0, 0, *case.steady.shape[:0:-1])
    assert distance_px(pinned(case, corners, sources), case.steady) < SAME_PX


@pytest.mark.slow
def test_the_script_for_after_effects_runs_against_a_stand_in(cases: Cases, tmp_path: Path) -> None:
    case = cases("square")
    stand_in = """const seen = {}, nothing = () => {};
        class File { exists = true; constructor(name) { seen.file = decodeURI(name); } }
        class ImportOptions {}
        const property = (name) => ({ property, addProperty: property, setValue: nothing,
            setValuesAtTimes(times, values) { seen.times = times; seen[name] = values; } });
        const addComp = (name, ...size) => (seen.size = size, { layers: { add: property }, openInViewer: nothing });
        const app = { beginUndoGroup: nothing, endUndoGroup: () => console.log(JSON.stringify(seen)),
            project: { importFile: () => ({}), items: { addComp } } };\n"""
    seen = json.loads(program("node", "-e", stand_in + case.handed(tmp_path / "a.jsx").read_text("ascii")))
    assert seen["file"] == str(case.video) and seen["size"][:3] == [180, 180, 1]
    assert seen["times"] == pytest.approx(np.arange(FRAMES) / 30, abs=1e-6)
    corners = np.stack([seen[f"ADBE Corner Pin-000{number}"] for number in (1, 2, 3, 4)], axis=1)
    assert distance_px(pinned(case, corners), case.steady) < SAME_PX


@slow
@pytest.mark.skipif("BPY_PYTHON" not in os.environ, reason="BPY_PYTHON names a Python that has Blender's module bpy")
@pytest.mark.parametrize("kind", SHAPES)
def test_blender_renders_the_same_and_reads_stmaps(cases: Cases, tmp_path: Path, kind: str) -> None:
    case = cases(kind)
    script = f"""{case.handed(tmp_path / "a.py", "-o", tmp_path / "%d.exr").read_text()}
import numpy, os
scene.render.filepath = os.path.abspath("frame")
bpy.ops.render.render(animation=True, scene=scene.name)
numpy.save("tracks", [[one.co[:] for one in track.markers] for track in scene.active_clip.tracking.tracks])
image = bpy.data.images.load(os.path.abspath("9.exr"))
numpy.save("stmap", numpy.reshape(image.pixels[:], (image.size[1], -1, 4)))
"""
    program(os.environ["BPY_PYTHON"], "-c", script, folder=tmp_path)
    grays = np.array([cv2.imread(str(file), cv2.IMREAD_GRAYSCALE) for file in sorted(tmp_path.glob("frame*.png"))])
    found_px = distance_px(np.rint(16 + grays * (219 / 255)).astype(np.uint8), case.steady)
    print(f"Blender, {kind}: {found_px:.3f} px from the render")
    assert found_px < 0.15
    corners = np.load(tmp_path / "stmap.npy")[[-1, -1, 0, 0], [0, -1, 0, -1], :2]  # half a pixel inside the tracks
    assert np.abs((np.load(tmp_path / "tracks.npy")[:, 8] - corners) * case.filmed.shape[:0:-1]).max() < 0.55


@pytest.mark.slow
def test_melt_renders_the_same(cases: Cases, tmp_path: Path) -> None:
    case = cases("square")  # a rotation tag, and another aspect ratio
    assert distance_px(melt(case.handed(tmp_path / "a.mlt")), case.steady) < MELT_PX


@slow
def test_melt_renders_a_part_of_a_clip_with_dropped_frames(cases: Cases, tmp_path: Path) -> None:
    video, rendered = tmp_path / "<a> & 'é'.mp4", tmp_path / "a.mp4"
    program("ffmpeg", "-i", cases("rigid").video, "-vf", "select='mod(n+1,5)'", "-vsync", "vfr", video)
    stabilize("handover", video, "--start", 0.2, *RIGID, "-o", tmp_path / "a.mlt")
    stabilize("run", video, "--start", 0.2, *RIGID, "-o", rendered, "--crf", 0, "--set", "encode.preset=ultrafast")
    made, steady = melt(tmp_path / "a.mlt"), luma(rendered)
    nearest = [int(np.argmin([cv2.norm(frame, other) for other in steady])) for frame in made]
    assert nearest == sorted(nearest) and (nearest[0], nearest[-1]) == (0, len(steady) - 1)
    assert distance_px(made, steady[nearest]) < MELT_PX


@pytest.mark.parametrize(
    ("average", "rate"), [("44460000/1481999", "30"), ("2997/100", "30000/1001"), ("29", "29"), ("25/2", "25/2")]
)
def test_a_measured_average_becomes_a_rate_that_projects_have(average: str, rate: str) -> None:
    assert project_rate(Fraction(average)) == Fraction(rate)


@pytest.mark.parametrize("name", ["a\x1b.mp4", "a\udcff.mp4"])
def test_a_name_that_xml_cannot_store_is_refused(name: str) -> None:
    with pytest.raises(UsageError, match="rename it"):
        check_video_name(Path(name))


@pytest.mark.parametrize(
    ("timecode", "rate", "frames"),
    [
        ("01:00:00:00", 24, 86_400),
        ("01:00:00:70", 100, 360_070),
        ("01:00:00:070", 120, 432_070),
        ("01:00:00:239", 240, 864_239),
        ("00:01:00;02", 30, 1800),
        ("01:00:00;00", 30, 107_892),
        ("01:00:00;00", 60, 2 * 107_892),
        ("01:00:00;000", 120, 4 * 107_892),
        ("01:00:00:70", 30, 0),
        ("noon", 30, 0),
    ],
)
def test_timecodes_are_counted_at_the_rate_of_the_video(timecode: str, rate: int, frames: int) -> None:
    assert timecode_frames(timecode, rate) == frames


@pytest.mark.slow
def test_a_timeline_at_a_high_frame_rate_starts_at_its_timecode(cases: Cases, tmp_path: Path) -> None:
    otio, video = pytest.importorskip("opentimelineio"), tmp_path / "fast.mov"
    program("ffmpeg", "-r", 120, "-i", cases("rigid").video, "-frames", 3, "-timecode", "01:00:00:60", video)
    stabilize("handover", video, "-o", tmp_path / "a.otio")
    (clip,) = otio.adapters.read_from_file(str(tmp_path / "a.otio")).find_clips()
    assert clip.source_range.start_time.to_seconds() == 3600.5


def test_a_portrait_project_follows_the_conventions_of_gyroflow(cases: Cases, tmp_path: Path) -> None:
    case = cases("square")  # players rotate it by 270 degrees clockwise
    stabilize("handover", case.video, "--motion", case.motion, "-o", tmp_path / "a.gyroflow", "--focal", 300)
    project = json.loads((tmp_path / "a.gyroflow").read_text())
    output = project["output"]
    assert project["video_info"]["rotation"] == 90 and project["stabilization"]["adaptive_zoom_window"] > 0
    assert (output["output_width"], output["output_height"], output["codec"]) == (180, 320, "H.264/AVC")
    assert output["bitrate"] > 0 and output["output_folder"] == f"{tmp_path.as_uri()}/"
    assert output["output_filename"] == f"{case.video.stem}_gyroflow.mp4"


def test_opentimelineio_reads_the_timeline(cases: Cases, tmp_path: Path) -> None:
    otio, case = pytest.importorskip("opentimelineio"), cases("rigid")
    (clip,) = otio.adapters.read_from_file(str(case.handed(tmp_path / "a.otio"))).find_clips()
    assert clip.media_reference.target_url == str(case.video) and clip.duration().to_seconds() == FRAMES / 30
    keys = {
        one["Parameter ID"][14:]: np.array([one["Key Frames"][str(frame)]["Value"] for frame in range(FRAMES)])
        for one in clip.effects[0].metadata["Resolve_OTIO"]["Parameters"]
    }
    moved = transformed(case, keys["Pan"] * 320, -keys["Tilt"] * 180, -keys["RotationAngle"], keys["ZoomX"])
    assert distance_px(moved, case.steady) < SAME_PX


def test_a_missing_opentimelineio_is_named_before_any_export(tmp_path: Path, monkeypatch, capsys) -> None:
    monkeypatch.setitem(sys.modules, "opentimelineio", None)
    video = write(tmp_path / "clip.mp4")
    assert exit_code("handover", video, "-o", tmp_path / "a.nk", "-o", tmp_path / "a.otio") == 2
    assert install_command("opentimelineio") in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == [video]


@pytest.mark.skipif(sys.platform != "linux", reason="not applicable: file names are always Unicode")
def test_a_name_that_a_timeline_cannot_store_is_refused(tmp_path: Path) -> None:
    video = write(tmp_path / "clip.mp4").rename(tmp_path / "a\udcff.mp4")
    assert exit_code("handover", video, "-o", tmp_path / "a.otio") == 2
    assert list(tmp_path.iterdir()) == [video]


@slow
def test_a_timeline_has_each_shot_at_its_timecode_with_sound(tmp_path: Path) -> None:
    otio, video = pytest.importorskip("opentimelineio"), tmp_path / "cut.mov"
    graph = "[0]trim=0:1,scale=320:180[a];[1]trim=0:1,scale=320:180,vflip,negate[b];[a][b]concat,fps=30;sine=d=2"
    inputs = ["-i", CLIPS / "handheld.mp4", "-i", CLIPS / "walk.mp4"]
    program("ffmpeg", *inputs, "-filter_complex", graph, "-timecode", "10:00:00:05", video)
    stabilize("handover", video, "-o", tmp_path / "a.otio")
    tracks = otio.adapters.read_from_file(str(tmp_path / "a.otio")).tracks
    starts = {track.kind: [clip.source_range.start_time.to_timecode() for clip in track] for track in tracks}
    assert starts == {kind: ["10:00:00:05", "10:00:01:05"] for kind in ("Video", "Audio")}


@slow
@pytest.mark.parametrize("use", ["auto", "off"])
def test_the_log_for_gyroflow_turns_as_the_picture_does(handheld: Path, tmp_path: Path, use: str) -> None:
    stabilize("handover", handheld, "-o", tmp_path / "a.gyroflow", "--set", f"gyro.use={use}")
    project = json.loads((tmp_path / "a.gyroflow").read_text())
    (tmp_path / "lens.json").write_text(json.dumps(project["calibration_data"]))
    log, focal_px = read_log(project["gyro_source"]["filepath"]), load_lens(tmp_path / "lens.json").K[0, 0]
    assert project["videofile"] == str(handheld) and log.R_cam_gyro is not None
    frames, middle = luma(handheld), np.array([[[319.5, 179.5]]], np.float32)
    pairs = range(len(frames) - 1)
    found = [cv2.calcOpticalFlowPyrLK(frames[i], frames[i + 1], middle, middle + 0, winSize=(91, 91))[0] for i in pairs]
    scene = (np.array(found) - middle).reshape(-1, 2)
    angles = cumulative_trapezoid(log.gyro_rad_s @ log.R_cam_gyro.T, log.time_s, axis=0, initial=0)
    pitch, yaw, _ = (np.diff(np.interp(np.arange(len(frames)) / 30, log.time_s, axis)) for axis in angles.T)
    left = np.linalg.norm(focal_px * np.column_stack([-yaw, pitch]) - scene) / np.linalg.norm(scene)
    print(f"gcsv, gyro.use={use}: leaves {left:.3f} of the picture's motion")
    assert left < 0.1


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("words", "code", "said"),
    [
        ("-o a.xyz", 2, "unknown file extension"),
        ("-o a.exr", 2, "stmap.%04d.exr"),
        ("-o b.jsx --inverse", 2, "for STmaps"),
        ("--trf text", 2, "no effect"),
        ("--set decode.stereo=sbs", 2, "3-D video cannot be exported"),
        ("--set render.hyperlapse=4", 2, "hyperlapse"),
        ("-o a.nk", 2, "two outputs would both be written"),
        ("-o clip.csv -y", 2, "mistaken for the video's gyroscope log"),
        ("-o mine.py", 4, "already exists"),
        ("-o no/%d.png", 4, "folder does not exist"),
    ],
)
def test_one_wrong_output_and_nothing_is_written(cases, tmp_path, monkeypatch, capsys, *, words, code, said) -> None:
    monkeypatch.chdir(tmp_path)
    shutil.copy(cases("mesh").video, "clip.mp4")
    Path("mine.py").write_text("mine")
    assert exit_code("handover", "clip.mp4", "-o", "a.nk", *words.split()) == code
    assert said in capsys.readouterr().err
    assert sorted(os.listdir()) == ["clip.mp4", "mine.py"] and Path("mine.py").read_text() == "mine"
