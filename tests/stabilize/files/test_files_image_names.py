"""Which images form a sequence, in which order and under which numbers."""

import random
import time
from itertools import accumulate
from pathlib import Path

import pytest

from stabilize.files import ReadError
from stabilize.files.image_names import ImageSequence
from stabilize.files.images import sequence_at, sequences_among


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


@pytest.mark.parametrize("name", ["{}.000{}.png", "shot{}.00{}0.png", "t{1}_z{0}.tif"])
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


def test_gaps_among_irregular_timestamps_are_counted_quickly():
    numbers = tuple(accumulate(random.Random(0).sample(range(30_000_000, 36_000_000), 20_000)))
    start_s = time.thread_time()
    assert ImageSequence(Path("%d.png"), numbers, ()).missing == 0
    assert time.thread_time() - start_s < 1  # a quadratic count takes 7 s
