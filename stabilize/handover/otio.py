"""An OpenTimelineIO timeline: one clip per shot, with a keyframed transform.

The format defines no transform, so it is stored twice as metadata: in DaVinci Resolve's form and in ours.
"""

from importlib.util import find_spec
from pathlib import Path
from typing import Any

from stabilize.errors import UsageError
from stabilize.handover.footage import Footage
from stabilize.handover.placement import Placement
from stabilize.handover.tables import rounded_list
from stabilize.notes.escaping import clean
from stabilize.terminal.installing import install_command
from stabilize.video.metadata.recording_time import timecode_frames
from stabilize.video.probe import MediaInfo

RATE_TOLERANCE = 0.05  # largest relative difference between an average frame rate and its nominal rate


def check_library() -> None:
    """Raise UsageError, with the command that installs it, if OpenTimelineIO is missing."""
    if find_spec("opentimelineio") is None:
        raise UsageError(
            f"writing .otio needs OpenTimelineIO: {install_command('opentimelineio')} (this may need a C++ compiler)"
        )


def check_video_name(video: Path) -> None:
    """Raise UsageError if a timeline cannot store the video's path."""
    try:
        str(video).encode()
    except UnicodeEncodeError:
        raise UsageError(f"{video}: an .otio file cannot store a path that is not valid UTF-8; rename it") from None


def otio_timeline(footage: Footage) -> str:
    """Return the text of an .otio file, with a video track and, if the input has audio, an audio track."""
    from opentimelineio import core, opentime, schema

    info, path, rate = footage.info, footage.solve("transform"), float(footage.rate)
    name, start, skipped = clean(info.path.name), _first_timecode(info), footage.skipped_frames(path.timeline)

    def time_range(first: int, count: int) -> Any:
        return opentime.TimeRange(opentime.RationalTime(start + first, rate), opentime.RationalTime(count, rate))

    timeline = schema.Timeline(f"{name} (stabilised)")
    for kind in ("Video", "Audio") if any(track.kind == "audio" for track in info.tracks) else ("Video",):
        track = schema.Track(kind=kind)
        for shot in path.shots:
            # DaVinci Resolve writes plain absolute paths, and is reported not to find media by a file:// URL.
            media = schema.ExternalReference(str(info.path), time_range(0, skipped + len(path.timeline)))
            clip = schema.Clip(name, media, time_range(skipped + shot.start, shot.stop - shot.start))
            if kind == "Video":
                metadata = _effect_metadata(footage.fit_placement("transform"), shot)
                clip.effects.append(schema.Effect("stabilize", "Resolve Effect", metadata))
            track.append(clip)
        timeline.tracks.append(track)
    return str(core.serialize_json_to_string(timeline, indent=1))


def _first_timecode(info: MediaInfo) -> int:
    """Return the start timecode in frames, by which editors locate the frames of a file; 0 if it has none."""
    from opentimelineio import opentime

    rate = float(info.video.average_rate)
    smpte = opentime.RationalTime.nearest_smpte_timecode_rate(rate)
    # OpenTimelineIO's own conversion knows no rate above 60 fps.
    return timecode_frames(info.timecode, round(smpte if abs(smpte / rate - 1) < RATE_TOLERANCE else rate))


def _effect_metadata(placement: Placement, shot: slice) -> dict[str, Any]:
    """Return a shot's transform keyframes. In Resolve's form, y points up and angles are anticlockwise."""
    (x, y), rotation_deg, scale = placement.shift_px[shot].T, placement.rotation_deg[shot], placement.scale[shot]
    width, height = placement.input_size
    columns = {"shift_x_px": x, "shift_y_px": y, "rotation_deg": rotation_deg, "scale": scale}
    resolve = {"ZoomX": scale, "ZoomY": scale, "Pan": x / width, "Tilt": -y / height, "RotationAngle": -rotation_deg}
    effect = {"Effect Name": "Transform", "Name": "Transform", "Enabled": True, "Type": 2}
    parameters = [_resolve_parameter(name, rounded_list(values)) for name, values in resolve.items()]
    return {
        "Resolve_OTIO": effect | {"Parameters": parameters},
        "stabilize": {name: rounded_list(values) for name, values in columns.items()},
    }


def _resolve_parameter(name: str, values: list[float]) -> dict[str, Any]:
    """Return a parameter of Resolve's Transform effect, with one keyframe per frame."""
    return {
        "Parameter ID": f"transformation{name}",
        "Variant Type": "Double",
        "Default Parameter Value": float(name.startswith("Zoom")),
        "Parameter Value": values[0],
        "Key Frames": {str(frame): {"Value": value, "Variant Type": "Double"} for frame, value in enumerate(values)},
    }
