"""The perceptual loss runs a ResNet from its tensors alone. The reference is built from PyTorch's modules."""

from collections import OrderedDict

import pytest

torch = pytest.importorskip("torch")

from torch import nn  # noqa: E402

from stabilize.errors import InputError  # noqa: E402
from stabilize.training.perceptual import Classifier  # noqa: E402

WIDTH = 4
# The kernel size of each convolution of a block, and whether it takes the block's stride (ResNet v1.5).
BASIC, BOTTLENECK = ((3, True), (3, False)), ((1, False), (3, True), (1, False))


def convolution(inputs, size, stride):
    return nn.Conv2d(inputs, WIDTH, size, stride, padding=size // 2, bias=False)


def batch_norm():
    layer = nn.BatchNorm2d(WIDTH)
    for tensor in (layer.running_mean, layer.running_var, layer.weight, layer.bias):
        nn.init.uniform_(tensor, 0.5, 1.5)
    return layer


class Block(nn.Module):
    def __init__(self, kernels, stride):
        super().__init__()
        self.steps = []
        for number, (size, is_strided) in enumerate(kernels, 1):
            layers = convolution(WIDTH, size, stride if is_strided else 1), batch_norm()
            self.add_module(f"conv{number}", layers[0])
            self.add_module(f"bn{number}", layers[1])
            self.steps += [*layers, nn.ReLU()]
        self.downsample = nn.Sequential(convolution(WIDTH, 1, stride), batch_norm()) if stride > 1 else nn.Identity()

    def forward(self, x):
        return (nn.Sequential(*self.steps[:-1])(x) + self.downsample(x)).relu()


def resnet(kernels):
    layers = {"conv1": convolution(3, 7, 2), "bn1": batch_norm(), "relu": nn.ReLU(), "maxpool": nn.MaxPool2d(3, 2, 1)}
    for stage, stride in enumerate((1, 2, 2, 2), 1):
        layers[f"layer{stage}"] = nn.Sequential(Block(kernels, stride), Block(kernels, 1))
    return nn.Sequential(OrderedDict(layers)).eval()


@pytest.mark.parametrize("kernels", [BASIC, BOTTLENECK], ids=["basic", "bottleneck"])
def test_the_features_are_those_of_the_first_four_stages(kernels, tmp_path):
    torch.manual_seed(0)
    network, normalised = resnet(kernels), torch.randn(1, 3, 64, 64)
    torch.save(network.state_dict(), tmp_path / "resnet.pth")
    mean, deviation = torch.tensor([[0.485, 0.456, 0.406], [0.229, 0.224, 0.225]])[..., None, None]
    found = Classifier(tmp_path / "resnet.pth")(mean + deviation * normalised)
    torch.testing.assert_close(found, [network[:end](normalised) for end in (3, 5, 6, 7)], atol=1e-4, rtol=1e-4)


def test_a_resnet_that_lacks_a_stage_is_refused(tmp_path):
    torch.save(resnet(BASIC)[:6].state_dict(), tmp_path / "short.pth")
    with pytest.raises(InputError, match=r"short\.pth"):
        Classifier(tmp_path / "short.pth")
