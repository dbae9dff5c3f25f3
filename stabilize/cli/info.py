"""The output of `info`: the content of a file, and what a run would write."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

from stabilize.cli.capabilities import capabilities, capability_rows
from stabilize.core.geometry import turned_sides
from stabilize.fusion.sync.camera_info import CameraFacts, camera_facts
from stabilize.notes import output as output_notes
from stabilize.notes.note import Note, as_notes, notes_json
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.preview import detected_overlays, proposed_preset
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.source import Source
from stabilize.settings.config import Config
from stabilize.video.decode.active_area import area_text
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.track_plan import TrackPlan, is_regenerated
from stabilize.video.encode.track_trial import with_tried_tracks
from stabilize.video.probe import MediaInfo, Track, VideoInfo


@dataclass(frozen=True, slots=True)
class Plan:
    """A file, and the output that a run would write with the given settings."""

    info: MediaInfo
    """Content of the file."""
    output: OutputPlan
    """The output."""
    tracks: tuple[TrackPlan, ...]
    """What becomes of all tracks but the video."""
    preset: tuple[str, str] | None = None
    """The preset that suits the video, and why."""
    camera: CameraFacts = field(default_factory=CameraFacts)
    """The camera, its lens, and the gyroscope log that lies beside the video or inside it."""
    overlays: tuple[tuple[int, int, int, int], ...] = ()
    """Left, top, width and height of each detected overlay, in pixels of the displayed frame."""


def plan(
    source: Source, target: Path, config: Config, frame_numbers: Sequence[int] = (), input_notes: Sequence[str] = ()
) -> Plan:
    """Inspect a video and plan its run. Raises UsageError or InputError for what `run` would refuse."""
    run = plan_run(source, config, RunRequest(target, frame_numbers=tuple(frame_numbers)))
    info, config = run.source, run.config
    output = with_tried_tracks(plan_output(run.output, target, config.encode, run.size))
    output = replace(output, warnings=(*as_notes(input_notes), *output.warnings))
    if config.path.frame == "expand":
        output = replace(output, warnings=(*output.warnings, output_notes.larger_than_shown()))
    elif config.render.no_enlarge and run.border == "crop":
        output = replace(output, warnings=(*output.warnings, output_notes.smaller_than_shown()))
    is_flat = info.video.projection is None  # presets and overlays concern the crop of flat video
    overlays = tuple(detected_overlays(info)) if is_flat else ()
    preset = proposed_preset(info, overlays) if is_flat else None
    return Plan(info, output, output.tracks, preset, camera_facts(info, config.gyro), overlays)


def as_dict(plan: Plan) -> dict[str, Any]:
    """The plan as plain values for JSON; fractions become text."""
    info, output, encoding = plan.info, plan.output, plan.output.encoding
    messages = notes_json(output.warnings)
    return {
        "path": str(info.path),
        "container": info.container,
        "size_bytes": info.size_bytes,
        "duration_s": info.duration_s,
        "video": _plain(asdict(info.video) | {"layout": info.video.layout.name}),
        "active_area": _active_area(info.video),
        "tracks": [
            _plain(asdict(of.track)) | {"kept": not of.is_lost, "reason": of.reason or "", "converted_to": of.codec}
            for of in plan.tracks
        ],
        "chapters": [asdict(chapter) for chapter in info.chapters],
        "metadata": info.metadata,
        "output": {
            "path": str(output.target),
            "exists": output.target.exists(),
            "container": output.container.muxer,
            "codec": encoding.encoder.codec,
            "encoder": encoding.encoder.library,
            "pix_fmt": encoding.pix_fmt,
            "width": encoding.size[0],
            "height": encoding.size[1],
            "options": encoding.options,
        },
        **capabilities(),
        "camera": plan.camera.name,
        "gyro": plan.camera.log,
        "motion_data": plan.camera.motion_data,
        "lens": plan.camera.lens,
        "overlays": [dict(zip(("x", "y", "width", "height"), box, strict=True)) for box in plan.overlays],
        "preset": None if plan.preset is None else dict(zip(("name", "reason"), plan.preset, strict=True)),
        "warnings": messages["warnings"],
        "notes": [note.message for note in output.details],
        "typed_notes": messages["notes"],
    }


def _plain(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _plain(item) for key, item in value.items()}
    return str(value) if isinstance(value, Fraction) else value


def rows(plan: Plan) -> list[tuple[str, str]]:
    """Rows (label, text) of a table. Strings from the file are not escaped."""
    info, output = plan.info, plan.output
    return [
        ("container", f"{info.container}, {_size(info.size_bytes)}, {info.duration_s:.2f} s"),
        ("video", _video(info)),
        ("colour", _colour(info)),
        *([("black bars", _bars(info.video))] if info.video.bars else []),
        *(("chapter", f"{c.start_s:.2f} to {c.end_s:.2f} s {c.title}".rstrip()) for c in info.chapters),
        *((f"track {of.track.index}", f"{_track(of.track)}: {_track_handling(of, plan)}") for of in plan.tracks),
        ("output", f"{output.target}{' (already exists)' if output.target.exists() else ''}"),
        ("encoding", _encoding(output.encoding)),
        *((label, text) for label, text in _camera_rows(plan.camera) if text),
        *([("overlays", _overlays(plan))] if plan.overlays else []),
        *([] if plan.preset is None else [("preset", "{} is suggested, because {}".format(*plan.preset))]),
        *capability_rows(),
        *(("warning", note.message) for note in output.warnings if note.severity == "warning"),
        *(("note", _detail(note)) for note in output.details),
    ]


def _camera_rows(camera: CameraFacts) -> list[tuple[str, str | None]]:
    return [
        ("camera", camera.name),
        ("gyroscope", camera.log),
        ("motion data", camera.motion_data),
        ("lens", camera.lens),
    ]


def _detail(note: Note) -> str:
    """Return a note's message, without a remedy that recommends this very command."""
    return note.text if note.kind == "software_encoder" else note.message


def _overlays(plan: Plan) -> str:
    boxes = "; ".join(",".join(map(str, box)) for box in plan.overlays)
    return f"{boxes} (x,y,width,height): fixed to the frame, so not tracked"


def _track_handling(of: TrackPlan, plan: Plan) -> str:
    if of.reason is not None:
        return f"converted to {of.codec}: {of.reason}" if of.codec else f"LEFT OUT: {of.reason}"
    return "regenerated" if is_regenerated(of.track, plan.output.container) else "kept"


def _video(info: MediaInfo) -> str:
    video = info.video
    variable = " (variable)" if video.variable_rate else ""
    facts = [
        " ".join(filter(None, (video.codec, video.profile))),
        f"{video.width}x{video.height}",
        video.pix_fmt,
        f"{float(video.average_rate):.6g} fps{variable}",
        f"about {video.frames} frames" if video.frames else "",
        f"pixel aspect ratio {video.sample_aspect_ratio}" if video.sample_aspect_ratio != 1 else "",
        f"rotated by {video.rotation} degrees{_shown(video)}" if video.rotation else "",
        "interlaced" if video.interlaced else "",
        f"3-D ({video.stereo.name}{', half resolution' * video.stereo.squeezed})" if video.stereo else "",
        "360 degrees (equirectangular)" if video.projection else "",
    ]
    return ", ".join(filter(None, facts))


def _active_area(video: VideoInfo) -> dict[str, int] | None:
    return dict(zip(("x", "y", "width", "height"), video.geometry.active_area, strict=True)) if video.bars else None


def _bars(video: VideoInfo) -> str:
    widths_px = turned_sides(video.geometry.bars.sides, video.rotation)
    sides = zip(("left", "top", "right", "bottom"), widths_px, strict=True)
    return f"{', '.join(f'{name} {px} px' for name, px in sides if px)}; active area {area_text(video.geometry)}"


def _shown(video: VideoInfo) -> str:
    return f" and displayed as {video.height}x{video.width}" if video.geometry.lies_on_its_side else ""


def _colour(info: MediaInfo) -> str:
    colour = info.video.colour
    range_name = {1: "limited", 2: "full"}.get(colour.range, "unspecified")
    hdr = ", HDR10 mastering data" if info.video.hdr else ""
    return (
        f"primaries {colour.primaries_name}, transfer {colour.transfer_name}, matrix {colour.matrix_name}, "
        f"{range_name} range, chroma {colour.chroma_location}{hdr}"
    )


def _track(track: Track) -> str:
    title = f'"{track.title}"' if track.title else ""
    return " ".join(filter(None, (track.kind, track.codec, track.tag, track.language, title)))


def _encoding(encoding: Encoding) -> str:
    options = " ".join(f"{key}={value}" for key, value in encoding.options.items() if value)
    width, height = encoding.size
    return f"{encoding.encoder.codec} ({encoding.encoder.library}), {width}x{height} {encoding.pix_fmt}, {options}"


def _size(size_bytes: int) -> str:
    return f"{size_bytes / 1e6:.1f} MB" if size_bytes >= 1e5 else f"{size_bytes / 1e3:.1f} kB"
