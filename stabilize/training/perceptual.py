"""Multi-scale and perceptual losses between images (b, 3, h, w)."""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

import torch
from kornia.geometry import build_laplacian_pyramid
from torch import Tensor
from torch.nn import functional

from stabilize.errors import InputError
from stabilize.nets.blocks import normalise_imagenet
from stabilize.nets.weights.state_dict import State
from stabilize.training.checkpoint_file import read_weights

LEVELS = 4  # band-pass levels of the Laplacian pyramid
STAGES = 4  # classifier stages whose features are compared; each halves the size


def laplacian(made: Tensor, true: Tensor) -> Tensor:
    """Return the sum of the L1 losses at all levels of a Laplacian pyramid (Niklaus and Liu, CVPR 2018)."""
    pyramid = build_laplacian_pyramid(made.float() - true, LEVELS + 1, "replicate", minimal_padding=True)
    return torch.stack([level.abs().mean() for level in pyramid]).sum()


def perceptual(made: Sequence[Tensor], true: Sequence[Tensor]) -> Tensor:
    """Return the L1 loss between features, divided by their magnitude, which depends on the classifier."""
    return torch.stack([(a - b).abs().mean() / (b.abs().mean() + 1e-8) for a, b in zip(made, true, strict=True)]).mean()


def gram(made: Sequence[Tensor], true: Sequence[Tensor]) -> Tensor:
    """Return the normalised L1 loss between Gram matrices, which compares texture (Gatys et al., CVPR 2016)."""
    return perceptual(*([(x.flatten(2) @ x.flatten(2).mT).float() for x in stages] for stages in (made, true)))


class Classifier:
    """A feature extractor: the first stages of a VGG or ResNet, from a state dict with torchvision or timm keys."""

    def __init__(self, file: Path) -> None:
        """Load the weights. Raises InputError if they belong to neither architecture."""
        state = read_weights(file).weights
        self._state = {name: one.float() for name, one in state.items() if re.match("features|conv1|bn1|layer", name)}
        self._stages = _vgg if "features.0.weight" in state else _resnet
        try:
            self(torch.zeros(1, 3, 32, 32))
        except (KeyError, RuntimeError) as error:
            raise InputError(f"{file}: is neither a VGG without batch normalisation nor a ResNet") from error

    def __call__(self, pictures: Tensor) -> list[Tensor]:
        """Return the features (b, c, h', w') of each stage."""
        self._state = {name: tensor.to(pictures.device) for name, tensor in self._state.items()}
        return [x.float() for x in self._stages(self._state, normalise_imagenet(pictures))]


def _vgg(state: State, x: Tensor) -> Iterator[Tensor]:
    """Run the numbered layers: convolution and ReLU alternate, and a gap in the numbers is a pooling layer."""
    index = 0
    for _ in range(STAGES):
        while f"features.{index}.weight" in state:
            x = functional.conv2d(x, state[f"features.{index}.weight"], state[f"features.{index}.bias"], padding=1)
            x, index = x.relu(), index + 2
        yield x
        x, index = functional.max_pool2d(x, 2), index + 1
        if f"features.{index}.weight" not in state:
            raise KeyError(index)


def _resnet(state: State, x: Tensor) -> Iterator[Tensor]:
    x = _normalised(state, "conv1", "bn1", x, 2).relu()
    yield x
    x = functional.max_pool2d(x, 3, 2, 1)
    for stage in range(1, STAGES):
        x, index = _block(state, f"layer{stage}.0", x, min(stage, 2)), 1
        while f"layer{stage}.{index}.conv1.weight" in state:
            x, index = _block(state, f"layer{stage}.{index}", x, 1), index + 1
        yield x


def _block(state: State, name: str, x: Tensor, stride: int) -> Tensor:
    """Run a residual block of two or three convolutions; the second to last has the stride."""
    count, y = 3 if f"{name}.conv3.weight" in state else 2, x
    for i in range(1, count + 1):
        y = _normalised(state, f"{name}.conv{i}", f"{name}.bn{i}", y.relu(), stride if i == count - 1 else 1)
    if f"{name}.downsample.0.weight" in state:
        x = _normalised(state, f"{name}.downsample.0", f"{name}.downsample.1", x, stride)
    return (x + y).relu()


def _normalised(state: State, convolution: str, norm: str, x: Tensor, stride: int) -> Tensor:
    kernel = state[f"{convolution}.weight"]
    mean, variance, gain, bias = (state[f"{norm}.{part}"] for part in ("running_mean", "running_var", "weight", "bias"))
    x = functional.conv2d(x, kernel, stride=stride, padding=kernel.shape[-1] // 2)
    return functional.batch_norm(x, mean, variance, gain, bias)
