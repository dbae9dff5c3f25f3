"""Selection of a video's profile from a folder of Gyroflow profiles, such as a copy of Gyroflow's database."""

import json
import os
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain, islice
from pathlib import Path
from typing import Any

from stabilize.files import read_text
from stabilize.gyro.errors import GyroError, InputError, LensError, file_errors
from stabilize.gyro.lens.camera_profile import ASPECT_TOLERANCE, CameraProfile
from stabilize.gyro.lens.model import Lens
from stabilize.gyro.lens.modes import (
    CAMERA_ALIASES,
    Profile,
    VideoMode,
    as_recorded,
    has_shape,
    lens_mode,
    nearest,
    plain,
    profile_modes,
    stabilization_mode,
)
from stabilize.gyro.lens.profiles import MALFORMED, MAX_BYTES, read_profile
from stabilize.gyro.log import GyroLog
from stabilize.notes.messages import Message, Option

FOLDER_VARIABLE = "STABILIZE_LENSES"
MAX_FILES = 50_000  # of any kind; Gyroflow's database has about 10,000
LISTED_MAX = 5  # lens modes in a message


@dataclass(frozen=True, slots=True)
class LensChoice:
    """The profile for a video."""

    lens: Lens | None = None
    note: str | None = None
    """Which file of a folder was selected or why none was, and what of a profile was changed or left out."""
    camera: CameraProfile | None = None
    """What the file states beyond the lens, at the video's size."""


def check_lens(given: Path | str, size: tuple[int, int] | None = None) -> None:
    """Raise InputError or LensError unless `given` is a usable profile, or a folder that has a Gyroflow profile.

    A single profile must also fit frames of `size`.
    """
    if not os.path.isdir(given):
        read_profile(given, None if size is None else video_mode(size, None, None))
        return
    with file_errors():
        files = _profile_files(Path(given))
    if not any(map(_read_gyroflow_profile, files)):
        raise InputError(f"{given}: not a regular file, nor a folder of Gyroflow lens profiles{_unreadable(files)}")


def folder_profiles(given: Path | str | None) -> list[Path]:
    """Return the files that `choose_lens` may select from the given or the default folder; none for a single file."""
    folder = given or os.environ.get(FOLDER_VARIABLE)
    with suppress(GyroError), file_errors():  # no profile of such a folder is read
        return _profile_files(Path(folder)) if folder else []
    return []


def video_mode(size: tuple[int, int], rate_hz: float | None, log: GyroLog | None) -> VideoMode:
    """Return the mode of a video, with what its log states."""
    if log is None:
        return VideoMode(*size, rate_hz)
    stabilization = log.stabilization_mode or ("NO-EIS" if log.camera_stabilization is False else None)
    return VideoMode(
        *size, rate_hz, log.camera, log.lens_mode, stabilization, log.lens, has_stated_lens=log.camera_lens is not None
    )


def choose_lens(given: Path | str | None, video: VideoMode) -> LensChoice:
    """Return the lens from the given profile or folder. Without one, the default folder is searched, but only for a
    video that states its lens mode or its profile: nothing else would show that the choice is wrong.

    Raises InputError or LensError if a given file cannot be used.
    """
    if given is not None and not os.path.isdir(given):
        contents = read_profile(given, video)
        shape_note = _shape_note(contents.lens, video) if contents.lens and contents.camera else None
        return LensChoice(contents.lens, _join_notes(*contents.notes, shape_note), contents.camera)
    folder = given or (os.environ.get(FOLDER_VARIABLE) if video.lens or video.profile else None)
    if not folder:
        return LensChoice()
    try:
        with file_errors():
            file = _select(Path(folder), video)
        contents = read_profile(file, video)
    except GyroError as error:
        return LensChoice(None, Message(f"no lens profile in {folder} was used: ", error))
    unchecked = "" if video.lens or video.profile else "; check its lens mode, which the video does not state"
    selection_note = f"the lens profile {file.name} was selected for {video}{unchecked}"
    return LensChoice(contents.lens, _join_notes(selection_note, *contents.notes))


def _join_notes(*notes: str | None) -> str | None:
    return "; ".join(filter(None, notes)) or None


def _shape_note(lens: Lens, video: VideoMode) -> str | None:
    """Kalibr's files are accepted for any aspect ratio, like other lens profiles, but their axes may then be wrong."""
    if abs(lens.width * video.height / (lens.height * video.width) - 1) <= ASPECT_TOLERANCE:
        return None
    sizes = f"{lens.width}x{lens.height}, but the video stores {video.width}x{video.height}"
    return f"the calibration is for frames of {sizes}; it is wrong if the video was cropped at the sides"


def _select(folder: Path, video: VideoMode) -> Path:
    """Return the file of the best profile. Raises LensError with the reason."""
    files = _profile_files(folder)
    named = plain(Path((video.profile or "").replace("\\", "/")).name.removesuffix(".json"))
    if named and (file := next((file for file in files if plain(file.stem) == named), None)):
        return file
    if video.camera is None:
        raise LensError(Message("the video does not name its camera; give the profile's file with ", Option("--lens")))
    found = [(file, mode) for file in files for mode in _fitting_modes(file, video)]
    # A profile of the video's own orientation is preferred to one that has to be rotated.
    found = [(file, mode) for file, mode in found if has_shape(mode, video)] or found
    if not found:
        raise LensError(f"none is for {video}{_unreadable(files)}")
    official = [(file, mode) for file, mode in found if mode.get("official")]
    if video.has_stated_lens and not official:
        raise LensError(
            Message(
                f"the lens that the video states is preferred to unofficial profiles such as {found[0][0].name}; "
                "to use one, give its file with ",
                Option("--lens"),
            )
        )
    if video.has_stated_lens or plain(video.camera) in CAMERA_ALIASES:
        found = official or found
    kinds = sorted({(lens_mode(mode, video.camera) or "", stabilization_mode(mode)) for _, mode in found})
    lenses = sorted({lens for lens, _ in kinds})
    if len(lenses if video.stabilization else kinds) > 1:
        listed = ", ".join(" ".join(kind).strip() or "unnamed" for kind in kinds[:LISTED_MAX])
        raise LensError(
            Message(f"{video} fits several modes, such as {listed}; give the profile's file with ", Option("--lens"))
        )
    stated = [mode for _, mode in found if stabilization_mode(mode)]
    recorded = video if has_shape(found[0][1], video) else replace(video, width=video.height, height=video.width)
    best = nearest(stated or [mode for _, mode in found], recorded)
    return next(file for file, mode in found if mode is best)


def _profile_files(folder: Path) -> list[Path]:
    """Return the JSON files of a folder and of its subfolders, where Gyroflow's database has one for each brand."""
    if not os.path.isdir(folder):  # Path.is_dir raises for a name that is too long
        raise LensError("it is not a folder")
    entries = list(islice(chain(folder.glob("*"), folder.glob("[!.]*/*")), MAX_FILES + 1))
    if len(entries) > MAX_FILES:
        raise LensError(f"{folder} has more than {MAX_FILES} files")
    return sorted(file for file in entries if file.suffix.lower() == ".json")


def _read_json(file: Path) -> Any:
    with file_errors():
        return json.loads(read_text(file, MAX_BYTES, "lens profile"))


def _read_gyroflow_profile(file: Path) -> Profile | None:
    with suppress(GyroError, *MALFORMED):
        profile = _read_json(file)
        return dict(profile) if profile.get("fisheye_params") else None
    return None


def _unreadable(files: list[Path]) -> str:
    """Return the end of a message that names the first file that is not valid JSON, if there is one."""
    for file in files:
        try:
            _read_json(file)
        except (GyroError, *MALFORMED):
            return f" ({file.name} is damaged or unreadable)"
    return ""


def _fitting_modes(file: Path, video: VideoMode) -> list[Profile]:
    """Return the modes of a file that agree with all that is known of a video; none if it is not a profile."""
    profile = _read_gyroflow_profile(file)
    with suppress(*MALFORMED):
        if profile and lens_mode(profile, video.camera) is not None and not _needs_lens_mod(file, profile, video):
            recorded = as_recorded(video, profile)
            modes = [mode for mode in profile_modes(profile) if _fits(mode, recorded)]
            return [nearest([mode], video) for mode in modes]  # which raises here if a size or a rate is no number
    return []


def _needs_lens_mod(file: Path, profile: Profile, video: VideoMode) -> bool:
    """Whether a profile is named for GoPro's Max Lens Mod, although the video states a mode of the standard lens."""
    names = (file.stem, profile.get("lens_model"), profile.get("camera_setting"), profile.get("note"))
    is_standard_lens = video.lens is not None and "max" not in plain(video.lens)
    return is_standard_lens and any("maxlens" in plain(name) for name in names)


def _fits(mode: Profile, video: VideoMode) -> bool:
    """A profile that does not state a stabilisation is for the uncropped frame."""
    has_lens = video.lens is None or lens_mode(mode, video.camera) == plain(video.lens)
    has_crop = video.stabilization is None or (stabilization_mode(mode) or plain("NO-EIS")) == plain(
        video.stabilization
    )
    return has_lens and has_crop and has_shape(mode, video)
