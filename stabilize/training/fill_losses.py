"""Losses for examples of very unequal difficulty. Images are (b, 3, h, w), and masks (b, 1, h, w)."""

from torch import Tensor
from torch.nn import functional

WINDOW_PX = 16  # detail that is misplaced by less than this costs nothing
NOISE = 3 / 255  # errors and gradients below this hardly matter
ENERGY_MIN = 1e-6  # keeps the derivative of the root finite


def gradient_energy_loss(made: Tensor, true: Tensor, mask: Tensor) -> Tensor:
    """Return the relative error of the RMS gradient in windows.

    It opposes the blur that pixel losses reward where alignment is uncertain. Too much contrast costs as much.
    """
    inner = mask[..., 1:, 1:] * mask[..., 1:, :-1] * mask[..., :-1, 1:]
    area = functional.avg_pool2d(inner, WINDOW_PX, ceil_mode=True)

    def rms_gradient(pictures: Tensor) -> Tensor:
        gray = pictures.float().mean(dim=1, keepdim=True)
        energy = gray[..., 1:, :].diff(dim=-1).square() + gray[..., 1:].diff(dim=-2).square()
        return (functional.avg_pool2d(energy * inner, WINDOW_PX, ceil_mode=True) / area.clamp(1e-6) + ENERGY_MIN).sqrt()

    wanted = rms_gradient(true)
    error, scale = _sums(area * (rms_gradient(made) - wanted).abs()), _sums(area * (wanted + NOISE))
    return (error / scale.clamp(1e-6)).mean()


def log_mse_loss(made: Tensor, true: Tensor, mask: Tensor) -> Tensor:
    """Return the mean log RMS error of the images, which is their negative PSNR up to scale.

    A plain mean would be dominated by the few examples that cannot be filled at all.
    """
    squares = (made - true).square().mean(dim=1, keepdim=True)
    return (_sums(mask * squares) / _sums(mask).clamp(min=1) / NOISE**2).log1p().mean() / 2


def _sums(values: Tensor) -> Tensor:
    return values.sum(dim=(1, 2, 3))
