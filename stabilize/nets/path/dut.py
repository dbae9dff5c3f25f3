"""The networks of DUT (Xu et al., IEEE TIP 2022), a stabiliser trained only on unstable videos.

`Keypoints` detects points, `Propagation` spreads their motion to a mesh, and `Smoother` predicts temporal smoothing
kernels for its vertices.
"""

import torch
from kornia.filters import median_blur
from kornia.geometry import transform_points
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import leaky, padded_conv
from stabilize.nets.weights.state_dict import State, load_weights

SCALES = range(3, 22, 2)  # receptive field of each layer, in px
WIDTH = 16
WINDOW_PX = 15  # window in which keypoints of all scales compete
COMPETITION, CHOICE = 3.0, 100.0  # softmax sharpness over positions and over scales
BORDER_PX = 8  # without keypoints
POINTS = 512
BLUR_PX, BLUR_SIGMA = 15, 0.5
CELL_PX = 16  # mesh spacing
RESIDUAL_UNIT_PX = 20.0  # unit of motion inside the network
MEDIAN = 5  # size of the median filter, in vertices
TAPS = (-3, -2, -1, 1, 2, 3)  # frame offsets of the smoothing kernel
STEADINESS = 100.0  # weight of the kernel relative to the original path
ITERATIONS = 50
SEEN_FRAMES = 6  # temporal receptive field on each side of a frame
REACH_FRAMES = SEEN_FRAMES + ITERATIONS * max(TAPS)  # on each side, beyond which frames do not affect a smoothed one
PART_FRAMES = 256  # frames whose kernels are predicted at once


class Keypoints(nn.Module):
    """RF-Net's multi-scale keypoint detector for gray images."""

    def __init__(self) -> None:
        super().__init__()
        for i, scale in enumerate(SCALES, 1):
            self.add_module(f"conv{i}", padded_conv(WIDTH if i > 1 else 1, WIDTH))
            self.add_module(f"insnorm{i}", nn.InstanceNorm2d(WIDTH, affine=True))
            self.add_module(f"conv_s{scale}", nn.Conv2d(WIDTH, 1, 1))
            self.add_module(f"insnorm_s{scale}", nn.InstanceNorm2d(1, affine=True))
            self.add_module(f"conv_o{scale}", nn.Conv2d(WIDTH, 2, 1))  # orientation head, unused here

    def forward(self, gray: Tensor) -> Tensor:
        """Images (b, 1, h, w) from 0 to 1 -> scores of the same shape."""
        share = self.shares(gray)
        return (share * (CHOICE * share).softmax(dim=1)).sum(dim=1, keepdim=True)

    def shares(self, gray: Tensor) -> Tensor:
        """Return the softmax scores (b, scales, h, w) over the positions and scales within a window."""
        x, scores = gray, []
        for i, scale in enumerate(SCALES, 1):
            y = functional.leaky_relu(self.get_submodule(f"insnorm{i}")(self.get_submodule(f"conv{i}")(x)))
            scores.append(self.get_submodule(f"insnorm_s{scale}")(self.get_submodule(f"conv_s{scale}")(y)))
            x = x + y if i > 1 else y
        score = torch.cat(scores, dim=1)
        best = functional.max_pool2d(score.amax(dim=1, keepdim=True), WINDOW_PX, 1, WINDOW_PX // 2)
        power = torch.exp(COMPETITION * (score - best))
        ones = power.new_ones(1, len(SCALES), WINDOW_PX, WINDOW_PX)
        return power / (functional.conv2d(power, ones, padding=WINDOW_PX // 2) + 1e-8)


def select_peaks(score: Tensor) -> Tensor:
    """Keep the `POINTS` highest local maxima of the scores (b, 1, h, w), slightly blurred."""
    inner = functional.pad(score[..., BORDER_PX:-BORDER_PX, BORDER_PX:-BORDER_PX], (BORDER_PX,) * 4)
    peaks = inner * (inner >= functional.max_pool2d(inner, 5, 1, 2))
    least = peaks.flatten(1).topk(POINTS).values[:, -1]
    peaks = peaks * (peaks >= least[:, None, None, None])
    across = torch.exp(-(torch.arange(BLUR_PX, device=score.device) - BLUR_PX // 2).square() / (2 * BLUR_SIGMA**2))
    kernel = across[:, None] * across
    return functional.conv2d(peaks, kernel[None, None], padding=BLUR_PX // 2).clamp(0, 1)


class Propagation(nn.Module):
    """Predicts the motion of mesh vertices from the motion of keypoints."""

    def __init__(self) -> None:
        super().__init__()
        self.embedding, self.embedding_motion = (nn.Sequential(nn.Conv1d(2, 64, 1), nn.ReLU()) for _ in range(2))
        self.conv1, self.conv2, self.conv3 = nn.Conv1d(64, 64, 1), nn.Conv1d(64, 32, 1), nn.Conv1d(32, 1, 1)
        self.m_conv1, self.m_conv2, self.m_conv3 = nn.Conv1d(64, 128, 1), nn.Conv1d(128, 128, 1), nn.Conv1d(128, 64, 1)
        self.fuse_conv1, self.fuse_conv2 = nn.Conv1d(96, 64, 1), nn.Conv1d(64, 64, 1)
        self.decoder = nn.Linear(64, 2, bias=False)

    def forward(self, distance: Tensor, residual: Tensor) -> Tensor:
        """Return the residual motion (v, 2) of v vertices from that of k keypoints.

        `distance` (v, 2, k) leads from each vertex to each keypoint, in image widths. `residual` (1, 2, k) is the
        global motion of the keypoints minus their measured motion; it and the result are in `RESIDUAL_UNIT_PX`.
        """
        near = _through(self.embedding(distance), self.conv1, self.conv2)
        moved = _through(self.embedding_motion(residual), self.m_conv1, self.m_conv2, self.m_conv3)
        known = torch.cat([moved.expand(len(near), -1, -1), near], dim=1)
        share = self.conv3(near).softmax(dim=2)
        return self.decoder((_through(known, self.fuse_conv1, self.fuse_conv2) * share).sum(dim=2))


def mesh(height: int, width: int) -> Tensor:
    """Return the x and y coordinates (rows, cols, 2) of an image's mesh vertices, in px."""
    y, x = torch.meshgrid(torch.arange(0.0, height, CELL_PX), torch.arange(0.0, width, CELL_PX), indexing="ij")
    return torch.stack([x, y], dim=-1)


def mesh_motion(network: Propagation, points: Tensor, flow: Tensor, H: Tensor, size: tuple[int, int]) -> Tensor:
    """Return the motion (2, rows, cols), in px, of the mesh vertices of an image of `size` (height, width).

    `points` (k, 2) are the keypoints and `flow` (k, 2) is their motion, in px. `H` (3, 3) is the global homography.
    """
    vertices = mesh(*size).to(points)
    flat = vertices.reshape(-1, 2)
    distance = (points + flow)[None] - flat[:, None]
    points_by_H, vertices_by_H = (transform_points(H[None], one[None])[0] for one in (points, flat))
    residual = (points_by_H - points - flow) / RESIDUAL_UNIT_PX
    away = network(distance.mT / size[1], residual.T[None]) * RESIDUAL_UNIT_PX
    motion = (vertices_by_H - flat - away).T.reshape(1, 2, *vertices.shape[:2])
    return median_blur(motion, MEDIAN, border_type="reflect")[0]


class Smoother(nn.Module):
    """Predicts a temporal smoothing kernel for each mesh vertex and frame."""

    def __init__(self) -> None:
        super().__init__()
        self.embedding = nn.Sequential(nn.Linear(2, 64), nn.ReLU())
        self.conv1, self.conv3, self.conv2 = (nn.Conv3d(64, 64, (5, 3, 3), padding=(2, 1, 1)) for _ in range(3))
        self.decoder, self.scale = nn.Linear(64, 2 * len(TAPS)), nn.Linear(64, 1)

    def forward(self, path: Tensor) -> Tensor:
        """Map the x and y paths (2, t, h, w) of the vertices, from 0 to 1, to weights (2, taps, t, h, w)."""
        x = self.embedding(path.movedim(0, -1)).movedim(-1, 0)[None]
        for layer in (self.conv1, self.conv3, self.conv2):
            x = functional.relu(layer(x))
        x = x[0].movedim(0, -1)
        return (torch.sigmoid(self.decoder(x)) * self.scale(x)).movedim(-1, 0).unflatten(0, (2, len(TAPS)))

    def smoothed(
        self,
        path_px: Tensor,
        iterations: int = ITERATIONS,
        every: int = 1,
        *,
        limits: tuple[float, float] | None = None,
    ) -> Tensor:
        """Smooth the vertex paths (2, t, h, w), and return those (2, t, h', w') of each `every`-th row and column.

        Each iteration pulls a position towards its original value and towards its neighbours in time. The paths
        are normalised by their minimum and maximum; for a part of a shot, give those of the whole shot as `limits`.
        """
        least, most = path_px.aminmax() if limits is None else path_px.new_tensor(limits)
        reach = most - least + 1e-5
        path, count = (path_px - least) / reach, path_px.shape[1]
        kept = slice(None, None, every)
        parts = []
        for start in range(0, count, PART_FRAMES):
            first, stop = max(0, start - SEEN_FRAMES), min(count, start + PART_FRAMES)
            weight = self(path[:, first : stop + SEEN_FRAMES])
            parts.append(weight[:, :, start - first : stop - first, kept, kept])
        weight, path = STEADINESS * torch.cat(parts, dim=2), path[..., kept, kept]
        steady = path
        for _ in range(iterations):
            total, share = path.clone(), torch.ones_like(path)
            for i, tap in enumerate(TAPS):
                here = slice(max(0, -tap), max(0, count - max(0, tap)))
                there = slice(max(0, tap), max(0, count + min(0, tap)))
                total[:, here] += weight[:, i, here] * steady[:, there]
                share[:, here] += weight[:, i, here].abs()
            steady = total / share
        return steady * reach + least


def keypoints(state: State) -> Keypoints:
    """Build the keypoint detector from its published state dict."""
    return load_weights(Keypoints(), {name.removeprefix("det."): tensor for name, tensor in state.items()})


def propagation(state: State) -> Propagation:
    """Build the propagation network from its published state dict."""
    return load_weights(Propagation(), state)


def smoother(state: State) -> Smoother:
    """Build the smoothing network from its published state dict."""
    return load_weights(Smoother(), state)


def _through(x: Tensor, *layers: nn.Module) -> Tensor:
    for layer in layers:
        x = leaky(layer(x))
    return x
