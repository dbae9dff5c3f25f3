"""EDVR, Video Restoration with Enhanced Deformable Convolutional Networks (Wang et al., CVPRW 2019).

It deblurs or upscales the middle frame of a window. Layer names follow BasicSR; the weights' shapes select the version.
"""

from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import leaky, padded_conv, resize_bilinear
from stabilize.nets.sampling import pixel_grid, read
from stabilize.nets.weights.state_dict import State, load_weights

GROUPS = 8  # deformable groups: channels that share offsets
TAPS = 9  # of a convolution of 3 x 3 pixels
SHOWN_WIDTH = 64  # channels at the output resolution
MULTIPLE = 16  # both frame dimensions must be multiples of this for deblurring; upscaling needs only 4


@dataclass(frozen=True)
class Version:
    """The hyperparameters that distinguish the published networks."""

    width: int
    """Channels."""
    frames: int
    extracting: int
    """Residual blocks before the frames are aligned."""
    reconstructing: int
    """Residual blocks after the fusion."""
    deblurs: bool
    """Whether it deblurs at the input size; otherwise it upscales by 4."""


class Edvr(nn.Module):
    """Frames (b, n, 3, h, w), RGB from 0 to 1 -> the middle one (b, 3, h, w), or (b, 3, 4 h, 4 w)."""

    def __init__(self, version: Version) -> None:
        super().__init__()
        width, self.version = version.width, version
        if version.deblurs:
            self.predeblur, self.conv_1x1 = _Deblurring(width), nn.Conv2d(width, width, 1)
        else:
            self.conv_first = padded_conv(3, width)
        self.feature_extraction = nn.Sequential(*(_Residual(width) for _ in range(version.extracting)))
        self.conv_l2_1, self.conv_l3_1 = (padded_conv(width, width, stride=2) for _ in range(2))
        self.conv_l2_2, self.conv_l3_2 = (padded_conv(width, width) for _ in range(2))
        self.pcd_align = _Alignment(width)
        self.fusion = _Fusion(width, version.frames)
        self.reconstruction = nn.Sequential(*(_Residual(width) for _ in range(version.reconstructing)))
        self.upconv1, self.upconv2 = padded_conv(width, 4 * width), padded_conv(width, 4 * SHOWN_WIDTH)
        self.conv_hr, self.conv_last = padded_conv(SHOWN_WIDTH, SHOWN_WIDTH), padded_conv(SHOWN_WIDTH, 3)

    def forward(self, frames: Tensor) -> Tensor:
        x = self.reconstruction(self.fusion(self.aligned(frames)))
        for enlarging in (self.upconv1, self.upconv2):
            x = leaky(functional.pixel_shuffle(enlarging(x), 2))
        middle = frames[:, frames.shape[1] // 2]
        return self.conv_last(leaky(self.conv_hr(x))) + (middle if self.version.deblurs else resize_bilinear(middle, 4))

    def aligned(self, frames: Tensor) -> Tensor:
        """Return the features (b, n, width, h', w') of all frames, aligned to the middle one."""
        count = frames.shape[1]
        levels = [level.unflatten(0, (-1, count)) for level in self._levels(frames.flatten(0, 1))]
        middle = [level[:, count // 2] for level in levels]
        return torch.stack([self.pcd_align([level[:, i] for level in levels], middle) for i in range(count)], dim=1)

    def _levels(self, x: Tensor) -> list[Tensor]:
        """Features of each frame, of whole, half and quarter size."""
        x = self.conv_1x1(self.predeblur(x)) if self.version.deblurs else leaky(self.conv_first(x))
        first = self.feature_extraction(x)
        second = leaky(self.conv_l2_2(leaky(self.conv_l2_1(first))))
        return [first, second, leaky(self.conv_l3_2(leaky(self.conv_l3_1(second))))]


class _Residual(nn.Module):
    def __init__(self, width: int) -> None:
        super().__init__()
        self.conv1, self.conv2 = (padded_conv(width, width) for _ in range(2))

    def forward(self, x: Tensor) -> Tensor:
        return x + self.conv2(functional.relu(self.conv1(x)))


class _Deblurring(nn.Module):
    """The pre-deblur module: a three-level pyramid that outputs features at a quarter of the size."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.conv_first = padded_conv(3, width)
        self.stride_conv_hr1, self.stride_conv_hr2 = (padded_conv(width, width, stride=2) for _ in range(2))
        self.stride_conv_l2, self.stride_conv_l3 = (padded_conv(width, width, stride=2) for _ in range(2))
        self.resblock_l3, self.resblock_l2_1, self.resblock_l2_2 = (_Residual(width) for _ in range(3))
        self.resblock_l1 = nn.ModuleList(_Residual(width) for _ in range(5))

    def forward(self, x: Tensor) -> Tensor:
        first = leaky(self.conv_first(x))
        for reducing in (self.stride_conv_hr1, self.stride_conv_hr2):
            first = leaky(reducing(first))
        second = leaky(self.stride_conv_l2(first))
        third = self.resblock_l3(leaky(self.stride_conv_l3(second)))
        second = self.resblock_l2_2(self.resblock_l2_1(second) + resize_bilinear(third, 2))
        for i, block in enumerate(self.resblock_l1):
            first = block(first + resize_bilinear(second, 2) if i == 2 else first)
        return first


class _DeformableConv(nn.Module):
    """A modulated deformable convolution (Zhu et al., CVPR 2019)."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.weight = nn.Parameter(torch.zeros(width, width, 3, 3))
        self.bias = nn.Parameter(torch.zeros(width))
        self.conv_offset = padded_conv(width, 3 * GROUPS * TAPS)

    def forward(self, x: Tensor, hints: Tensor) -> Tensor:
        b, width, height, length = x.shape
        moved, weight = self.conv_offset(hints).split([2 * GROUPS * TAPS, GROUPS * TAPS], dim=1)
        taps = torch.cartesian_prod(*[torch.arange(-1, 2, device=x.device)] * 2)  # y, x
        offset = moved.reshape(b * GROUPS, TAPS, 2, height, length) + taps[:, :, None, None]
        at = (pixel_grid(x)[:, None] + offset.flip(2)).permute(0, 1, 3, 4, 2).flatten(1, 2)
        seen = read(x.reshape(b * GROUPS, -1, height, length), at)
        seen = seen * torch.sigmoid(weight).reshape(b * GROUPS, 1, TAPS * height, length)
        columns = seen.reshape(b, width * TAPS, height * length)
        return (self.weight.flatten(1) @ columns + self.bias[:, None]).view(b, -1, height, length)


class _Alignment(nn.Module):
    """Pyramid, cascading and deformable (PCD) alignment of a frame's features to the middle frame."""

    def __init__(self, width: int) -> None:
        super().__init__()
        twice, levels = 2 * width, ("l1", "l2", "l3")
        self.offset_conv1 = nn.ModuleDict({level: padded_conv(twice, width) for level in levels})
        self.offset_conv2 = nn.ModuleDict(
            {level: padded_conv(width if level == "l3" else twice, width) for level in levels}
        )
        self.offset_conv3 = nn.ModuleDict({level: padded_conv(width, width) for level in levels[:2]})
        self.dcn_pack = nn.ModuleDict({level: _DeformableConv(width) for level in levels})
        self.feat_conv = nn.ModuleDict({level: padded_conv(twice, width) for level in levels[:2]})
        self.cas_offset_conv1, self.cas_offset_conv2 = padded_conv(twice, width), padded_conv(width, width)
        self.cas_dcnpack = _DeformableConv(width)

    def forward(self, levels: list[Tensor], middle: list[Tensor]) -> Tensor:
        """Align features at three scales, largest first."""
        hints = leaky(self.offset_conv1["l3"](torch.cat([levels[2], middle[2]], dim=1)))
        hints = leaky(self.offset_conv2["l3"](hints))
        moved = leaky(self.dcn_pack["l3"](levels[2], hints))
        for i in (1, 0):
            name = f"l{i + 1}"
            found = leaky(self.offset_conv1[name](torch.cat([levels[i], middle[i]], dim=1)))
            hints = leaky(self.offset_conv2[name](torch.cat([found, 2 * resize_bilinear(hints, 2)], dim=1)))
            hints = leaky(self.offset_conv3[name](hints))
            seen = self.dcn_pack[name](levels[i], hints)
            moved = self.feat_conv[name](torch.cat([seen, resize_bilinear(moved, 2)], dim=1))
            moved = leaky(moved) if i else moved
        hints = leaky(self.cas_offset_conv1(torch.cat([moved, middle[0]], dim=1)))
        return leaky(self.cas_dcnpack(moved, leaky(self.cas_offset_conv2(hints))))


class _Fusion(nn.Module):
    """Temporal and spatial attention (TSA) fusion of the aligned features."""

    def __init__(self, width: int, frames: int) -> None:
        super().__init__()
        self.temporal_attn1, self.temporal_attn2 = (padded_conv(width, width) for _ in range(2))
        all_frames = frames * width
        self.feat_fusion, self.spatial_attn1 = (nn.Conv2d(all_frames, width, 1) for _ in range(2))
        self.spatial_attn2, self.spatial_attn4 = nn.Conv2d(2 * width, width, 1), nn.Conv2d(width, width, 1)
        self.spatial_attn3, self.spatial_attn5 = (padded_conv(width, width) for _ in range(2))
        self.spatial_attn_l1 = nn.Conv2d(width, width, 1)
        self.spatial_attn_l2, self.spatial_attn_l3 = padded_conv(2 * width, width), padded_conv(width, width)
        self.spatial_attn_add1, self.spatial_attn_add2 = (nn.Conv2d(width, width, 1) for _ in range(2))

    def forward(self, aligned: Tensor) -> Tensor:
        """(b, n, width, h, w) -> (b, width, h, w)."""
        count = aligned.shape[1]
        middle = self.temporal_attn1(aligned[:, count // 2])
        each = self.temporal_attn2(aligned.flatten(0, 1)).unflatten(0, (-1, count))
        alike = torch.sigmoid((each * middle[:, None]).sum(dim=2, keepdim=True))
        known = (aligned * alike).flatten(1, 2)
        around = leaky(self.spatial_attn2(_pooled(leaky(self.spatial_attn1(known)))))
        wider = leaky(self.spatial_attn_l2(_pooled(leaky(self.spatial_attn_l1(around)))))
        around = leaky(self.spatial_attn3(around)) + resize_bilinear(leaky(self.spatial_attn_l3(wider)), 2)
        share = self.spatial_attn5(resize_bilinear(leaky(self.spatial_attn4(around)), 2))
        added = self.spatial_attn_add2(leaky(self.spatial_attn_add1(share)))
        return 2 * leaky(self.feat_fusion(known)) * torch.sigmoid(share) + added


def edvr(state: State) -> Edvr:
    """Build the network from a published state dict. Other weights fail to load into the smallest version."""
    bias, fused = state.get("conv_l2_1.bias"), state.get("fusion.feat_fusion.weight")
    width = 64 if bias is None else len(bias)
    frames = 5 if fused is None else fused.shape[1] // width
    before, after = (
        len({name.split(".")[1] for name in state if name.startswith(part)}) for part in ("feature_ext", "reconstr")
    )
    return load_weights(Edvr(Version(width, frames, before, after, "conv_1x1.bias" in state)), state)


def _pooled(x: Tensor) -> Tensor:
    return torch.cat([functional.max_pool2d(x, 3, 2, 1), functional.avg_pool2d(x, 3, 2, 1)], dim=1)
