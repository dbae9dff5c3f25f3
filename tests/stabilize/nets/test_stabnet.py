"""What StabNet sees of the frames before; what the original says of one frame is in test_zoo.py."""

from typing import Any

import pytest

torch = pytest.importorskip("torch")

from stabilize.nets.path.stabnet import HISTORY, SIZE, StabNet, even_mesh  # noqa: E402

SHIFT_PX = 32


class Shifting(StabNet):
    """Shows each frame as if it had moved to the left."""

    def __init__(self) -> None:
        torch.nn.Module.__init__(self)
        self.seen: list[Any] = []

    def forward(self, x: Any) -> Any:
        self.seen.append(x[0])
        return (even_mesh(x) + torch.tensor([2 * SHIFT_PX / SIZE[1], 0.0]))[None]


def test_later_frames_see_earlier_ones_as_they_were_shown() -> None:
    frames = torch.linspace(-0.5, 0.5, SIZE[1]).expand(2, *SIZE) * torch.tensor([1.0, 0.8])[:, None, None]
    network = Shifting()
    assert len(list(network.follow(frames))) == 2
    black, steady = network.seen[1][: len(HISTORY)], network.seen[1][len(HISTORY) : -1]
    rows, inside = slice(2, -2), SIZE[1] - SHIFT_PX - 2  # at its very edge a frame is a little off, as published
    shown, filmed = steady[0, rows, 2:inside], frames[0, rows, SHIFT_PX + 2 : SHIFT_PX + inside]
    assert (shown - filmed).abs().max() < 5e-3
    assert black[0, rows, inside + 4 :].all() and not black[0, rows, :inside].any()
    assert (steady[1:] == frames[0]).all()  # before the first frame, it stands itself
    assert not black[1:].any()
