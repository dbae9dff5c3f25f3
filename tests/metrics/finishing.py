"""Finish stabilised frames as other programs do, and say exactly which part of the input each then shows."""

from dataclasses import dataclass

import cv2
import numpy as np


@dataclass(frozen=True)
class Finishing:
    lens: str = ""
    """Empty, "barrel" or "fisheye"."""
    strength: float = 0.0
    is_before_warp: bool = False
    """Whether the lens is corrected before the stabilisation, as by Gyroflow."""
    contrast: float = 1.0
    gamma: float = 1.0
    sharpens: bool = False
    denoises: bool = False
    has_logo: bool = False
    has_bars: bool = False
    scale: float = 1.0

    @property
    def is_graded(self):
        return (self.contrast, self.gamma) != (1, 1)

    def source(self, H_in_out, size):
        """Return the input pixel (h, w, 2) of each output pixel."""
        points = np.stack(np.meshgrid(*map(np.arange, size)), axis=-1).astype(float)
        points = points if self.is_before_warp else self._distort(points, size)
        points = cv2.perspectiveTransform(points, H_in_out)
        return (self._distort(points, size) if self.is_before_warp else points).astype(np.float32)

    def render(self, frame, H_in_out):
        out = cv2.remap(frame, self.source(H_in_out, frame.shape[::-1]), None, cv2.INTER_CUBIC).astype(np.float32)
        if self.denoises:
            out = cv2.bilateralFilter(out, 5, 20, 2)
        if self.sharpens:
            out += out - cv2.GaussianBlur(out, (0, 0), 1.2)
        out = (255 * (0.5 + self.contrast * (out / 255 - 0.5)).clip(0, 1) ** self.gamma).round().astype(np.uint8)
        if self.has_logo:
            cv2.putText(out, "TV 7", (out.shape[1] - 90, 40), cv2.FONT_HERSHEY_SIMPLEX, 0.9, 255, 3)
        out = cv2.resize(out, None, fx=self.scale, fy=self.scale, interpolation=cv2.INTER_AREA)
        out = np.pad(out, ((len(out) // 12 * 2,) * 2, (0, 0))) if self.has_bars else out
        return out

    def retained_area(self, H_in_out, size):
        source = self.source(H_in_out, size)
        outline = np.concatenate([source[0], source[:, -1], source[-1, ::-1], source[::-1, 0]])
        return cv2.contourArea(outline.clip(0, np.float32(size) - 1)) / np.prod(np.subtract(size, 1))

    def _distort(self, points, size):
        centre, half_diagonal = (np.array(size) - 1) / 2, np.hypot(*size) / 2
        radius = np.linalg.norm(points - centre, axis=-1, keepdims=True) / half_diagonal + 1e-9
        if self.lens == "fisheye":
            angle = 2 * self.strength * radius
            return centre + (points - centre) * np.arctan(angle) / angle
        return centre + (points - centre) * (1 - 0.3 * self.strength * radius**2 + 0.02 * self.strength * radius**4)


def random_finishing(seed):
    rng = np.random.default_rng(seed)
    lens = ("", "barrel", "fisheye")[seed % 3]
    is_before_warp, is_graded, *others = map(bool, rng.random(6) < 0.5)
    grade = (rng.uniform(1.3, 1.8), rng.uniform(0.8, 1.3)) if is_graded else (1.0, 1.0)
    strength = rng.uniform(0.25, 1) * bool(lens)
    return Finishing(lens, strength, is_before_warp, *grade, *others, float(rng.choice([0.75, 1, 1.5])))
