"""How much memory a clip needs, so that several at a time fit the machine.

Measured with H.264 at medium: 145 MB at 360 rows, 687 MB at 1080, 857 MB with `--border fill`.
A crop that borrows takes about a tenth more than a plain one. Memory does not grow with the length.
"""

import math

from stabilize.batches.jobs import Job
from stabilize.errors import StabilizeError
from stabilize.geometry.frame_rate import rate_factor
from stabilize.motion.sources import CLASSICAL_SOURCES
from stabilize.runtime.resources import total_memory_bytes
from stabilize.video.image_sequence import DEFAULT_FPS, image_size
from stabilize.video.probe import probe

BASE_BYTES = 130 << 20  # includes 30 MB of frames that wait for the choice of the world
BYTES_PER_PX, BYTES_PER_PX_BORROWING, BYTES_PER_PX_FILLED = 300, 350, 400
NETWORK_BYTES = 3 << 29  # of PyTorch and a network for optical flow
REFINEMENT_BYTES = 200 << 20  # of one window of `--quality high`, at any frame size
DEBLUR_BYTES = 120 << 20  # of the spectra and working images of a few threads, at any frame size
LOOK_AHEAD_BYTES = 24 << 20  # of the frames that the analysis buffers for each 30 fps beyond the first
WAITING_IMAGE_BYTES = 32 << 20  # in addition, if a tripod or a selected subject needs the pixels of all those frames
USABLE_SHARE = 0.8  # of the machine's or the container's memory


def _frame_format(job: Job) -> tuple[int, float]:
    """Return the number of pixels in a frame of a clip, and the time between frames. Raises InputError."""
    if (files := job.files) != job.videos:
        return math.prod(image_size(files)), 1 / (job.config.decode.fps or DEFAULT_FPS)
    video = probe(job.source).video
    return video.geometry.width * video.geometry.height, float(1 / video.average_rate)


def memory_bytes(job: Job) -> int:
    """About as much as a clip takes at its peak; the least where it cannot be read, since it ends at once then."""
    try:
        pixels, interval_s = _frame_format(job)
    except StabilizeError:
        return BASE_BYTES
    per_px_cropped = BYTES_PER_PX_BORROWING if job.config.path.borrow_limit else BYTES_PER_PX
    per_px = per_px_cropped if job.config.path.output_border == "crop" else BYTES_PER_PX_FILLED
    network = 0 if job.config.motion.flow in (*CLASSICAL_SOURCES, "none") else NETWORK_BYTES
    refinement = REFINEMENT_BYTES if job.config.fuse.quality == "high" else 0
    keeps_images = job.config.path.tripod or job.config.motion.subject is not None
    per_30_fps = LOOK_AHEAD_BYTES + WAITING_IMAGE_BYTES * keeps_images
    look_ahead = round(per_30_fps * (rate_factor(interval_s) - 1))
    frames = pixels * per_px
    return BASE_BYTES + frames + network + refinement + look_ahead + DEBLUR_BYTES * job.config.render.deblur


def usable_memory_bytes() -> int:
    """Return the memory that a batch may use."""
    return int(USABLE_SHARE * total_memory_bytes())
