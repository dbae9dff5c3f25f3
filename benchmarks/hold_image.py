"""Draw the README's mean images of a hold with a wide lens. Whatever moves in a video is blurred in its mean."""

from pathlib import Path

import av
import cv2
import numpy as np

from samples import CameraMotion, ClipSpec, Lens

from . import peers
from .footage import film_photograph
from .labels import draw_label
from .peers import FFMPEG, Encoder

WIDE_CAMERA = ClipSpec(
    "wide",
    duration_s=8,
    motion=CameraMotion(tremor_deg=0.2, tremor_hz=(2, 8), drift_deg=1.2, drift_hz=(0.2, 1)),
    lens=Lens(270),  # 100 degrees across
    seed=1,
)
PHOTOGRAPH_WIDTH_PX = 900  # leaves room for the sway
PANEL_PX, GAP_PX, QUALITY = (400, 225), 8, 85
CORNER_FRACTION = 0.3  # of the width and the height


def mean_image(video: Path) -> np.ndarray:
    """Return the mean of a video's frames, as BGR."""
    with av.open(str(video)) as container:
        frames = [frame.to_ndarray(format="bgr24") for frame in container.decode(video=0)]
    return np.asarray(np.mean(frames, axis=0, dtype=np.float32).round(), np.uint8)


def column(video: Path, label: str) -> np.ndarray:
    """Return the labelled mean image above its enlarged lower left corner."""
    mean = mean_image(video)
    corner_height, corner_width = (round(CORNER_FRACTION * side) for side in mean.shape[:2])
    whole = cv2.resize(mean, PANEL_PX, interpolation=cv2.INTER_AREA)
    corner = cv2.resize(mean[-corner_height:, :corner_width], PANEL_PX, interpolation=cv2.INTER_CUBIC)
    draw_label(whole, label)
    return np.vstack([whole, np.full_like(whole[:GAP_PX], 255), corner])


def hold_image(folder: Path) -> bytes:
    """Return a WebP image of the input, of vid.stab in its best mode for a hold, and of our defaults."""
    source, encoder = film_photograph(folder, WIDE_CAMERA, PHOTOGRAPH_WIDTH_PX), Encoder()
    theirs, ours, motions = folder / "vidstab.mp4", folder / "ours.mp4", folder / "motions.trf"
    peers.call([*FFMPEG, "-i", str(source), "-vf", f"vidstabdetect=tripod=1:result={motions}", "-f", "null", "-"])
    transform = f"vidstabtransform=tripod=1:input={motions}:interpol=bicubic"
    peers.call([*FFMPEG, "-i", str(source), "-vf", transform, *encoder.ffmpeg, str(theirs)])
    peers.ours(source, ours, encoder)
    columns = [column(*one) for one in ((source, "Input"), (theirs, "vid.stab, tripod mode"), (ours, "stabilize"))]
    gap = np.full_like(columns[0][:, :GAP_PX], 255)
    image = np.hstack([part for one in columns for part in (gap, one)][1:])
    return cv2.imencode(".webp", image, [cv2.IMWRITE_WEBP_QUALITY, QUALITY])[1].tobytes()
