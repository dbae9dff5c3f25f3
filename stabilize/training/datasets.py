"""Public image datasets, recognised by their folder layout. They are large, so images are read on demand."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from stabilize.core import UInt8
from stabilize.errors import InputError, file_errors
from stabilize.files import read_text
from stabilize.files.images import SUFFIXES
from stabilize.video.decode.mask_image import read_image

LIST_BYTES_MAX = 1 << 24
HELD_OUT_EVERY = 5  # every fifth scene, in a dataset without a test split
VIMEO_FRAMES = {"tri": 3, "sep": 7}
TESTED = ("val", "validation", "test")  # names of held-out splits, in order of preference


@dataclass(frozen=True, slots=True)
class Files:
    """Image files of one size, indexed like an array of frames."""

    folder: Path
    names: Sequence[str]

    def __len__(self) -> int:
        return len(self.names)

    def __getitem__(self, indices: list[int]) -> UInt8:
        """Read (n, h, w, 3) RGB images. Raises InputError."""
        pictures = {index: _read(self.folder / self.names[index]) for index in set(indices)}
        if len({picture.shape for picture in pictures.values()}) > 1:
            names = ", ".join(self.names[index] for index in sorted(pictures))
            raise InputError(f"{self.folder}: {names} must have the same size")
        return np.stack([pictures[index] for index in indices])


@dataclass(frozen=True, slots=True)
class Scene:
    """Consecutive frames (n, h, w, 3) without a cut, or the left and right images of a stereo pair."""

    sharp: Files | UInt8
    blurred: Files | None = None
    """Blurred versions of the same frames, if the dataset has them."""
    stereo: bool = False


@dataclass(frozen=True, slots=True)
class ImageDataset:
    """The training and held-out scenes of a dataset."""

    layout: str
    train: Sequence[Scene]
    held_out: Sequence[Scene]


type Parts = dict[str, list[Scene]]  # by the dataset's split name: train, val or test


def find_dataset(folder: Path) -> ImageDataset | None:
    """Return the dataset in a folder, or None for an unknown layout. Raises InputError if it is incomplete."""
    for layout, find in (("Vimeo-90k", _vimeo), ("REDS", _reds), ("GoPro", _gopro), ("Flickr1024", _flickr)):
        parts = {name: scenes for name, scenes in find(folder).items() if scenes}
        if not parts:
            continue
        tested = next((parts[name] for name in TESTED if name in parts), None)
        if tested and "train" in parts:
            return ImageDataset(layout, parts["train"], tested)
        scenes = [scene for part in parts.values() for scene in part]
        if len(scenes) < 2:
            raise InputError(f"{folder}: has only one scene ({layout} layout); validation needs a second one")
        train = [scene for index, scene in enumerate(scenes) if index % HELD_OUT_EVERY]
        return ImageDataset(layout, train, scenes[::HELD_OUT_EVERY])
    return None


def _vimeo(folder: Path) -> Parts:
    """sequences/00001/0001/im1.png, named by tri_trainlist.txt, sep_testlist.txt and their like."""
    entries, parts = _entries(folder), {}
    for name, file in entries.items():
        if listed := re.fullmatch(r"(tri|sep)_(train|test)list\.txt", name):
            names = [f"im{number + 1}.png" for number in range(VIMEO_FRAMES[listed[1]])]
            home = entries.get("sequences", folder / "sequences")
            parts[listed[2]] = [Scene(Files(one, names)) for one in _listed_scenes(file, home)]
    return parts


def _listed_scenes(file: Path, home: Path) -> Iterable[Path]:
    with file_errors():
        lines = read_text(file, LIST_BYTES_MAX, "list").replace("\\", "/").splitlines()
    for number, name in enumerate(map(str.strip, lines), 1):
        if not name:
            continue
        if not re.fullmatch(r"[\w-]{1,60}/[\w-]{1,60}/?", name) or not (home / name).is_dir():
            raise InputError(f"{file}, line {number}: {name[:80]!r} is not a scene in {home}; remove the line")
        yield home / name


def _reds(folder: Path) -> Parts:
    """train_sharp/000/00000000.png beside train_blur, and the same of val; also within train/ and val/."""
    parts = {}
    for name, home in _parts(folder).items():
        for part in ("train", *TESTED) if home == folder else (name,):
            sharp, blurred = (_entries(home).get(f"{part}_{kind}") for kind in ("sharp", "blur"))
            if sharp:
                parts[part] = [_paired_scene(one, blurred and blurred / one.name) for one in _folders(sharp)]
    return parts


def _gopro(folder: Path) -> Parts:
    """train/GOPR0372_07_00/sharp/000047.png beside blur, and the same of test."""
    scenes = {name: map(_entries, _folders(home)) for name, home in _parts(folder).items()}
    return {
        name: [_paired_scene(one["sharp"], one.get("blur", one.get("blur_gamma"))) for one in part if "sharp" in one]
        for name, part in scenes.items()
    }


def _flickr(folder: Path) -> Parts:
    """Train/001_L.png beside 001_R.png, and the same of Validation and Test."""
    return {name: list(_eyes(home)) for name, home in _parts(folder).items()}


def _eyes(folder: Path) -> Iterable[Scene]:
    names = {Path(name).stem.lower(): name for name in _image_names(folder)}
    for stem, left in names.items():
        if stem.endswith("_l"):
            if (right := names.get(f"{stem[:-1]}r")) is None:
                raise InputError(f"{folder / left}: the matching right view (ending in _R) is missing from this folder")
            yield Scene(Files(folder, (left, right)), stereo=True)


def _paired_scene(sharp: Path, blurred: Path | None) -> Scene:
    names = _image_names(sharp)
    if not names:
        raise InputError(f"{sharp}: contains no images")
    if blurred and (missing := set(names) - set(_image_names(blurred))):
        raise InputError(f"{blurred}: {min(missing)} is missing; every image in {sharp} needs a blurred version")
    return Scene(Files(sharp, names), Files(blurred, names) if blurred else None)


def _parts(folder: Path) -> dict[str, Path]:
    """Return the folder itself, which may be one split of a dataset, and the splits inside it."""
    return {"": folder} | {name: home for name, home in _entries(folder).items() if name in {"train", *TESTED}}


def _entries(folder: Path) -> dict[str, Path]:
    """Return the visible entries of a folder by lower-case name, in natural order (2 before 10)."""
    try:
        found = [entry for entry in folder.iterdir() if not entry.name.startswith(".")]
    except OSError:  # not a readable folder: the clip loader reports that
        return {}
    found.sort(key=lambda entry: re.sub(r"\d+", lambda digits: digits[0].zfill(20), entry.name))
    return {entry.name.lower(): entry for entry in found}


def _folders(folder: Path) -> list[Path]:
    return [entry for entry in _entries(folder).values() if entry.is_dir()]


def _image_names(folder: Path) -> list[str]:
    return [entry.name for entry in _entries(folder).values() if entry.suffix.lower() in SUFFIXES]


def _read(file: Path) -> UInt8:
    return read_image(file, "rgb24", "picture", "cannot be read as an image; replace it, or remove its scene")
