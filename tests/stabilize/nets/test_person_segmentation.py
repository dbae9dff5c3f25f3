"""The network that finds people; `make test-weights` fetches its weights."""

from pathlib import Path

import av
import numpy as np
import pytest

from stabilize.errors import InputError
from stabilize.nets import weights
from stabilize.nets.person_segmentation import people_net
from stabilize.nets.weights.checkpoints import checkpoint
from tests.recordings import TEST_DATA
from tests.stabilize.nets.person_weights import TEST_WEIGHTS

SELFIE = TEST_DATA / "clips" / "selfie.mp4"


def test_only_the_published_file_is_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(weights.FOLDER_VARIABLE, str(tmp_path))
    assert people_net() is None
    (tmp_path / "other").write_bytes(b"\x80 the weights of something else")
    weights.store(checkpoint("people"), tmp_path / "other", exact=False)
    with pytest.raises(InputError, match=r"not the published file.*weights fetch people"):
        people_net()


@pytest.mark.parametrize("rotation", [0, 90, 180, 270])
def test_a_face_is_found_however_it_is_stored(rotation: int, monkeypatch: pytest.MonkeyPatch) -> None:
    if not SELFIE.exists():
        pytest.skip(f"{SELFIE} is absent")
    monkeypatch.setenv(weights.FOLDER_VARIABLE, str(TEST_WEIGHTS))
    net = people_net()
    if net is None:
        pytest.skip("needs the weights `people`")
    with av.open(str(SELFIE)) as video:
        rgb = next(video.decode(video=0)).to_ndarray(format="rgb24").astype(np.float32) / 255
    for picture in (rgb, rgb[..., 1]):
        mask = np.rot90(net.mask(np.rot90(picture, rotation // 90), rotation), -rotation // 90)
        assert mask[300:420, 350:440].mean() > 0.9 and mask[:, :200].mean() < 0.05
