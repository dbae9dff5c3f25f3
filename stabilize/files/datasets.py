"""The folder layouts of the NUS, DeepStab and DVS datasets.

`batch` and `score` share this module, so that they agree on which videos are inputs and which are a method's results.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

NUS_NAME = re.compile(r"([0-9]+)(?:(stb)|_(.+))?")  # the clip's number, then the method unless it is the input
DVS_LOG, DVS_FRAMES = "gyro_log*.txt", "frame_timestamps*.txt"
# Words in the names of videos that the authors' code does not take as input.
DVS_EXTRAS = re.compile("(?<![a-z])(no_ois|no_shutter|gimbal|grid|flow?)(?![a-z])", re.IGNORECASE)
RESULT_ENDINGS = ("", "_stab_crop", "_stab")  # in order of preference; the DVS code writes the last two
STABNET_ENDINGS = ("_cut", "")  # after the input's whole name, as in output/0.avi_cut.avi; the first has no borders


@dataclass(frozen=True, slots=True)
class Clip:
    """An input video of a dataset."""

    category: str
    """Empty if the dataset has no categories."""
    name: str
    file: Path


type Results = dict[Clip, Path]
"""The output videos of one method."""


@dataclass(frozen=True, slots=True)
class PublishedDataset:
    """A folder with the layout of a published dataset."""

    name: str
    clips: tuple[Clip, ...]
    methods: Mapping[str, Results]
    """The results inside the folder, by method: the dataset's own, and subfolders that users have added."""

    def non_inputs(self, videos: Sequence[Path]) -> set[Path]:
        """Return the results of all methods, and the other videos beside the inputs."""
        inputs = {clip.file for clip in self.clips}
        folders = {file.parent for file in inputs}
        results = {file for found in self.methods.values() for file in found.values()}
        return results | ({video for video in videos if video.parent in folders} - inputs)


def recognise_dataset(root: Path, videos: Sequence[Path]) -> PublishedDataset | None:
    """Sort the `videos` below `root` into inputs and results. Return None if no published layout fits."""
    for layout in LAYOUTS:
        if (found := layout(root, videos)) is not None:
            inputs = {root / clip.file.relative_to(root).parts[0] for clip in found.clips}
            methods = dict(found.methods)
            for folder in sorted({root / video.relative_to(root).parts[0] for video in videos} - inputs):
                if results := match_results(found.clips, root, folder, videos):
                    methods[folder.name] = results
            return PublishedDataset(found.name, found.clips, methods)
    return None


def match_results(clips: Collection[Clip], root: Path, folder: Path, videos: Sequence[Path]) -> Results:
    """Find each clip's result among those of `videos` that are below `folder`. File extensions are ignored.

    A result has the same relative path as its input has below `root` (as `batch` writes it), or is `<category>/<clip>`,
    or `<clip>` if no other clip has that name, or is where StabNet's code writes it.
    """
    by_name = {(video.parent, video.stem): video for video in videos}
    counts = Counter(clip.name for clip in clips)
    results = {}
    for clip in clips:
        mirrored = folder / clip.file.parent.relative_to(root), clip.file.stem
        places = [mirrored, (folder / clip.category, clip.name), *[(folder, clip.name)] * (counts[clip.name] == 1)]
        names = [(parent, stem + ending) for parent, stem in places for ending in RESULT_ENDINGS]
        names += [(folder / clip.category / "output", clip.file.name + ending) for ending in STABNET_ENDINGS]
        if result := next(filter(None, map(by_name.get, names)), None):
            results[clip] = result
    return results


def _nus(root: Path, videos: Sequence[Path]) -> PublishedDataset | None:
    """Recognise `<category>/0.avi` beside `<category>/0stb.avi`, which is the authors' result."""
    named = [(video, match) for video in videos if (match := NUS_NAME.fullmatch(video.stem))]
    stems = {(video.parent, video.stem) for video, _ in named}
    folders = {video.parent for video, match in named if match[2] and (video.parent, match[1]) in stems}
    if not folders:
        return None
    depth = min(len(folder.parts) for folder in folders)  # deeper ones are copies among the results of a method
    parents = {folder.parent for folder in folders if len(folder.parts) == depth}  # a category may lack `stb` files
    named = [(video, match) for video, match in named if video.parent.parent in parents]
    clips = {
        (video.parent, video.stem): Clip(_category(video.parent, root), video.stem, video)
        for video, match in named
        if match[1] == video.stem
    }
    methods: dict[str, Results] = defaultdict(dict)
    for video, match in named:
        if (method := match[2] or match[3]) and (clip := clips.get((video.parent, match[1]))):
            methods[method][clip] = video
    return PublishedDataset("NUS", tuple(clips.values()), methods)


def _deepstab(root: Path, videos: Sequence[Path]) -> PublishedDataset | None:
    """Recognise `unstable/1.avi` and `stable/1.avi`. The folder `stable` is then a method like any other."""
    inputs = root / "unstable"
    clips = tuple(
        Clip(_category(video.parent, inputs), video.stem, video) for video in videos if inputs in video.parents[:2]
    )
    if not all(clip.name.isdecimal() for clip in clips):  # a user's own footage, sorted by hand
        return None
    return PublishedDataset("DeepStab", clips, {}) if match_results(clips, root, root / "stable", videos) else None


def _stabnet(root: Path, videos: Sequence[Path]) -> PublishedDataset | None:
    """Recognise NUS as StabNet lays it out: `<category>/unstable/0.avi` beside `<category>/stable/0.avi`.

    Every folder beside `unstable` is a method.
    """
    stems = {(video.parent, video.stem) for video in videos}
    inputs = [video for video in videos if video.parent.name == "unstable" and root in video.parents[2:]]
    paired = [video for video in inputs if (video.parents[1] / "stable", video.stem) in stems]
    if not paired:
        return None
    depth = min(len(video.parts) for video in paired)  # deeper ones are among the results of a method
    parents = {video.parents[2] for video in paired if len(video.parts) == depth}  # a category may lack `stable`
    clips = {
        (video.parents[1], video.stem): Clip(video.parents[1].name, video.stem, video)
        for video in inputs
        if video.parents[2] in parents
    }
    if not all(clip.name.isdecimal() for clip in clips.values()):  # a user's own footage, sorted by hand
        return None
    methods: dict[str, Results] = defaultdict(dict)
    for video in videos:
        if video.parent.name != "unstable" and (clip := clips.get((video.parent.parent, video.stem))):
            methods[video.parent.name][clip] = video
    return PublishedDataset("NUS", tuple(clips.values()), methods)


def _dvs(root: Path, videos: Sequence[Path]) -> PublishedDataset | None:
    """Recognise one folder per clip, with the video and its gyroscope log. The folder above it is the category."""
    by_folder: dict[Path, list[Path]] = defaultdict(list)
    for video in videos:
        if video.parent != root and not DVS_EXTRAS.search(video.stem):
            by_folder[video.parent].append(video)
    clips = tuple(
        # The shortest name, because results beside the input add to its name.
        Clip(_category(folder.parent, root), folder.name, min(files, key=lambda file: len(file.stem)))
        for folder, files in by_folder.items()
        if any(folder.glob(DVS_LOG)) and any(folder.glob(DVS_FRAMES))
    )
    return PublishedDataset("DVS", clips, {}) if clips else None


def _category(folder: Path, root: Path) -> str:
    return "" if folder == root else folder.name


LAYOUTS: tuple[Callable[[Path, Sequence[Path]], PublishedDataset | None], ...] = (_nus, _deepstab, _stabnet, _dvs)
