"""Which images form a sequence, in which order and under which numbers."""

import os
import random
from contextlib import suppress
from itertools import accumulate, count
from pathlib import Path

import pytest

from stabilize.files import ReadError, image_names
from stabilize.files.image_names import ImageSequence
from stabilize.files.images import mark_incomplete, sequence_at, sequences_among


def touch(folder, names):
    files = tuple(folder / name for name in names)
    for file in files:
        file.touch()
    return files


@pytest.mark.parametrize(
    ("stems", "numbers"),
    [
        ("1305031102.975304 1305031103.01121 1305031103.043211", (1, 2, 3)),
        ("1305031102.175304 1305031102.211214 1305031102.243211", (1, 2, 3)),
        ("frame_0.933 frame_0.967 frame_1.000", (1, 2, 3)),
        ("1305031102.8 1305031102.9 1305031103.0", (1, 2, 3)),
        ("9.933 9.967 10.0", (1, 2, 3)),
        ("1305031102.0007 1305031102.0008", (7, 8)),
        ("1403636579763555584 1403636579813555456", (1403636579763555584, 1403636579813555456)),
        ("img_time000000001_z000 img_time000000002_z000", (1, 2)),
        ("f9_t8812 f10_t8845 f11_t8879", (9, 10, 11)),
        ("IMG_9998 IMG_9999 IMG_0001", (9998, 9999, 1)),
        ("DSC09999 DSC00000 DSC00001", (9999, 0, 1)),
        ("0000 3333 6666 9999", (0, 3333, 6666, 9999)),
        ("999 1000 1001", (999, 1000, 1001)),
    ],
)
def test_the_number_that_varies_gives_the_order(tmp_path, stems, numbers):
    files = touch(tmp_path, [f"{stem}.png" for stem in stems.split()])
    found = sequence_at(tmp_path)
    assert (found.files, found.numbers, found.missing) == (files, numbers, 0)
    assert sequence_at(found.pattern) == found


@pytest.mark.parametrize("name", ["{}.000{}.png", "{}.{}.png", "shot{}.00{}0.png", "t{1}_z{0}.tif"])
def test_takes_and_slices_stay_apart(name):
    files = [Path(name.format(take, frame)) for take in (1, 2) for frame in (1, 2, 3)]
    assert [list(found.files) for found in sequences_among(files)] == [files[:3], files[3:]]


def test_each_padding_is_a_sequence(tmp_path):
    files = {name: touch(tmp_path, [name % n for n in range(8, 12)]) for name in ("%d.png", "%03d.png", "%04d.png")}
    assert {name: sequence_at(tmp_path / name).files for name in files} == files
    for ambiguous in (tmp_path, tmp_path / "%05d.png"):
        with pytest.raises(ReadError, match="found 3 image sequences"):
            sequence_at(ambiguous)


def test_depth_maps_do_not_hide_the_frames(tmp_path):
    frames, maps = touch(tmp_path, ["1.png", "2.png"]), touch(tmp_path, ["1.pgm", "2.pgm"])
    found = sequence_at(tmp_path)
    assert (found.files, found.others) == (frames, maps)


def test_gaps_among_irregular_timestamps_are_counted_quickly(monkeypatch):
    class Step(int):
        __hash__ = int.__hash__

        def __eq__(self, other):
            assert next(comparisons) < 2 * len(numbers)  # a quadratic count compares all pairs
            return int(self) == int(other)

    comparisons, steps = count(), image_names._steps
    monkeypatch.setattr(image_names, "_steps", lambda numbers: list(map(Step, steps(numbers))))
    numbers = tuple(accumulate(random.Random(0).sample(range(30_000_000, 36_000_000), 20_000)))
    assert ImageSequence(Path("%d.png"), numbers, ()).missing == 0


@pytest.mark.parametrize(("name", "pattern"), [("%d.png", "%04d.png"), ("%04d.png", "%03d.png")])
def test_a_pattern_with_another_padding_loses_no_image(tmp_path, name, pattern):
    files = touch(tmp_path, [name % n for n in range(998, 1002)])
    assert sequence_at(tmp_path / pattern).files == files


def test_a_counter_before_a_time_may_have_gaps():
    (found,) = sequences_among(Path(f"f{n}_t{33 * n}.png") for n in (8, 9, 11, 12))
    assert (found.numbers, found.missing) == ((8, 9, 11, 12), 1)


@pytest.mark.parametrize("second", ["thumb2_640.jpg", "thumb2_320.jpg"])
def test_stray_stills_do_not_hide_the_frames(tmp_path, second):
    frames, stills = touch(tmp_path, ["1.png", "2.png", "3.png"]), touch(tmp_path, ["thumb1_640.jpg", second])
    found = sequence_at(tmp_path)
    assert (found.files, found.others) == (frames, stills)


def test_the_marker_stays_exactly_as_long_as_images_of_an_unfinished_run(tmp_path):
    def is_marked_after(numbers, *, fails):
        with suppress(InterruptedError), mark_incomplete(tmp_path / "%d.png", written := set()):
            written.update(touch(tmp_path, [f"{n}.png" for n in numbers]))
            if fails:
                raise InterruptedError
        return sequence_at(tmp_path).incomplete_marker is not None

    for earlier in touch(tmp_path, ["8.png", "9.png"]):
        os.utime(earlier, (1e9, 1e9))
    assert not is_marked_after([], fails=True)
    assert is_marked_after([1, 2, 3], fails=True)
    assert is_marked_after([], fails=True)
    assert is_marked_after([1], fails=False)
    assert not is_marked_after([1, 2, 3, 4], fails=False)
