"""The names, units and one-line meanings that users see. Scores have their own keys in Python and in JSON."""

from collections.abc import Sequence, Set
from pathlib import Path

from stabilize.metrics.model import VERSION, Judgement
from stabilize.metrics.protocols import UNCROPPED_MODES
from stabilize.notes.note import Note, remark

HEADLINE = ("stability", "distortion", "visible", "shake", "swim", "worst_jerk")
"""Keys of the main results of the mode `robust`."""
FLAT_SPHERE_NOTE = remark(
    "flat_sphere",
    "360-degree video: metrics such as stability, distortion and cropping ratio treat its frames as flat, "
    "and do not describe what a viewer sees",
)
SPHERE_KEYS = ("rotational_shake", "yaw_shake", "pitch_shake", "roll_shake", "rotational_jerk", "rotational_jerk_time")
"""Keys of all results for 360-degree video."""

# Key: (name, meaning), for the mode `robust`. docs/reference/metrics.md has the full definitions.
_ROBUST = {
    "stability": ("stability", "Absence of vibration from 1 to 12 Hz; 1 is perfectly smooth."),
    "distortion": ("distortion", "How well shapes are preserved; 1 means no stretch or shear."),
    "visible": ("cropping ratio", "Fraction of the input's area that is retained; 1 means no crop."),
    "shake": ("residual shake", "RMS distance of the camera path from its smoothed version."),
    "shake_without_pans": ("shake without pans", "Residual shake apart from the start and stop of kept pans."),
    "swim": ("swim", "Slow motion other than shift, roll and zoom, such as swaying corners."),
    "worst_jerk": ("worst jerk", "Largest change in image motion from one frame to the next."),
    "worst_jerk_time": ("time of worst jerk", "Time of the worst jerk, from the output's first frame."),
    "added_jerk": ("added jerk", "Largest jerk that the input does not have; 0 if there is none."),
    "added_jerk_time": ("time of added jerk", "Time of the added jerk, from the output's first frame."),
    "roll": ("residual roll", "RMS deviation of the roll angle from its smoothed version."),
    "breathing": ("zoom variation", "RMS deviation of the image scale from its smoothed version."),
    "zoom_speed": ("peak zoom speed", "Fastest change of the image scale, including any zoom of the input."),
    "rest": ("rest", "Fraction of the tracked time in which the camera stands still."),
    "travel": ("travel", "Mean speed of the frame's centre, including intended pans."),
    "mean_zoom_speed": ("mean zoom speed", "Mean change of the image scale, including any zoom of the input."),
    "vibration": ("vibration", "RMS image displacement from 1 to 12 Hz."),
    "vibration_walk": ("vibration 1-4 Hz", "Vibration caused by footsteps and arm motion."),
    "vibration_tremor": ("vibration 4-12 Hz", "Vibration caused by hand tremor and engines."),
    "acceleration": ("acceleration", "RMS image acceleration up to 12 Hz."),
    "wobble": ("wobble", "RMS local motion that a homography does not explain, from 1 to 12 Hz."),
    "subject": ("subject area", "Fraction of the frame covered by a foreground subject."),
    "subject_shake": ("subject shake", "Residual shake of the foreground subject."),
    "subject_vibration": ("subject vibration", "Vibration of the foreground subject."),
    "subject_acceleration": ("subject acceleration", "Acceleration of the foreground subject."),
    "itf": ("ITF", "Inter-frame transformation fidelity: mean PSNR of consecutive frames."),
    "itf_aligned": ("aligned ITF", "ITF after alignment; flicker, ghosting and wobble lower it."),
    "pulse": ("sharpness pulse", "RMS change of the sharpness within half a second, as the blur of shake causes it."),
    "soft_frames": ("soft frames", "Fraction of the frames that are clearly more blurred than those around them."),
    "visible_min": ("minimum cropping ratio", "Cropping ratio of the most tightly cropped frame."),
    "empty": ("border area", "Mean fraction of the output that is black, filled or borrowed from other frames."),
    "empty_max": ("maximum border area", "Border area of the worst frame."),
    "black_max": ("maximum black area", "Fraction of the worst frame that is black although the scene is not."),
    "edge_hits": ("frames with border", "Fraction of the frames that extend beyond their input frame."),
    "distortion_min": ("worst distortion", "Distortion of the worst frame."),
    "sharpness": ("sharpness", "Image gradient relative to the input; below 1 is softer."),
    "crop_left": ("left crop", "Mean fraction of the width cropped on the left; negative is a border."),
    "crop_right": ("right crop", "Mean fraction of the width cropped on the right."),
    "crop_top": ("top crop", "Mean fraction of the height cropped at the top."),
    "crop_bottom": ("bottom crop", "Mean fraction of the height cropped at the bottom."),
    "rotational_shake": ("rotational shake", "RMS angle between the camera's orientation and its smoothed version."),
    "yaw_shake": ("yaw shake", "The part of it that turns the front view left and right."),
    "pitch_shake": ("pitch shake", "The part that tilts the front view up and down."),
    "roll_shake": ("roll shake", "The part that rolls the front view."),
    "rotational_jerk": ("worst jerk", "Largest change in rotation from one frame to the next."),
    "rotational_jerk_time": ("time of worst jerk", "Time of the worst jerk, from the output's first frame."),
}
_PUBLISHED = {
    "visible": "retained area",
    "cropping": "cropping ratio",
    "cropping_min": "minimum cropping ratio",
    "cropping_intended": "intended cropping ratio",
    "cropping_intended_min": "minimum intended cropping ratio",
    "field_of_view": "FOV ratio",
    "field_of_view_min": "minimum FOV ratio",
    "distortion_min": "worst distortion",
    "correlation_min": "minimum correlation",
    "stability_translation": "translation stability",
    "stability_rotation": "rotation stability",
    "accumulated_flow": "accumulated flow (DIS)",
    "accumulated_flow_ratio": "flow ratio (output / input)",
}
# Mode: (whose definitions it has, which published tables it compares with).
_DEFINITIONS = {
    "robust": ("the stabilize project's own", "Not comparable with published tables, which use the same names"),
    "dvs": (
        "the current script of DVS, whose FOV ratio ignores zoom",
        "The tables of Shi et al., WACV 2022, may come from an earlier version. "
        "Comparable with results of this script on the same clips",
    ),
    "difrint": (
        "the current script of DIFRINT",
        "FuSta (Liu et al., ICCV 2021) modifies it and leaves out failed clips. "
        "Comparable with results of this script on the same clips",
    ),
    "difrint-v0": (
        "the first script of DIFRINT, with SIFT in place of SURF",
        "Approximately comparable with results of that script (Choi and Kweon, TOG 2020) on the same clips",
    ),
    "nndvs": (
        "the script of NNDVS, with SIFT matches in place of its network's flow",
        "Approximately comparable with results of that script (Zhang et al., ICCV 2023) on the same clips",
    ),
    "flow": (
        "the mean length of OpenCV's DIS flow, which differs from the script of FuSta (Liu et al., ICCV 2021)",
        "Not comparable with published tables, only with results of this mode on the same clips",
    ),
}
PAPER_MODES_HINT = "For the papers' scripts, use --mode dvs (DVS), difrint (DIFRINT) or nndvs (NNDVS)."
AREA_NOTE = "The retained area is the true cropping ratio: the fraction of the input's area that the output shows."
_UNITS = {"share": "ratio", "deg": "degrees"}


def main_keys(mode: str) -> tuple[str, ...]:
    """Return the keys of the scores that are shown by default. A result need not have all of them."""
    if mode == "robust":
        return "stability", "distortion", "visible", "vibration", "shake", "swim", "worst_jerk", "worst_jerk_time"
    if mode == "flow":
        return "accumulated_flow", "accumulated_flow_ratio"
    return "stability", "distortion", "field_of_view", "cropping", "cropping_intended", "visible"


def label(key: str, mode: str = "robust") -> str:
    """Return the name under which a score is shown."""
    if mode != "robust":
        return _PUBLISHED.get(key, key)
    return _ROBUST[key][0] if key in _ROBUST else key


def meaning(key: str) -> str:
    """Return a sentence that explains a score of the mode `robust`."""
    return _ROBUST[key][1]


def unit_label(unit: str) -> str:
    """Return a `Score.unit` as it is shown."""
    return _UNITS.get(unit, unit)


def definitions(mode: str, violation: str = "", *, has_input: bool = True) -> str:
    """Return the sentences that name a mode's definitions and their version, and the tables that they compare with.

    `violation` says how an output departs from the protocol of the mode, if one does. Checking that needs the input.
    """
    source, comparable = _DEFINITIONS[mode]
    if not has_input and mode not in ("robust", "flow"):
        comparable += ", if the video is uncropped" if mode in UNCROPPED_MODES else ", if the video has no borders"
    if violation:
        comparable = f"Do not rank by these values or compare them with published ones: an output is {violation}"
    return f"Definitions: {source} (mode {mode}, stabilize metrics version {VERSION}). {comparable}."


def distinct_names(paths: Set[Path]) -> dict[Path, str]:
    """Name each file by the shortest end of its path that no other of them shares.

    That is usually the file name. The results of two batches have the same file names, and so get their folders too.
    """

    def shortest_ending(path: Path) -> str:
        for length in range(1, len(path.parts)):
            ending = path.parts[-length:]
            if all(other.parts[-length:] != ending for other in paths - {path}):
                return str(Path(*ending))
        return str(path)

    return {path: shortest_ending(path) for path in paths}


def video_names(judgements: Sequence[Judgement]) -> dict[Path, str]:
    """Return the `distinct_names` of some outputs and their input."""
    return distinct_names({video.path for one in judgements for video in (one.out, one.ref) if video})


def output_names(judgements: Sequence[Judgement]) -> list[str]:
    """Return the `video_names` of the outputs, in order."""
    names = video_names(judgements)
    return [names[one.out.path] for one in judgements]


def notes_with_names(judgements: Sequence[Judgement], by_output: Sequence[Sequence[str]]) -> list[str]:
    """Merge the notes of each output into one list without repeats, in which each says which outputs it concerns."""
    names = output_names(judgements)
    merged = []
    for note in dict.fromkeys(note for notes in by_output for note in notes):
        owners = [name for name, notes in zip(names, by_output, strict=True) if note in notes]
        own_label = note.label if isinstance(note, Note) else ""
        is_general = len(owners) == len(names) and (own_label != "output" or len(names) == 1)
        # The names replace a label that stands for the output.
        text = note.message if isinstance(note, Note) and own_label != "input" else note
        merged.append(note if is_general else f"{', '.join(dict.fromkeys(owners))}: {text}")
    return merged
