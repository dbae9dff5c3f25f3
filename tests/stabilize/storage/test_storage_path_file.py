"""Paths are saved and loaded; other files are refused."""

import json
import zipfile
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from stabilize.core.source import Fingerprint
from stabilize.errors import MotionError
from stabilize.path.measure import SolvedPath
from stabilize.path.similarity import SimilarityPath
from stabilize.storage.motion_file import save_motion
from stabilize.storage.path_file import load_path, path_digest, save_path
from tests.stabilize.storage.random_paths import EVIDENCE, FRAMES, rotation_path, similarity_path

SOURCE = Fingerprint(12, "ab" * 32)
type Header = dict[str, Any]
type Change = Callable[[Header, dict[str, Any]], object]


def corrected_path() -> SimilarityPath:
    return replace(similarity_path(), correction=rotation_path().correction)


PATHS: dict[str, Callable[[], SolvedPath]] = {
    "similarity": similarity_path,
    "corrected lens": corrected_path,
    "full frame": lambda: replace(similarity_path(), border="mirror"),
    "expanded": lambda: replace(similarity_path(), border="fill", margin=(24, 10)),
    "rotation": rotation_path,
    "borrowing": lambda: replace(similarity_path(), max_borrow=0.04),
}
kinds = pytest.mark.parametrize("kind", PATHS)


def _save(kind: str, folder: Path) -> Path:
    save_path(PATHS[kind](), EVIDENCE, folder / "path.npz", SOURCE)
    return folder / "path.npz"


@pytest.mark.slow_after_first
@kinds
def test_saved_path_gives_the_same_fields(kind: str, tmp_path: Path) -> None:
    path = PATHS[kind]()
    loaded, evidence, source = load_path(_save(kind, tmp_path))
    assert evidence == EVIDENCE and source == SOURCE
    assert loaded.geometry == path.geometry and loaded.shots == path.shots
    assert loaded.timeline.time_base == path.timeline.time_base
    for frame in range(FRAMES):
        for time_s in (path.timeline.time_at(frame), 0.02 if frame < 4 else 0.4):
            expected_field, loaded_field = path.field(frame, time_s), loaded.field(frame, time_s)
            np.testing.assert_array_equal(expected_field.source_px, loaded_field.source_px)
    np.testing.assert_array_equal(path.width_share, loaded.width_share)
    assert (loaded.border, loaded.margin) == (path.border, path.margin)


def test_path_with_very_long_notes_can_be_loaded(tmp_path: Path) -> None:
    noisy = replace(EVIDENCE, notes=("\N{VIDEO CAMERA}" * 5000,) * 5000)
    save_path(similarity_path(), noisy, tmp_path / "path.npz")
    assert load_path(tmp_path / "path.npz")[1].notes


def _rewrite(file: Path, change: Change) -> Path:
    with np.load(file) as data:
        arrays = dict(data)
    header = json.loads(arrays.pop("header").tobytes())
    change(header, arrays)
    np.savez(file, header=np.frombuffer(json.dumps(header).encode(), np.uint8), **arrays)
    return file


def test_the_widest_strip_is_stored_and_changes_the_digest(tmp_path: Path) -> None:
    loaded = load_path(_save("borrowing", tmp_path))[0]
    assert loaded.max_borrow == 0.04
    assert path_digest(loaded) == path_digest(PATHS["borrowing"]()) != path_digest(similarity_path())


def test_a_path_of_schema_8_is_a_plain_crop_even_if_it_leaves_its_frame(tmp_path: Path) -> None:
    def as_schema_8(header: Header, arrays: dict[str, Any]) -> None:
        header["schema"] = 8
        del header["similarity"]["max_borrow"], header["evidence"]["borrowed"], header["evidence"]["most_borrowed"]
        arrays["crop_pose"][:, 2] += 0.3

    path, evidence, _ = load_path(_rewrite(_save("borrowing", tmp_path), as_schema_8))
    assert path.filled.min() > 0 and evidence == EVIDENCE
    assert path.max_borrow == 0 and not path.borrows


def _set_evidence(**parts: Any) -> Change:
    return lambda header, _: header["evidence"].update(parts)


def _set_header(**parts: Any) -> Change:
    return lambda header, _: header.update(parts)


def _set_similarity(**parts: Any) -> Change:
    return lambda header, _: header["similarity"].update(parts)


def _set_rotation(**parts: Any) -> Change:
    return lambda header, _: header["rotation"].update(parts)


def _set_lens(**parts: Any) -> Change:
    return lambda header, _: header["rotation"]["correction"]["lens"].update(parts)


def _set_correction(**parts: Any) -> Change:
    return lambda header, _: header["rotation"]["correction"].update(parts)


def _set_item(name: str, where: Any, value: Any) -> Change:
    return lambda _, arrays: arrays[name].__setitem__(where, value)


def _set_array(name: str, change: Callable[[Any], Any]) -> Change:
    return lambda _, arrays: arrays.update({name: change(arrays[name])})


CHANGES: dict[str, tuple[str, Change, str]] = {
    "kind unknown": ("similarity", _set_header(kind="spline"), "kind"),
    "kind list": ("similarity", _set_header(kind=["similarity"]), "kind"),
    "schema unknown": ("similarity", _set_header(schema=99), "schema"),
    "evidence missing": ("similarity", _set_header(evidence=None), "object"),
    "evidence string": ("similarity", _set_evidence(unmeasured="two"), "int"),
    "evidence infinite": ("similarity", _set_evidence(crop_kept=float("inf")), "finite"),
    "evidence not a number": ("similarity", _set_evidence(crop_kept=float("nan")), "finite"),
    "breathing infinite": ("similarity", _set_evidence(crop_breathing=float("inf")), "finite"),
    "crop limit negative": ("similarity", _set_evidence(crop_limit=-0.1), "finite"),
    "frames at the limit not a number": ("similarity", _set_evidence(at_crop_limit=float("nan")), "finite"),
    "border unknown": ("similarity", _set_similarity(border="glue"), "border"),
    "border list": ("similarity", _set_similarity(border=["crop"]), "border"),
    "strip too wide": ("borrowing", _set_similarity(max_borrow=0.5), "max_borrow"),
    "strip not a number": ("borrowing", _set_similarity(max_borrow=float("nan")), "max_borrow"),
    "strip string": ("borrowing", _set_similarity(max_borrow="thin"), "str"),
    "borrowed above 1": ("borrowing", _set_evidence(most_borrowed=1.5), "borrowed"),
    "margin without a border": ("expanded", _set_similarity(border="crop"), "margin"),
    "margin that leaves nothing": ("expanded", _set_similarity(margin=[-320, 0]), "margin"),
    "margin larger than half the frame": ("expanded", _set_similarity(margin=[322, 0]), "margin"),
    "margin of one number": ("expanded", _set_similarity(margin=[2]), "length 2"),
    "margin infinite": ("expanded", _set_similarity(margin=[float("inf"), 0]), "int"),
    "filled above 1": ("similarity", _set_evidence(most_filled=1.5), "filled"),
    "filled not a number": ("similarity", _set_evidence(filled=float("nan")), "filled"),
    "shake negative": ("similarity", _set_evidence(shake_before={"shift_percent": -1, "roll_deg": 0}), "shake"),
    "notes of numbers": ("similarity", _set_header(notes=[1, 2]), "object"),
    "rotation of 45 degrees": ("similarity", lambda header, _: header["geometry"].update(rotation=45), "rotation"),
    "shots overlap": ("similarity", _set_item("shot_stops", 0, 0), "shots"),
    "shots beyond the last frame": ("similarity", _set_item("shot_stops", 1, 7), "shots"),
    "shots empty": ("similarity", _set_array("shot_stops", lambda stops: stops[:0]), "shots"),
    "more shots than frames": ("similarity", _set_array("shot_stops", lambda stops: np.arange(9)), "shape"),
    "pts empty": ("similarity", _set_array("pts", lambda pts: pts[:0]), "frame"),
    "step scale zero": ("similarity", _set_item("step", 0, 0), "scale"),
    "step not a number": ("similarity", _set_item("step", 0, np.nan), "step"),
    "wobble infinite": ("similarity", _set_item("wobble", (0, 0, 0, 0), np.inf), "wobble"),
    "wobble shape": ("similarity", _set_array("wobble", lambda wobble: wobble[:, :5]), "wobble"),
    "crop pose zero": ("similarity", _set_item("crop_pose", 2, 0), "crop_pose"),
    "crop pose too large": ("similarity", _set_item("crop_pose", 2, 1e300), "crop_pose"),
    "crop pose not a number": ("similarity", _set_item("crop_pose", 2, np.nan), "crop_pose"),
    "lens model unknown": ("rotation", _set_lens(model="mirror"), "model"),
    "lens width zero": ("rotation", _set_lens(width=0), "0 x 360"),
    "lens width string": ("rotation", _set_lens(width="wide"), "str"),
    "lens focal length zero": ("rotation", _set_lens(K=[[0, 0, 0], [0, 0, 0], [0, 0, 1]]), "camera matrix"),
    "lens coefficient too large": ("rotation", _set_lens(coefficients=[1e300, 0, 0, 0]), "coefficient of 1e[+]300"),
    "too many lens coefficients": ("rotation", _set_lens(coefficients=[0.0] * 1000), "coefficients"),
    "focal length zero": ("rotation", _set_correction(focal=0), "focal"),
    "focal length not a number": ("rotation", _set_correction(focal=float("nan")), "focal"),
    "share of the correction above 1": ("rotation", _set_correction(share=1.5), "strength"),
    "by_columns string": ("rotation", _set_rotation(by_columns="perhaps"), "bool"),
    "zoom zero": ("rotation", _set_item("zoom", 0, 0), "zoom"),
    "zoom not a number": ("rotation", _set_item("zoom", 0, np.nan), "zoom"),
    "wobble of a rotation infinite": ("rotation", _set_item("wobble", (0, 0, 0, 0), np.inf), "wobble"),
    "virtual camera angle too large": ("rotation", _set_item("virtual", (0, 0), 1e9), "virtual"),
    "orientation not a number": ("rotation", _set_item("orientation", (0, 0), np.nan), "orientation"),
    "line rotation infinite": ("rotation", _set_item("line_turn", (0, 3, 1), np.inf), "line_turn"),
    "line shift too large": ("rotation", _set_item("line_shift", (0, 3, 1), 5), "line_shift"),
    "line rotation shape": ("rotation", _set_array("line_turn", lambda turn: turn[:, :5]), "line_turn"),
    "shots of rotations overlap": ("rotation", _set_item("shot_stops", 0, 0), "shots"),
    "array missing": ("similarity", lambda _, arrays: arrays.pop("crop_pose"), "crop_pose"),
}


@pytest.mark.slow_after_first
@pytest.mark.timeout(10)
@pytest.mark.parametrize("kind, change, message", CHANGES.values(), ids=CHANGES.keys())
def test_valid_archive_with_invalid_path_is_refused(kind: str, change: Change, message: str, tmp_path: Path) -> None:
    with pytest.raises(MotionError, match=message):
        load_path(_rewrite(_save(kind, tmp_path), change))


@pytest.mark.slow_after_first
@kinds
def test_rewritten_path_without_changes_is_loaded(kind: str, tmp_path: Path) -> None:
    """Otherwise the test above would not prove anything."""
    assert load_path(_rewrite(_save(kind, tmp_path), lambda *_: None))[1] == EVIDENCE


@pytest.mark.slow
@kinds
@pytest.mark.ci_cases("similarity", "rotation")
def test_damaged_byte_is_detected_or_harmless(kind: str, tmp_path: Path) -> None:
    whole, rng = _save(kind, tmp_path).read_bytes(), np.random.default_rng(0)
    file, fields = tmp_path / "damaged.npz", PATHS[kind]().field(1, 0.0).source_px
    for position, flip in zip(rng.integers(0, len(whole), 200), rng.integers(1, 256, 200), strict=True):
        damaged = bytearray(whole)
        damaged[position] ^= int(flip)
        file.write_bytes(damaged)
        try:
            loaded = load_path(file)[0]
        except MotionError:
            continue
        np.testing.assert_array_equal(loaded.field(1, 0.0).source_px, fields)


@pytest.mark.slow
@kinds
@pytest.mark.ci_cases("similarity", "corrected lens", "full frame", "expanded")
def test_damaged_value_is_refused_or_gives_finite_fields(kind: str, tmp_path: Path) -> None:
    """With valid checksums: whatever is accepted must give finite pixel coordinates."""
    saved, rng = _save(kind, tmp_path), np.random.default_rng(1)
    with zipfile.ZipFile(saved) as old:
        members = {name: old.read(name) for name in old.namelist()}
    file = tmp_path / "damaged.npz"
    for _ in range(80):
        name = str(rng.choice(sorted(members)))
        data = bytearray(members[name])
        data[rng.integers(len(data))] ^= int(rng.integers(1, 256))
        with zipfile.ZipFile(file, "w") as new:
            for member, content in members.items():
                new.writestr(member, bytes(data) if member == name else content)
        try:
            path = load_path(file)[0]
        except MotionError:
            continue
        for frame in range(FRAMES):
            assert np.isfinite(path.field(frame, path.timeline.time_at(frame)).source_px).all()


@pytest.mark.slow
def test_files_that_are_not_paths_are_refused(tmp_path: Path) -> None:
    from tests.stabilize.storage.random_motion import make_motion

    save_motion(make_motion(), tmp_path / "motion.npz")
    whole = _save("similarity", tmp_path).read_bytes()
    (tmp_path / "short.npz").write_bytes(whole[: len(whole) // 2])
    (tmp_path / "text.npz").write_text("a path")
    for name in ("motion.npz", "short.npz", "text.npz", "absent.npz"):
        with pytest.raises(MotionError):
            load_path(tmp_path / name)
