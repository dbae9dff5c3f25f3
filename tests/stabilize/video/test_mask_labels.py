"""Every label but 0 is selected, whatever its brightness, and the faint levels of other masks are not."""

import cv2
import numpy as np
import pytest
from PIL import Image

from stabilize.video.decode.mask_frames import open_masks
from stabilize.video.decode.mask_image import read_mask_image

OBJECTS = np.zeros((48, 64), np.uint8)
OBJECTS[8:30, 10:40], OBJECTS[36:44, 50:60] = 1, 2
SELECTED = OBJECTS > 0


def with_palette(indices, colours):
    image = Image.fromarray(indices)
    image.putpalette(np.ravel(colours).tolist())
    return image


def outlined():
    labels = OBJECTS.copy()
    labels[8:30, 10] = 255
    return Image.fromarray(labels)


def selections(image, folder):
    """Return what an image selects as a single mask, and in a sequence."""
    for number in range(2):
        image.save(folder / f"{number}.png")
    return read_mask_image(folder / "0.png"), next(open_masks(folder).read(0, OBJECTS.shape[::-1]))


LABELS = {
    "small numbers": Image.fromarray(OBJECTS),
    "an outline of 255": outlined(),
    "16 bits": Image.fromarray(np.array([0, 1, 65535], np.uint16)[OBJECTS]),
    "a dark palette colour": with_palette(OBJECTS, [(0, 0, 0), (64, 0, 0), (0, 128, 0)]),
    "a palette without black": with_palette(OBJECTS, [(255, 255, 200), (64, 0, 0), (0, 128, 0)]),
    "a palette that begins with white": with_palette(np.uint8(~SELECTED), [(255, 255, 255), (0, 0, 0)]),
    "colours": Image.fromarray(np.array([(0, 0, 0), (0, 0, 64), (0, 200, 0)], np.uint8)[OBJECTS]),
}


@pytest.mark.parametrize("kind", LABELS)
def test_every_label_but_0_is_selected(kind, tmp_path):
    for selection in selections(LABELS[kind], tmp_path):
        np.testing.assert_array_equal(selection, SELECTED)


@pytest.mark.parametrize("kind", ["soft", "compressed"])
def test_faint_levels_are_no_labels(kind, tmp_path):
    levels = np.uint8(255 * SELECTED)
    compressed = cv2.imdecode(cv2.imencode(".jpg", levels)[1], cv2.IMREAD_GRAYSCALE)
    levels = cv2.GaussianBlur(levels, (0, 0), 3) if kind == "soft" else compressed
    is_faint = (levels > 0) & (levels < 32)
    assert is_faint.any()
    for selection in selections(Image.fromarray(levels), tmp_path):
        assert not selection[is_faint].any() and selection[levels >= 128].all()
