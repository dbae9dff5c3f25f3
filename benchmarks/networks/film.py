"""Measure the bundled `film` on the held-out frames of real clips, beside blending and the default interpolation."""

from pathlib import Path
from statistics import fmean

from ..features.interpolation import blend, excerpt, interpolate, score
from ..scenes import clip_file
from ..study import TEXT, Results, Study, table

CLIPS = ("corridor", "dog", "hippo", "plaza", "selfie")  # the network was designed on others
FRAMES = 11


def measure(clip: str, _: Path) -> dict[str, float]:
    """Return the PSNR of each method, in dB."""
    frames = excerpt(clip_file(clip))[-FRAMES:]
    made = {
        "frame blending (untrained network)": blend(frames[::2]),
        "`flow` (default)": interpolate("flow", frames[::2]),
        "`film`": interpolate("film", frames[::2]),
    }
    return {method: score(one, frames[1::2]).psnr_db for method, one in made.items()}


def means(results: Results) -> str:
    """Write the mean of each method over the clips."""
    psnr_db = {method: [one[method] for one in results.values()] for method in next(iter(results.values()))}
    rows = ([method, fmean(values)] for method, values in psnr_db.items())
    return table({f"method, on {len(results)} clips": TEXT, "PSNR (dB)": 2}, rows)


STUDY = Study(CLIPS, measure, {"film": means})
