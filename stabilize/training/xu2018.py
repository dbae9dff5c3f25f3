"""The task of `nets.path.xu2018`: stabilise synthetic cameras in closed loop, with an adversarial loss.

The network stabilises whole camera paths, each frame from its own earlier outputs, and `shake` and `crop` are
backpropagated through time. To keep that cheap, the alignments in the loop are the exact ones plus noise. The last
frame of a few paths is then rendered with its five past outputs and passes through the whole network. A least-squares
discriminator (Mao et al., ICCV 2017) tells the result from a smooth continuation of those outputs.

The paper instead trains on pairs of real videos, one of them from a gimbal.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial

import cv2
import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.core import Float, Float32
from stabilize.nets.homography import homography_flow
from stabilize.nets.path.xu2018 import (
    AFFINE_BASIS,
    AWAY_MAX,
    LONG_SIDE_PX,
    PAST,
    Xu2018,
    affine_parameters,
    affine_warps,
    crop_per_unit,
    warp_frames,
)
from stabilize.training.cameras import log_uniform
from stabilize.training.flow import level_error
from stabilize.training.mesh_motion import mesh_flows, residual_shake
from stabilize.training.photometric import charbonnier
from stabilize.training.scenes import gray_frames, textures
from stabilize.training.shots import Footage, Shots
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

LOSS_WEIGHTS: Mapping[str, float] = {
    "warp": 0.1,
    "alignment": 1.0,
    "picture": 0.5,
    "adversarial": 0.01,
    "discriminator": 0.1,
    "shake": 1.0,
    "crop": 0.6,
}
SIDE_PX, RIM_PX = 64, 12  # size of the rendered patch, and of its border, which a warp may leave empty
TEXTURE_PX = 2 * SIDE_PX
FRAMES = 64  # length of a path
PATHS, EXAMPLES, HELD_OUT = 48, 4, 48  # paths per batch; how many of them are rendered, in training and validation
ALIGNMENT_NOISE_PX = (0.004, 0.04)  # range of its scale; the distribution has heavy tails, for failed alignments
GUESS_ERROR_PX = (0.3, 6.0)  # added to the first guess of each alignment, so that the five are different examples
TEXTURE_TRIES = 3  # patches of which the most detailed is used: a blank one cannot be aligned
CROP_FREE = 0.13  # fraction of the frame from which cropping costs steeply, below the default limit of 0.2
DEFORMATION_COST = (3.0, 6.0, 6.0)  # of zoom, stretch and shear; the crop solver discards a slow zoom
LEVER = (1.0, 1.0, 0.65, 0.65, 0.65, 0.65)  # RMS displacement in a 16:9 frame per unit of each affine parameter
RATE = 4e-3


class WithDiscriminator(Xu2018):
    """The generator together with the discriminator, which only training needs."""

    def __init__(self, *, regressor: bool = False) -> None:
        super().__init__(regressor=regressor)
        self.discriminator = nn.Sequential(
            *(nn.Conv2d(PAST, 16, 4, 2), nn.LeakyReLU(0.2), nn.Conv2d(16, 16, 4, 2), nn.LeakyReLU(0.2)),
            nn.Conv2d(16, 1, 3),
        )

    def steadiness(self, frame: Tensor, past: Tensor, *, learning: bool) -> Tensor:
        """Score 1 if a frame seems to continue the stable ones, else 0. The weights are frozen unless `learning`."""
        weights = {name: one if learning else one.detach() for name, one in self.discriminator.named_parameters()}
        changes = _inner(torch.cat([frame, past], dim=1)).diff(dim=1) / 16
        return torch.func.functional_call(self.discriminator, weights, changes).float()


def xu2018_task(footage: Footage | None, weights: Mapping[str, float], *, regressor: bool = True) -> Task:
    """Return the task. Footage supplies the textures of the scenes. `regressor` is as for `Xu2018`."""
    scenes, network = textures(footage), partial(WithDiscriminator, regressor=regressor)
    unseen = _examples(scenes.held_out, 4 * HELD_OUT, HELD_OUT, np.random.default_rng(HELD_OUT_SEED))
    batch, val_metric_name = partial(_examples, scenes.train, PATHS, EXAMPLES), "residual shake ratio"
    return Task("xu2018", network, batch, _losses, weights, (unseen,), _val_metric, val_metric_name, RATE)


def _examples(shots: Shots, paths: int, rendered: int, rng: np.random.Generator) -> Batch:
    """Draw affine paths (paths, 6, frames), half extents (paths, 2), and alignment errors (frames, paths, 6, 5).

    For the first paths, also draw a texture (rendered, 6, side, side) for the last frame and each past output, and the
    errors (rendered, 2, 5) of the first guess.
    """
    flows, half_extent = mesh_flows(rng, paths, FRAMES - 1, 3)
    path = np.pad(_affine_motion(flows, half_extent).cumsum(axis=2), ((0, 0), (0, 0), (1, 0)))
    unit_px = LONG_SIDE_PX / 2
    errors = log_uniform(rng, ALIGNMENT_NOISE_PX, paths, 1, 1) * rng.standard_t(3, (FRAMES, *path.shape[:2], PAST))
    misses = log_uniform(rng, GUESS_ERROR_PX, rendered, 1, PAST) * rng.standard_normal((rendered, 2, PAST))
    scenes = np.stack([_textures(shots, rng) for _ in range(rendered)])
    parts = path, half_extent, errors / unit_px, scenes, misses / unit_px
    return tuple(torch.tensor(part, dtype=torch.float32) for part in parts)


def _affine_motion(flows: Float, half_extent: Float) -> Float:
    """Fit affine parameters (b, 6, pairs) to flows (b, 2, pairs, 3, 3)."""
    y, x = np.indices((3, 3)) - 1
    slopes = np.einsum("bitrc,jrc->bijt", flows, np.stack([x, y]) / 6) / half_extent[:, None, :, None]
    entries = np.concatenate([slopes, flows.mean(axis=(3, 4))[:, :, None]], axis=2).reshape(len(flows), 6, -1)
    return np.asarray(np.linalg.inv(AFFINE_BASIS).T @ entries)


def _textures(shots: Shots, rng: np.random.Generator) -> Float32:
    """Draw six copies of a gray patch, each with its own blur, exposure and noise."""
    patches = (gray_frames(shots, rng, 1, TEXTURE_PX)[0] for _ in range(TEXTURE_TRIES))
    gray = np.rot90(max(patches, key=_detail), int(rng.integers(4))).copy()
    blurred = [cv2.GaussianBlur(gray, (5, 5), x, sigmaY=y) for x, y in 0.1 + rng.exponential(0.25, (PAST + 1, 2))]
    noise = rng.uniform(0, 2) * rng.standard_normal((PAST + 1, *gray.shape), np.float32)
    return np.asarray(np.stack(blurred) * rng.normal(1, 0.02, (PAST + 1, 1, 1)) + noise, np.float32)


def _detail(gray: Float32) -> float:
    """Return the mean gradient in the middle of a texture, where it is rendered."""
    middle = gray[SIDE_PX // 2 : -SIDE_PX // 2, SIDE_PX // 2 : -SIDE_PX // 2]
    return float(sum(np.abs(np.diff(middle, axis=axis)).mean() for axis in (0, 1)))


def _roll_out(net: Xu2018, path: Tensor, half_extent: Tensor, errors: Tensor) -> Tensor:
    """Stabilise paths (b, 6, frames) in closed loop, and return the warps of the same shape."""
    per_unit, warps = crop_per_unit(half_extent), [torch.zeros_like(path[..., 0])]
    past = path[..., :1].expand(-1, -1, PAST)
    for position, error in zip(path[..., 1:, None].unbind(2), errors[1:], strict=True):
        warps.append(net.regress(position - past + error, warps[-1], per_unit).clamp(-AWAY_MAX, AWAY_MAX))
        past = torch.cat([position - warps[-1][..., None], past[..., :-1]], dim=-1)
    return torch.stack(warps, dim=-1)


@dataclass(frozen=True, slots=True)
class _LastFrame:
    """The network's result on the rendered end of some paths. Warps are in the units of the patch."""

    frame: Tensor
    """(b, 1, h, w) input frame."""
    past: Tensor
    """(b, 5, h, w) earlier outputs, newest first."""
    flows: list[Tensor]
    """From those to the frame, at each level."""
    warps: Tensor
    """(b, 6, 3, 3) the predicted warp, then the alignments."""
    exact: Tensor
    """The same from ground-truth alignments."""
    smooth: Tensor
    """(b, 3, 3) warp that continues the outputs at constant velocity."""

    def error_px(self) -> Tensor:
        """Return the mean distance (b * 6,) between the predicted and the exact warps."""
        predicted, exact = (homography_flow(one.flatten(0, 1), self.flows[0]) for one in (self.warps, self.exact))
        return (predicted - exact).norm(dim=1).mean(dim=(1, 2)) * SIDE_PX / self.flows[0].shape[-1]


def _last_frame(net: Xu2018, batch: Batch, warps: Tensor) -> _LastFrame:
    scenes, misses = batch[3:]
    path, half_extent, warps = (part[: len(scenes)].detach() for part in (*batch[:2], warps))
    outputs, before = (path - warps)[..., -PAST - 1 : -1].flip(-1), warps[..., -2]
    aligned, guess = path[..., -1:] - outputs, path[..., -2:-1] - outputs + functional.pad(misses, (0, 0, 0, 4))
    # The frame's patch is cut where the last output looked, so that it overlaps the patches of the outputs.
    centre = functional.pad(before[:, :2], (0, 4))[..., None]
    zoom = centre.new_tensor([LONG_SIDE_PX / SIDE_PX] * 2 + [1] * 4)[:, None]

    def in_patch(*parameters: Tensor) -> Tensor:
        return affine_warps(((torch.cat(parameters, dim=-1) - centre) * zoom).mT)

    frame, past = _render(scenes, in_patch(centre, aligned)).split([1, PAST], dim=1)
    found, flows = net.align(frame, net.pyramid(past.flatten(0, 1)[:, None]), in_patch(guess))
    estimate, per_unit = affine_parameters(found).mT / zoom + centre, crop_per_unit(half_extent)
    predicted, exact = (in_patch(net.regress(one, before, per_unit)[..., None], one) for one in (estimate, aligned))
    smooth = in_patch(2 * aligned[..., :1] - aligned[..., 1:2])[:, 0]
    return _LastFrame(frame, past, flows, predicted, exact.detach(), smooth)


def _render(scenes: Tensor, warps: Tensor) -> Tensor:
    """Render patches (b, 6, h, w) of textures under warps (b, 6, 3, 3)."""
    with torch.autocast(scenes.device.type, enabled=False):
        # A slight zoom gives every patch all subpixel phases, so that none is sharper than the others.
        theta = warps.flatten(0, 1)[:, :2] * 0.9 * SIDE_PX / TEXTURE_PX
        grid = functional.affine_grid(theta, [len(theta), 1, SIDE_PX, SIDE_PX], align_corners=False)
        images = scenes.flatten(0, 1)[:, None]
        patches = functional.grid_sample(images, grid, "bicubic", "reflection", align_corners=False)
    return patches.view(*warps.shape[:2], SIDE_PX, SIDE_PX)


def _shake(path: Tensor, warps: Tensor) -> Tensor:
    lever = path.new_tensor(LEVER)[:, None]
    return residual_shake(lever * path, lever * (path - warps))


def _crop(warps: Tensor, half_extent: Tensor) -> Tensor:
    """Penalise the fraction of the frame that warps (b, 6, frames) crop, and their deformation."""
    fraction = warps.abs() * crop_per_unit(half_extent)[..., None]
    rigid = fraction[:, :2].amax(dim=1) + fraction[:, 2]
    deformation = (warps.new_tensor(DEFORMATION_COST)[:, None] * fraction[:, 3:]).square().sum(dim=1)
    return (0.5 * rigid + 4 * (rigid - CROP_FREE).relu() + deformation).mean()


def _val_metric(net: Xu2018, batch: Batch) -> Tensor:
    """Return the residual shake in closed loop, with alignment errors as large as those on the rendered patches."""
    path, half_extent, errors = batch[:3]
    last = _last_frame(net, batch, _roll_out(net, path, half_extent, errors))
    missed = affine_parameters(last.warps[:, 1:]) - affine_parameters(last.exact[:, 1:])
    scale = missed.abs().median() * SIDE_PX / LONG_SIDE_PX / errors.abs().median()
    return _shake(path, _roll_out(net, path, half_extent, scale * errors))


def _losses(net: WithDiscriminator, batch: Batch) -> dict[str, Tensor]:
    path, half_extent, errors = batch[:3]
    warps = _roll_out(net, path, half_extent, errors)
    last = _last_frame(net, batch, warps)
    # All three are resampled from the same frame, or the discriminator could tell them apart by sharpness.
    made, exact, smooth = (warp_frames(last.frame, one) for one in (last.warps[:, 0], last.exact[:, 0], last.smooth))
    real, fake = (net.steadiness(one, last.past, learning=True) for one in (smooth, made.detach()))
    return {
        "warp": (last.error_px() + 0.02).sqrt().mean(),
        "alignment": level_error(last.flows, homography_flow(last.exact[:, 1:].flatten(0, 1), last.flows[-1])),
        "picture": charbonnier(_inner(made) / 255, _inner(exact) / 255),
        "adversarial": (net.steadiness(made, last.past, learning=False) - 1).square().mean(),
        "discriminator": ((real - 1).square() + fake.square()).mean(),
        "shake": _shake(path, warps),
        "crop": _crop(warps, half_extent),
    }


def _inner(images: Tensor) -> Tensor:
    return images[..., RIM_PX:-RIM_PX, RIM_PX:-RIM_PX]
