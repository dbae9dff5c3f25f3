"""Dataset layouts: which output belongs to which input, by folders, file names, or a manifest."""

import os
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from stabilize.files.datasets import Clip, Results, match_results, recognise_dataset
from stabilize.files.errors import reason
from stabilize.files.images import is_sequence_folder
from stabilize.files.lists import read_list
from stabilize.files.videos import FOOTAGE_SUFFIXES
from stabilize.metrics.dataset.result_names import original_names
from stabilize.metrics.errors import DatasetError, file_errors
from stabilize.metrics.protocols import UNCROPPED_MODES

INPUT_FOLDERS = ("input", "inputs", "original", "originals", "unstable", "source")
UNCROPPED_ENDINGS = {"_stab_crop": "_stab", "_cut": ""}  # DVS and StabNet write both versions of a result
MANIFEST = ("method", "category", "clip", "input", "output")
MAX_MANIFEST_BYTES = 16 << 20  # some hundred thousand clips
MAX_DEPTH = 4  # of folders that are searched, as in <method>/<split>/<category>/<clip>/
EXPECTED = (
    "Expected the NUS, DeepStab or DVS dataset; <category>/<clip> beside <method>/<category>/<clip>; <clip>.mp4 beside "
    f"<clip>_<method>.mp4; or a CSV with the columns {', '.join(MANIFEST)}. Give folders of results that are "
    "elsewhere after the dataset"
)
type Videos = dict[tuple[str, str], Path]  # by (category, clip)


@dataclass(frozen=True)
class Job:
    """One output to score against its input. `out` may be missing: the clip is then reported as failed, not skipped."""

    method: str
    category: str
    clip: str
    ref: Path
    out: Path
    mode: str = "robust"
    uncropped: Path | None = None
    """The same result before it was cropped, if the method wrote both."""
    flat: bool = False
    """Whether 360-degree video is measured as flat video on request, and thus without a note."""
    searched: tuple[Path, ...] = field(default=(), compare=False)
    """For a result that was not found, the paths that it could have had, with any video extension."""
    fps: float | None = None
    """Frame rate of image sequences; None means that of the input if it is a video, or else that of `clock`."""
    clock: Path | None = field(default=None, compare=False)
    """For an input of images, the video whose frame rate they have. Without one, they have 30 fps."""

    def in_mode(self, mode: str) -> Job:
        """Return the job for a mode, with the version of the result that the mode expects."""
        out = self.uncropped if self.uncropped and mode in UNCROPPED_MODES else self.out
        return replace(self, mode=mode, out=out)


def find_jobs(dataset: Path, results: Sequence[Path] = ()) -> tuple[Job, ...]:
    """Find all pairs of input and output, sorted. docs/reference/metrics.md lists the layouts.

    Args:
        dataset: A folder or a CSV manifest.
        results: Further folders of outputs. Each is one method, named after the folder.

    Raises:
        DatasetError: No layout fits, or a folder of `results` has no output for any clip.
    """
    try:
        if dataset.is_dir():
            jobs = _with_searched_paths(_from_dataset(dataset, results))
        elif results:
            raise DatasetError(f"{dataset}: is not a folder; with a manifest, add other methods' results as rows")
        else:
            jobs = _from_manifest(dataset)
    except OSError as error:  # while listing a folder
        raise DatasetError(f"{error.filename}: the folder cannot be listed ({reason(error)})") from error
    if not jobs:
        raise DatasetError(f"{dataset}: no pair of input and output videos was found. {EXPECTED}")
    return tuple(sorted(jobs, key=lambda job: (job.method, job.category, job.clip)))


def _with_searched_paths(jobs: list[Job]) -> list[Job]:
    """Name each missing result as its method has named the others, with their most common prefixes and suffixes."""
    missing = {job for job in jobs if not os.path.lexists(job.out)}
    affixes: defaultdict[str, Counter[tuple[str, str]]] = defaultdict(Counter)
    for job in jobs:
        prefix, clip, suffix = job.out.stem.partition(job.clip)
        if clip and job not in missing:
            affixes[job.method][prefix, suffix] += 1

    def paths(job: Job) -> tuple[Path, ...]:
        stems = [prefix + job.clip + suffix for (prefix, suffix), _ in affixes[job.method].most_common(3)]
        return tuple(job.out.parent / (stem + job.out.suffix) for stem in stems) or (job.out,)

    return [replace(job, searched=paths(job)) if job in missing else job for job in jobs]


def _from_dataset(root: Path, results: Sequence[Path]) -> list[Job]:
    if published := recognise_dataset(root, list(_videos_below(root))):
        clips = published.clips
        jobs = [job for name, found in published.methods.items() for job in _jobs(name, clips, found, root / name)]
    elif jobs := _from_folders(root):
        clips = tuple(dict.fromkeys(Clip(job.category, job.clip, job.ref) for job in jobs))
    else:
        jobs, clips = _beside_results(root, results)
    for folder in results if clips else ():
        method, found = Path(os.path.abspath(folder)).name, _results_in(folder, clips, root)
        namesakes = {job.out.resolve() for job in jobs if job.method == method}
        if not namesakes:
            jobs += _jobs(method, clips, found, folder)
        elif not namesakes >= {file.resolve() for file in found.values()}:  # else it was found in the dataset already
            raise DatasetError(f"{folder}: another method is also called {method}; rename the folder")
    return jobs


def _beside_results(root: Path, results: Sequence[Path]) -> tuple[list[Job], tuple[Clip, ...]]:
    """Return the pairs that file names give, and all inputs. `walk_2.mp4` is an input if it has a result of its own."""
    videos = [Clip(*key, file) for key, file in _by_category(_input_folder(root) or root).items()]
    matched = (_match_any_names(videos, root, folder) for folder in results)
    inputs = {clip.file for found in matched for clip in found}
    jobs = [job for job in _from_names(root) if job.out not in inputs]
    outputs = {job.out for job in jobs}
    return jobs, tuple(clip for clip in videos if clip.file not in outputs)


def _match_any_names(clips: Sequence[Clip], root: Path, folder: Path) -> Results:
    """Find the results in a folder by the usual names, or else without the prefix and suffix that they share."""
    videos = list(_videos_below(folder))
    if found := match_results(clips, root, folder, videos):
        return found
    clip_names = {name for clip in clips for name in (clip.name, clip.file.stem)}
    names = original_names({video.stem for video in videos}, clip_names)
    stored = {video.with_stem(names[video.stem]): video for video in videos if video.stem in names}
    return {clip: stored[video] for clip, video in match_results(clips, root, folder, list(stored)).items()}


def _by_original_name(outputs: Videos, inputs: Videos) -> Videos:
    """Return a method's outputs under the names of their inputs, if it has added a prefix or suffix to them."""
    if outputs.keys() & inputs.keys():
        return outputs
    names = original_names({name for _, name in outputs}, {name for _, name in inputs})
    return {(category, names[name]): file for (category, name), file in outputs.items() if name in names}


def _results_in(folder: Path, clips: Sequence[Clip], root: Path) -> Results:
    if found := _match_any_names(clips, root, folder):
        return found
    example = folder / clips[0].category / (clips[0].name + clips[0].file.suffix)
    raise DatasetError(f"{folder}: has no result for any clip of {root}; expected files such as {example}")


def _jobs(method: str, clips: Sequence[Clip], found: Results, folder: Path) -> list[Job]:
    """Return a job for every clip. A missing result gets its expected path, which the error message then shows."""
    known, example = next(iter(found.items()))
    if example.parent == known.file.parent:  # beside the input, as 0stb.avi is
        expected = {clip: clip.file.with_name(clip.name + example.name.removeprefix(known.name)) for clip in clips}
    elif folder not in example.parents:  # in a folder beside the input's, as <category>/stable is
        expected = {c: c.file.parent.parent / example.parent.name / (c.name + example.suffix) for c in clips}
    else:
        expected = {clip: folder / clip.category / (clip.name + example.suffix) for clip in clips}
    return [
        Job(method, clip.category, clip.name, clip.file, out, uncropped=_uncropped(out, clip))
        for clip, out in (expected | found).items()
    ]


def _uncropped(result: Path, clip: Clip) -> Path | None:
    """Return the uncropped version beside a cropped result, if there is one."""
    if result.stem in (clip.name, clip.file.stem):  # any ending is part of the clip's own name
        return None
    for cropped, uncropped in UNCROPPED_ENDINGS.items():
        if result.stem.endswith(cropped) and result.is_file():
            return _videos(result.parent).get(result.stem.removesuffix(cropped) + uncropped)
    return None


def _from_manifest(path: Path) -> list[Job]:
    jobs = []
    with file_errors(read=DatasetError):
        for row in read_list(path, MAX_MANIFEST_BYTES, "dataset manifest", ["input", "output"]) or ():
            if not row.cells.keys() >= {"input", "output"}:
                raise DatasetError(f"{path}, line {row.line}: the input and output columns must not be empty")
            ref, out = row.file("input"), row.file("output")
            clip = row.cells.get("clip", ref.stem)
            jobs.append(Job(row.cells.get("method", "output"), row.cells.get("category", ""), clip, ref, out))
    return jobs


def _videos(folder: Path) -> dict[str, Path]:
    """Return the videos directly in a folder by stem, and its folders of frames by name.

    Beside video files, images are usually figures, so they count only if they are named like a result of one.
    """
    files = _video_files(folder)
    named = (p for p in _folders(folder) if not files or p.name.startswith(tuple(f"{stem}_" for stem in files)))
    return {p.name: p for p in named if is_sequence_folder(p) and not _video_files(p)} | files


def _video_files(folder: Path) -> dict[str, Path]:
    named = (p for p in sorted(folder.iterdir()) if p.suffix.lower() in FOOTAGE_SUFFIXES and p.name[0] != ".")
    return {p.stem: p for p in named if p.is_file()}


def _folders(folder: Path) -> list[Path]:
    return [p for p in sorted(folder.iterdir()) if p.is_dir() and not p.name.startswith(".")]


def _videos_below(folder: Path, depth: int = MAX_DEPTH) -> Iterator[Path]:
    yield from _videos(folder).values()
    for below in _folders(folder) if depth else ():
        if os.access(below, os.R_OK | os.X_OK):
            yield from _videos_below(below, depth - 1)


def _input_folder(root: Path) -> Path | None:
    return next((root / name for name in INPUT_FOLDERS if (root / name).is_dir()), None)


def _by_category(folder: Path) -> Videos:
    """Return the videos of `<category>/<clip>` and of `<clip>`, by (category, clip)."""
    videos = {("", stem): path for stem, path in _videos(folder).items()}
    for category in _folders(folder):
        videos |= {(category.name, stem): path for stem, path in _videos(category).items()}
    return videos


def _from_folders(root: Path) -> list[Job]:
    input_folder = _input_folder(root)
    if input_folder is not None:
        inputs = _by_category(input_folder)
        methods = {p.name: _by_category(p) for p in _folders(root) if p != input_folder}
    else:
        inputs, methods = _inputs_beside_methods(root)
    methods = {method: _by_original_name(outputs, inputs) for method, outputs in methods.items()}
    # A missing output gets its expected path, so that scoring it fails with this path in the message.
    return [
        Job(method, category, clip, ref, outputs.get((category, clip), root / method / category / ref.name))
        for method, outputs in methods.items()
        for (category, clip), ref in inputs.items()
        if outputs.keys() & inputs.keys()
    ]


def _inputs_beside_methods(root: Path) -> tuple[Videos, dict[str, Videos]]:
    """Return inputs and outputs per method for folders beside each other.

    Folders with subfolders of videos are methods, and folders of videos are categories of inputs. If there are only
    folders of videos, they are methods, and the inputs are in the root.
    """
    nested = [p for p in _folders(root) if any(map(_video_files if _video_files(p) else _videos, _folders(p)))]
    flat = [p for p in _folders(root) if p not in nested and _videos(p)]
    root_videos = {("", stem): path for stem, path in _videos(root).items()}
    if nested:
        inputs = {(p.name, stem): path for p in flat for stem, path in _videos(p).items()} | root_videos
        return inputs, {p.name: _by_category(p) for p in nested}
    return root_videos, {p.name: _by_category(p) for p in flat}


def _from_names(root: Path) -> list[Job]:
    """`<clip>.mp4` beside `<clip>_<method>.mp4`, in the folder itself and in its folders (categories)."""
    jobs = []
    for folder in [root, *_folders(root)]:
        videos = _videos(folder)
        category = "" if folder == root else folder.name
        for stem, out in videos.items():
            clip = max((s for s in videos if stem.startswith(f"{s}_")), key=len, default=None)
            if clip is not None:
                jobs.append(Job(stem[len(clip) + 1 :], category, clip, videos[clip], out))
    return jobs
