"""An OpenTimelineIO timeline: one clip per shot, with a keyframed transform.

The format defines no transform, so it is stored twice as metadata: in DaVinci Resolve's form and in ours.
"""

from __future__ import annotations

from importlib.util import find_spec
from pathlib import Path
from typing import Any

from localfiles.installing import install_command
from localfiles.text import clean
from stabilize.errors import UsageError
from stabilize.handover.footage import Footage
from stabilize.handover.placement import Placement
from stabilize.handover.tables import listed
from stabilize.video.metadata.recording_time import timecode_frames
from stabilize.video.probe import MediaInfo

RATE_TOLERANCE = 0.05  # by which the average of a variable frame rate may differ from the nominal rate


def check_library() -> None:
    """Raise UsageError, with the command that installs it, if OpenTimelineIO is missing."""
    if find_spec("opentimelineio") is None:
        raise UsageError(
            f"writing .otio needs OpenTimelineIO: {install_command('opentimelineio')} (on Windows and macOS with "
            "Python 3.14 or later, this may need a C++ compiler; Python 3.13 does not)"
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

    info, path, rate = footage.info, footage.path, float(footage.rate)
    name, start, skipped = clean(info.path.name), _first_timecode(info), footage.skipped_frames(path.timeline)

    def frames(first: int, count: int) -> Any:
        return opentime.TimeRange(opentime.RationalTime(start + first, rate), opentime.RationalTime(count, rate))

    timeline = schema.Timeline(f"{name} (stabilised)")
    for kind in ("Video", "Audio") if any(track.kind == "audio" for track in info.tracks) else ("Video",):
        track = schema.Track(kind=kind)
        for shot in path.shots:
            # DaVinci Resolve writes plain absolute paths, and is reported not to find media by a file:// URL.
            media = schema.ExternalReference(str(info.path), frames(0, skipped + len(path.timeline)))
            clip = schema.Clip(name, media, frames(skipped + shot.start, shot.stop - shot.start))
            if kind == "Video":
                clip.effects.append(schema.Effect("stabilize", "Resolve Effect", _transform(footage.placement, shot)))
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


def _transform(placement: Placement, shot: slice) -> dict[str, Any]:
    (x, y), rotation_deg, scale = placement.shift_px[shot].T, placement.rotation_deg[shot], placement.scale[shot]
    width, height = placement.filmed_size
    own = {"shift_x_px": x, "shift_y_px": y, "rotation_deg": rotation_deg, "scale": scale}
    resolve = {"ZoomX": scale, "ZoomY": scale, "Pan": x / width, "Tilt": -y / height, "RotationAngle": -rotation_deg}
    effect = {"Effect Name": "Transform", "Name": "Transform", "Enabled": True, "Type": 2}
    return {
        "Resolve_OTIO": effect | {"Parameters": [_parameter(name, listed(values)) for name, values in resolve.items()]},
        "stabilize": {name: listed(values) for name, values in own.items()},
    }


def _parameter(name: str, values: list[float]) -> dict[str, Any]:
    return {
        "Parameter ID": f"transformation{name}",
        "Variant Type": "Double",
        "Default Parameter Value": float(name.startswith("Zoom")),
        "Parameter Value": values[0],
        "Key Frames": {str(frame): {"Value": value, "Variant Type": "Double"} for frame, value in enumerate(values)},
    }
