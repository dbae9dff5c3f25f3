"""Frames that are read again in reverse order, compressed in temporary files so that memory does not grow."""

from collections import deque
from collections.abc import Iterator

import cv2
import numpy as np

from stabilize.core import Float, UInt8
from stabilize.runtime import spool

JPEG_QUALITY = 92  # about a sixth of the raw size, with errors below those of the video's own codec
BLOCK_BYTES = 1 << 25
BLOCKS_MAX = 128  # 4 GiB, about an hour of frames at the default analysis size; the oldest are dropped
RELEASE_FRAMES = 32  # written or read before their memory is returned
SIZES_BYTES = 16  # after each record: the sizes of its image and of its numbers


class FrameStack:
    """Gray frames, each with some numbers; last in, first out."""

    def __init__(self) -> None:
        self._blocks: deque[UInt8] = deque(maxlen=BLOCKS_MAX)
        self._used: deque[int] = deque(maxlen=BLOCKS_MAX)  # bytes of each block
        self._count = 0

    def push(self, gray: UInt8, numbers: Float) -> None:
        """Add a frame (h, w) and its numbers (k,)."""
        image = cv2.imencode(".jpg", gray, (cv2.IMWRITE_JPEG_QUALITY, JPEG_QUALITY))[1].ravel()
        sizes = np.array([image.nbytes, numbers.nbytes], np.int64)
        record = np.concatenate([image, numbers.view(np.uint8), sizes.view(np.uint8)])
        if not self._blocks or self._used[-1] + len(record) > len(self._blocks[-1]):
            if self._blocks:
                spool.release(self._blocks[-1])
            self._blocks.append(spool.zeros((max(BLOCK_BYTES, len(record)),), np.uint8))
            self._used.append(0)
        self._blocks[-1][self._used[-1] :][: len(record)] = record
        self._used[-1] += len(record)
        self._release(self._blocks[-1])

    def drain(self) -> Iterator[tuple[UInt8, Float]]:
        """Remove and yield the frames with their numbers, latest first."""
        while self._blocks:
            block, end = self._blocks.pop(), self._used.pop()
            while end:
                end -= SIZES_BYTES
                image_bytes, number_bytes = np.frombuffer(block[end : end + SIZES_BYTES].tobytes(), np.int64).tolist()
                numbers = np.frombuffer(block[end - number_bytes : end].tobytes(), np.float64)
                end -= image_bytes + number_bytes
                yield np.asarray(cv2.imdecode(block[end : end + image_bytes], cv2.IMREAD_GRAYSCALE), np.uint8), numbers
                self._release(block)

    def _release(self, block: UInt8) -> None:
        self._count += 1
        if self._count % RELEASE_FRAMES == 0:
            spool.release(block)
