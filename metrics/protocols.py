"""The caveats of each published script: its quirks, and which kind of output it expects.

The scripts of DVS and NNDVS measure the empty borders of uncropped video, and cannot see a zoom. Those of DIFRINT
measure the zoom, and cannot see empty borders. The wrong kind of output gets a perfect score from either.
"""

from collections.abc import Iterable

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import kind_of, remark

UNCROPPED_MODES = frozenset({"dvs", "nndvs"})
ZOOMED_NOTE = remark(
    "zoomed", "zoomed in, but the script expects uncropped video and does not count the area lost to a zoom"
)
BORDERS_NOTE = remark(
    "black_borders", "bordered with black, but the script expects cropped or filled video and does not count borders"
)
REMEDIES: dict[str, Message] = {
    "zoomed": Message("Stabilise with ", Option("--uncropped", True), ", or use ", Option("--mode", "robust")),
    "black_borders": Message("Measure the cropped video, or use ", Option("--mode", "robust")),
}
# What each mode reproduces, and its quirks. They hold for every video, so a table shows them only on request.
_CAVEATS: dict[str, tuple[str, ...]] = {
    "difrint-v0": (
        "difrint-v0 reproduces DIFRINT's first metrics.py, with SIFT instead of SURF (not in free OpenCV builds)",
        "as in that script, every second cropping value is inverted, distortion is computed from eigenvalues, the"
        " rotation angle is atan2(m00, m11), and a failed match reuses the last homography",
    ),
    "difrint": (
        "difrint reproduces DIFRINT's current metrics.py, of which FuSta uses a modified version",
        "as in that script, the cropping ratio ignores shifts and black borders, distortion ignores shear,"
        " stability depends on the clip's length, and a failed match reuses the last homography",
    ),
    "dvs": (
        "dvs reproduces the current metrics.py of Deep Online Fused Video Stabilization, on frames of 640x480",
        "as in that script, the FOV ratio ignores zoom and discards the five worst frames, the rotation angle is"
        " atan2(m00, m11), correlation averages whole 2x2 matrices, and a failed match reuses the last homography",
    ),
    "nndvs": (
        "nndvs reproduces the metrics of NNDVS, but takes the input-to-output homography from SIFT matches instead of"
        " the network's flow, so cropping ratio and distortion are close to the original's, not equal",
        "as in that script, the path comes from FAST corners and one-way KLT tracking, the first 31 frames are skipped,"
        " the cropping ratio ignores zoom, and a frame with fewer than 4 tracked points is left out",
    ),
    "flow": (
        "flow is computed by OpenCV's DIS (medium preset) at a long side of 640 px; pans, moving objects and the"
        " magnification of a crop raise it, and a higher frame rate of the input lowers it",
    ),
}
SCRIPT_NOTES = {mode: tuple(remark("script_caveat", text) for text in texts) for mode, texts in _CAVEATS.items()}


def violation(notes: Iterable[str]) -> str:
    """Return the note that says how an output violates the protocol of its mode; empty if there is none."""
    return next((note for note in notes if kind_of(note) in REMEDIES), "")


def violation_warning(output: str, mode: str, note: str) -> str:
    """Return the warning for an output with this `violation`."""
    return Message(f"mode {mode}: {output} is {note}. ", REMEDIES[kind_of(note)])
