"""A flat, textured scene under a known camera, with an object before it and the object's true masks."""

from dataclasses import dataclass

import av
import cv2
import numpy as np

SPARE_PX = 60  # of the scene around the view


def texture(seed, width, height):
    """Return a gray image with detail at several scales."""
    random = np.random.default_rng(seed)
    octaves = sum(sigma * cv2.GaussianBlur(random.normal(size=(height, width)), (0, 0), sigma) for sigma in (1.2, 3, 8))
    return (128 + 40 * octaves / octaves.std()).clip(0, 255).astype(np.uint8)


@dataclass(frozen=True)
class Scene:
    frames: np.ndarray
    masks: np.ndarray
    A_frame_scene: np.ndarray  # (n, 3, 3)

    def shown_points(self, path):
        """Return the scene's point (n, rows, cols), as x + iy in px, that each node of each output frame shows."""
        shown = []
        for index, time_s in enumerate(path.timeline.time_s):
            source = path.field(index, time_s).source_px.astype(float)
            A_scene_frame = np.linalg.inv(self.A_frame_scene[index])
            shown.append((source @ A_scene_frame[:2, :2].T + A_scene_frame[:2, 2]) @ (1, 1j))
        return np.array(shown)


def film(count, size=(320, 180), *, shake=1.0, zoom=0.0, outline=None, sway_px=12):
    """Film the scene. `outline(image)` paints an object white, which then sways; `zoom` is an amplitude."""
    random, whole = np.random.default_rng(3), [side + 2 * SPARE_PX for side in size]
    background, foreground, shape = texture(1, *whole), texture(2, *whole), np.zeros(whole[::-1], np.uint8)
    if outline is not None:
        outline(shape)
    frames, masks, cameras = [], [], []
    for index in range(count):
        roll_deg, scale = shake * random.normal(0, 0.3), 1 + zoom * np.sin(index / 7)
        A = cv2.getRotationMatrix2D((whole[0] / 2, whole[1] / 2), roll_deg, scale)
        A[:, 2] += shake * (random.normal(0, 2, 2) + 4 * np.sin(index / 150)) - SPARE_PX
        swayed = A + np.outer(sway_px * np.sin([index / 4, index / 2.5]) * (1, 0.4), (0, 0, 1))
        image = cv2.warpAffine(background, A, size, flags=cv2.INTER_LANCZOS4) + random.normal(0, 1, size[::-1])
        mask = cv2.warpAffine(shape, swayed, size)
        if outline is not None:
            image += mask / 255 * (cv2.warpAffine(foreground, swayed, size, flags=cv2.INTER_CUBIC) - image)
        frames.append(image.round().clip(0, 255).astype(np.uint8))
        masks.append(mask)
        cameras.append(np.vstack([A, (0, 0, 1)]))
    return Scene(np.array(frames), np.array(masks), np.array(cameras))


def write_gray(file, images, codec="ffv1", pix_fmt="gray", rate=30):
    """Write gray or RGBA images as a video, by default without loss."""
    with av.open(str(file), "w") as out:
        stream = out.add_stream(codec, rate=rate)
        stream.cctx.height, stream.cctx.width = images[0].shape[:2]
        stream.cctx.pix_fmt = pix_fmt
        for image in images:
            frame = av.VideoFrame.from_ndarray(np.ascontiguousarray(image), "gray" if image.ndim == 2 else "rgba")
            out.mux(stream.encode(frame))
        out.mux(stream.encode(None))
    return file


def write_masks(file, masks):
    """Write masks as an editor exports a matte: compressed, in limited range, and at a frame rate of its own."""
    return write_gray(file, masks, "libx264", "yuv420p", rate=25)


def read_gray(file):
    with av.open(str(file)) as container:
        return np.array([frame.to_ndarray(format="gray") for frame in container.decode(video=0)])
