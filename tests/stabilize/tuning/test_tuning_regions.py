"""The page changes the rectangles of a region setting, but neither names nor drops a mask image."""

import pytest

from stabilize.config import Config, updated
from stabilize.errors import UsageError
from stabilize.tuning import form

WITH_MASK = updated(Config(), {"motion": {"ignore": "masks/hood.png;1,2,3,4"}})


def test_the_page_sees_rectangles_and_the_names_of_masks():
    values = {control["name"]: control["value"] for control in form.controls(WITH_MASK)}
    assert (values["motion.ignore"], values["motion.track_region"]) == ("1,2,3,4", None)
    assert form.mask_names(WITH_MASK) == {"motion.ignore": ["hood.png"], "motion.track_region": []}


@pytest.mark.parametrize(("sent", "kept"), [(None, "masks/hood.png"), ("5,6,7,8", "masks/hood.png;5,6,7,8")])
def test_a_mask_of_the_command_line_stays(sent, kept):
    assert form.changed(WITH_MASK, {"motion.ignore": sent}).motion.ignore == kept


@pytest.mark.parametrize("name", form.REGIONS)
@pytest.mark.parametrize("sent", ["other.png", "1,2,3,4; ../other.JPG ", ["other.png"], "notes.txt", 5])
def test_the_page_cannot_name_a_file(name, sent):
    with pytest.raises(UsageError, match="rectangle"):
        form.changed(WITH_MASK, {name: sent})
