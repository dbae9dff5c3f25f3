"""PWC-Net (Sun et al., CVPR 2018): coarse-to-fine flow by pyramid, warping and cost volume (the authors' PWCDCNet)."""

from collections.abc import Sequence

import torch
from torch import Tensor, nn

from stabilize.nets.blocks import leaky, leaky_conv, padded_conv
from stabilize.nets.sampling import cost_volume, enlarged, warped
from stabilize.nets.weights.state_dict import State, load_weights

PYRAMID = {1: 16, 2: 32, 3: 64, 4: 96, 5: 128, 6: 196}  # channels of each level, of 1 / 2^level of the size
SUFFIXES = dict.fromkeys(range(1, 6), ("a", "aa", "b")) | {6: ("aa", "a", "b")}
DENSE = (128, 128, 96, 64, 32)  # outputs of the densely connected convolutions of a level
CONTEXT = {1: (128, 1), 2: (128, 2), 3: (128, 4), 4: (96, 8), 5: (64, 16), 6: (32, 1)}  # outputs and dilation
REACH = 4  # search radius of the cost volume, in px of a level
FLOW_UNIT_PX = 20.0  # unit of the flow inside the network
FINEST = 2
SEEN_MIN = 0.9999  # fraction of a warped pixel that must lie inside the image, as in the authors' code


class Pwc(nn.Module):
    """Flow between two images whose sides are multiples of 64."""

    multiple = 64
    scaled = True

    def __init__(self, seen_min: float = SEEN_MIN) -> None:
        super().__init__()
        self.seen_min = seen_min
        inputs = 3
        for level, width in PYRAMID.items():
            for i, suffix in enumerate(SUFFIXES[level]):
                self.add_module(f"conv{level}{suffix}", leaky_conv(inputs, width, stride=1 if i else 2))
                inputs = width
        for level in range(6, FINEST - 1, -1):
            inputs = (2 * REACH + 1) ** 2 + (0 if level == max(PYRAMID) else PYRAMID[level] + 4)
            for i, width in enumerate(DENSE):
                self.add_module(f"conv{level}_{i}", leaky_conv(inputs, width))
                inputs += width
            self.add_module(f"predict_flow{level}", padded_conv(inputs, 2))
            if level > FINEST:
                self.add_module(f"deconv{level}", nn.ConvTranspose2d(2, 2, 4, 2, padding=1))
                self.add_module(f"upfeat{level}", nn.ConvTranspose2d(inputs, 2, 4, 2, padding=1))
        for i, (width, dilation) in CONTEXT.items():
            self.add_module(f"dc_conv{i}", leaky_conv(inputs, width, dilation=dilation))
            inputs = width
        self.dc_conv7 = padded_conv(inputs, 2)

    def encode(self, picture: Tensor) -> list[Tensor]:
        """Return the features at levels 1 to 6 of RGB images (b, 3, h, w), from 0 to 255."""
        return self.features(picture.flip(1) / 255)  # it was trained on BGR

    def features(self, x: Tensor) -> list[Tensor]:
        """Return the feature pyramid of images that are already in the network's input format, from 0 to 1."""
        levels = []
        for level in PYRAMID:
            x = self._through(x, [f"conv{level}{suffix}" for suffix in SUFFIXES[level]])
            levels.append(x)
        return levels

    def flow(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> Tensor:
        """Return the flow (b, 2, h, w), in px, from the first images to the second."""
        return enlarged(self.quarter_flow(first, second), 2**FINEST) * (FLOW_UNIT_PX / 2**FINEST)

    def quarter_flow(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> Tensor:
        """Return the flow (b, 2, h / 4, w / 4) in units of 20 full-size pixels."""
        flow, x = self._estimated(6, _correlate(first[5], second[5]))
        for level in range(5, FINEST - 1, -1):
            flow, hint = (self.get_submodule(f"{up}{level + 1}")(v) for up, v in (("deconv", flow), ("upfeat", x)))
            seen = masked_warp(second[level - 1], flow * (FLOW_UNIT_PX / 2**level), self.seen_min)
            known = torch.cat([_correlate(first[level - 1], seen), first[level - 1], flow, hint], dim=1)
            flow, x = self._estimated(level, known)
        return flow + self.dc_conv7(self._through(x, [f"dc_conv{i}" for i in CONTEXT]))

    def _estimated(self, level: int, x: Tensor) -> tuple[Tensor, Tensor]:
        """The flow of a level, and the features that it comes from."""
        for i in range(len(DENSE)):
            x = torch.cat([self.get_submodule(f"conv{level}_{i}")(x), x], dim=1)
        return self.get_submodule(f"predict_flow{level}")(x), x

    def _through(self, x: Tensor, names: Sequence[str]) -> Tensor:
        for name in names:
            x = self.get_submodule(name)(x)
        return x


LEVEL_WORDS = {2: "Two", 3: "Thr", 4: "Fou", 5: "Fiv", 6: "Six"}
PART_WORDS = ("One", "Two", "Thr", "Fou", "Fiv")


def _names_of_sniklaus() -> dict[str, str]:
    """Map the layer names of Simon Niklaus's port to ours."""
    names = {}
    for level, word in {1: "One", **LEVEL_WORDS}.items():
        for i, suffix in enumerate(SUFFIXES[level]):
            names[f"moduleExtractor.module{word}.{2 * i}"] = f"conv{level}{suffix}.0"
    for level, word in LEVEL_WORDS.items():
        names |= {f"module{word}.module{part}.0": f"conv{level}_{i}.0" for i, part in enumerate(PART_WORDS)}
        names[f"module{word}.moduleSix.0"] = f"predict_flow{level}"
        names[f"module{word}.moduleUpflow"] = f"deconv{level + 1}"
        names[f"module{word}.moduleUpfeat"] = f"upfeat{level + 1}"
    names |= {f"moduleRefiner.moduleMain.{2 * i - 2}": f"dc_conv{i}.0" for i in CONTEXT}
    return names | {"moduleRefiner.moduleMain.12": "dc_conv7"}


def pwc(state: State) -> Pwc:
    """Build the network from the authors' state dict or from that of Simon Niklaus's port."""
    return load_weights(Pwc(), convert_keys(state))


def convert_keys(state: State) -> State:
    """Convert the keys of either published state dict to our layer names."""
    names = _names_of_sniklaus()
    parts = {key: key.rpartition(".") for key in state}
    return {f"{names.get(layer, layer)}.{kind}": state[key] for key, (layer, _, kind) in parts.items()}


def _correlate(first: Tensor, second: Tensor) -> Tensor:
    return leaky(cost_volume(first, second, REACH))


def masked_warp(picture: Tensor, flow: Tensor, seen_min: float) -> Tensor:
    """Backward-warp an image, and zero the pixels of which less than `seen_min` comes from inside it."""
    return warped(picture, flow) * (warped(torch.ones_like(picture[:, :1]), flow) >= seen_min)
