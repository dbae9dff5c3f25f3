"""DUT's motion estimation (`--flow dut`): optical flow is sampled at keypoints and propagated to a mesh.

A RANSAC homography gives the global motion, and a network adds the residual motion of each vertex.
"""

from dataclasses import dataclass

import cv2
import numpy as np
import torch
from kornia.color import rgb_to_grayscale
from torch import Tensor, nn

from stabilize.nets.flow.pwc import pwc
from stabilize.nets.path.dut import CELL_PX, POINTS, keypoints, mesh_motion, propagation, select_peaks
from stabilize.nets.sampling import pixel_grid, read
from stabilize.nets.weights.state_dict import State

INLIER_PX = 3.0


@dataclass(frozen=True)
class Encoded:
    """The features and keypoints of a batch of images."""

    features: list[Tensor]
    """PWC-Net's feature pyramid."""
    points: Tensor
    """(b, k, 2) keypoints, in px."""


class DutFlow(nn.Module):
    """DUT's three networks as a `FlowNetwork`."""

    multiple = 64
    scaled = True

    def __init__(self, points: State, spreading: State, flow: State) -> None:
        super().__init__()
        self.keypoints, self.propagation, self.pwc = keypoints(points), propagation(spreading), pwc(flow)

    def encode(self, picture: Tensor) -> Encoded:
        """Encode RGB images (b, 3, h, w), from 0 to 255."""
        grays = (rgb_to_grayscale(picture) / 255).split(1)
        best = torch.stack([select_peaks(self.keypoints(gray)).flatten().topk(POINTS).indices for gray in grays])
        width = picture.shape[3]
        return Encoded(self.pwc.encode(picture), torch.stack([best % width, best // width], dim=2).to(picture))

    def flow(self, first: Encoded, second: Encoded) -> Tensor:
        """Return the flow (b, 2, h, w) in px; NaN where no homography fits the keypoints."""
        dense = self.pwc.flow(first.features, second.features)
        return torch.cat([self._mesh_flow(*one) for one in zip(dense.split(1), first.points, strict=True)])

    def _mesh_flow(self, dense: Tensor, points: Tensor) -> Tensor:
        """Spread the flow (1, 2, h, w) at the keypoints (k, 2) of one image over its mesh."""
        moved = read(dense, points[None, None])[0, :, 0].T
        before, after = (np.asarray(positions.cpu()) for positions in (points, points + moved))
        H, _ = cv2.findHomography(before, after, cv2.RANSAC, INLIER_PX)
        if H is None:
            return torch.full_like(dense, torch.nan)
        size = dense.shape[2], dense.shape[3]
        vertices = mesh_motion(self.propagation, points, moved, dense.new_tensor(H.tolist()), size)
        return read(vertices[None], pixel_grid(dense).permute(0, 2, 3, 1) / CELL_PX, outside="border")
