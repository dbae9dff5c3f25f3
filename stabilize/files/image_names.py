"""Group images into sequences, and order and number them, by their names alone."""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from decimal import Decimal
from itertools import pairwise
from pathlib import Path
from statistics import median_low, multimode

PLACEHOLDER = re.compile(r"%(0\d\d?)?d")
DIGITS = re.compile(r"([0-9]+)")
# A name with a date and usually a time, as cameras give it: IMG_20240501_183005, or 2024-05-01 at 6.30.05.250 PM
DATED = re.compile(
    r"(?P<before>.*?)(?<!\d)(?P<date>(?:19|20)\d\d(?:\D?\d\d){2})"
    r"(?:\D{0,4}(?P<hour>\d\d?)(?P<rest>(?:\D?\d\d){1,2}))?"
    r"(?:[-_.,( ]{0,2}(?P<fraction>\d{1,9})\)?)?(?:\W?(?P<half>[AP])M\b)?(?P<after>\D*)",
    re.ASCII | re.DOTALL,
)
UNIX_TIME_DIGITS_MIN = 9
EVEN_STEP_RATIO_MAX = Decimal("1.5")  # allows for jitter, but not for a take that starts again at frame 1
CAMERA_COUNTER_MAX = 9999  # after IMG_9999, a camera continues with IMG_0001
ROLLOVER_STEP_MAX = 100  # allows for deleted photos around that point
type SplitNames = dict[Path, list[str]]
"""The stem of each file, split into text (at even positions) and digits (at odd ones)."""
LAST_NUMBER = -2  # its position in a split name


@dataclass(frozen=True, slots=True)
class ImageSequence:
    """The images of one clip, in the order in which they were taken."""

    pattern: Path
    """Their common name, with a placeholder such as %04d."""
    numbers: tuple[int, ...]
    """Of each, increasing unless a counter rolls over. Images that are named by their time are counted from 1."""
    files: tuple[Path, ...]
    others: tuple[Path, ...] = ()
    """The images that were given with them, but are named differently."""
    incomplete_marker: Path | None = None
    """The file that says that the run which wrote the images has not finished."""

    @property
    def stem(self) -> str:
        """The common name, without the number and the suffix."""
        return PLACEHOLDER.sub("", self.pattern.stem).strip(" _-.") or self.pattern.absolute().parent.name

    @property
    def missing(self) -> int:
        """How many numbers are missing, given the most common step between them."""
        usual = _usual_step(self.numbers)
        return sum(max(step // usual - 1, 0) for step in _steps(self.numbers))


def numbered(pattern: Path, number: int) -> Path:
    """Return the name of one image of a sequence."""
    return pattern.with_name(PLACEHOLDER.sub(lambda found: found[0] % number, pattern.name))


def group_images(images: Sequence[Path]) -> list[ImageSequence]:
    """Return the sequences that some images form, including those of a single image."""
    dated = _dated_sequences(images)
    taken = {file for sequence in dated for file in sequence.files}
    alike = _alike_names(file for file in images if file not in taken)
    return [*dated, *(sequence for names in alike for sequence in _by_varying_number(names))]


def is_numbered_at_end(sequence: ImageSequence) -> bool:
    """Return whether images are told apart in the usual way: by a date, or by the last number of their names."""
    if DATED.fullmatch(sequence.files[0].stem):
        return True
    return len({tuple(DIGITS.split(file.stem)[:LAST_NUMBER]) for file in sequence.files}) < len(sequence.files)


def matching_digits(pattern: Path, files: Iterable[Path]) -> dict[Path, str]:
    """Return the files that match a pattern with any padding, each with the digits in place of the placeholder."""
    before, after = (re.escape(part) for part in PLACEHOLDER.sub("\0", pattern.name).split("\0"))
    name = re.compile(f"{before}([0-9]+){after}")
    return {file: match[1] for file in files if (match := name.fullmatch(file.name))}


def order_by_number(pattern: Path, digits: dict[Path, str]) -> ImageSequence:
    """Return the sequence of files with these numbers. If a camera's counter has rolled over, the high ones lead."""
    numbers, files = zip(*sorted((int(text), file) for file, text in digits.items()), strict=True)
    start = 0
    if 0 <= CAMERA_COUNTER_MAX - numbers[-1] <= ROLLOVER_STEP_MAX - numbers[0]:
        start = next((i for i, (a, b) in enumerate(pairwise(numbers), 1) if b - a > CAMERA_COUNTER_MAX / 2), 0)
    return ImageSequence(pattern, numbers[start:] + numbers[:start], files[start:] + files[:start])


def split_by_padding(pattern: Path, digits: dict[Path, str]) -> list[ImageSequence]:
    """Return one sequence, or one for each padding if a number occurs twice, as in 001 and 0001."""
    if len(set(map(int, digits.values()))) == len(digits):
        return [order_by_number(pattern, digits)]
    widths = {1} | {len(text) for text in digits.values() if text.startswith("0")}
    groups: dict[int, dict[Path, str]] = defaultdict(dict)
    for file, text in digits.items():
        groups[max(width for width in widths if width <= len(text))][file] = text
    return [
        order_by_number(pattern.with_name(PLACEHOLDER.sub(_placeholder({width}), pattern.name)), group)
        for width, group in sorted(groups.items())
    ]


def _alike_names(files: Iterable[Path]) -> list[SplitNames]:
    """Group the files whose names differ only in their numbers."""
    groups: dict[tuple[object, ...], SplitNames] = defaultdict(dict)
    for file in files:
        if len(parts := DIGITS.split(file.stem)) > 1:
            groups[file.parent, file.suffix, *parts[::2]][file] = parts
    return list(groups.values())


def _by_varying_number(names: SplitNames) -> list[ImageSequence]:
    """Order alike names by a decimal timestamp, or else by the number that leaves the fewest sequences."""
    file, parts = next(iter(names.items()))
    varying = [i for i, part in enumerate(parts) if any(other[i] != part for other in names.values())]
    if not varying:
        return _by_number_at(names, LAST_NUMBER)
    first, last = varying[0], varying[-1]

    def pattern_from(start: int) -> Path:
        return file.with_name("".join([*parts[:start], "%d", *parts[last + 1 :], file.suffix]))

    if _is_decimal_time(names, first, last):
        in_time = sorted(names, key=lambda file: Decimal("".join(names[file][last - 2 : last + 1])))
        return [_count_from_one(pattern_from(last - 2), in_time)]
    leading = sorted(int(other[first]) for other in names.values())
    if first < last and min(b - a for a, b in pairwise(leading)) == 1:  # a counter, followed by a time or an exposure
        return [order_by_number(pattern_from(first), {file: other[first] for file, other in names.items()})]
    return min((_by_number_at(names, position) for position in reversed(varying)), key=len)


def _is_decimal_time(names: SplitNames, first: int, last: int) -> bool:
    """Tell seconds, as in 1305031102.175304, from a take and a frame, as in 12.0001. Parts `first` to `last` vary."""
    parts, seconds = next(iter(names.values())), last - 2
    if not 0 < seconds <= first or parts[last - 1] != ".":
        return False
    if _is_even_across_seconds(sorted(Decimal("".join(other[seconds : last + 1])) for other in names.values())):
        return True
    may_be_seconds = len(parts[seconds]) >= UNIX_TIME_DIGITS_MIN or (first == seconds and not parts[seconds - 1])
    return may_be_seconds and not any(_usual_step(take.numbers) == 1 for take in _by_number_at(names, last))


def _is_even_across_seconds(times_s: Sequence[Decimal]) -> bool:
    """Return whether sorted times pass a whole second in their usual step. Frame numbers jump between takes."""
    within = [b - a for a, b in pairwise(times_s) if int(a) == int(b)]
    across = [b - a for a, b in pairwise(times_s) if int(a) != int(b)]
    return bool(within and across) and median_low(across) < EVEN_STEP_RATIO_MAX * median_low(within)


def _by_number_at(names: SplitNames, position: int) -> list[ImageSequence]:
    """Group alike names by everything but the number at one position."""
    groups: dict[tuple[str, str], dict[Path, str]] = defaultdict(dict)
    for file, parts in names.items():
        groups["".join(parts[:position]), "".join(parts[position + 1 :]) + file.suffix][file] = parts[position]
    folder, sequences = next(iter(names)).parent, []
    for (before, after), digits in groups.items():
        placeholder = _placeholder(set(map(len, digits.values())))
        sequences += split_by_padding(folder / f"{before}{placeholder}{after}", digits)
    return sequences


def _dated_sequences(files: Sequence[Path]) -> list[ImageSequence]:
    """Group the images that are named by date and time, unless a counter tells them apart."""
    groups: dict[Path, dict[Path, re.Match[str]]] = {}
    for file in files:
        if parts := DATED.fullmatch(file.stem):
            groups.setdefault(file.with_name(f"{parts['before']}%d{parts['after']}{file.suffix}"), {})[file] = parts
    return [
        _count_from_one(pattern, sorted(group, key=lambda file: _time_of(group[file])))
        for pattern, group in groups.items()
        if not _has_counter(group)
    ]


def _time_of(name: re.Match[str]) -> tuple[str, int, str, int]:
    """Return a key that sorts matches of DATED by their time."""
    hour = int(name["hour"] or 0)
    hour = hour % 12 + 12 * (name["half"] == "P") if name["half"] else hour
    return name["date"], hour, name["rest"] or "", int(name["fraction"] or 0)


def _has_counter(names: dict[Path, re.Match[str]]) -> bool:
    """Return whether dated images differ only in their last number, or form several takes that each count from 1."""
    takes = [take for alike in _alike_names(names) for take in _by_number_at(alike, LAST_NUMBER)]
    # Days, minutes and seconds also count up and restart, but they have two digits.
    may_be_counter = all(name["fraction"] for name in names.values()) or not any(
        "%02d" in take.pattern.name for take in takes
    )
    counts_up = all(take.numbers[0] <= 1 and take.numbers[-1] - take.numbers[0] < len(take.files) for take in takes)
    if len(takes) == 1:  # As numbers, times have a gap at the end of each minute, hour or month.
        is_time = not any(
            name["fraction"] or re.search(r"^(\D?\d\d)?\D?[6-9]", name["rest"] or "") for name in names.values()
        )
        return not (is_time and takes[0].missing)
    return may_be_counter and counts_up and len(takes) < len(names)


def _placeholder(widths: set[int]) -> str:
    return f"%0{max(widths)}d" if len(widths) == 1 and widths != {1} else "%d"


def _count_from_one(pattern: Path, files: Sequence[Path]) -> ImageSequence:
    return ImageSequence(pattern, tuple(range(1, len(files) + 1)), tuple(files))


def _steps(numbers: Sequence[int]) -> list[int]:
    """Return the positive difference from each number to the next, also across the rollover of a counter."""
    return [max(b - a + CAMERA_COUNTER_MAX * (b < a), 1) for a, b in pairwise(numbers)]


def _usual_step(numbers: Sequence[int]) -> int:
    """Return the most common step between numbers; 0 for a single number."""
    return median_low(multimode(_steps(numbers)) or [0])
