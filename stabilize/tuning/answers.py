"""What the page asks for, as JSON: each answer is a call of the library."""

import threading
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from stabilize.errors import OutputError, UsageError, file_errors
from stabilize.files import check_target, write_text
from stabilize.files.reading import PathLike
from stabilize.pipeline.plan import check_outputs
from stabilize.pipeline.request import RunRequest
from stabilize.settings.config import Config
from stabilize.settings.config_file import to_toml
from stabilize.settings.overrides import with_overwrite
from stabilize.settings.schema import brief
from stabilize.storage.input_files import run_inputs, with_absolute_files
from stabilize.tuning import form, shown
from stabilize.tuning.advice import advice_text
from stabilize.tuning.analysis import Analysis, Stage
from stabilize.tuning.clip import Clip
from stabilize.tuning.excerpt import SHOWN_S
from stabilize.tuning.inactive import inactive_controls
from stabilize.tuning.labels import FULL_FRAME, OPEN_SECTION
from stabilize.tuning.pictures import Pictures
from stabilize.tuning.rendering import Rendering
from stabilize.tuning.text import page_text, shell_command
from stabilize.tuning.tracks import TrackOverlay, layer_legend
from stabilize.tuning.trim import parse_trim
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.span import WHOLE, Span

type PutBack = Callable[[Config, Mapping[str, Any]], None]
"""Gives a clip's settings to its batch, with the changed ones by their full names. Raises if the clip would fail."""


class Session:
    """What the page works on: one clip, and the files that may be written, all in one folder.

    `other_inputs` are files that the command has read besides those of the clip, such as that of `--config`.
    """

    def __init__(
        self,
        clip: Clip,
        config: Config,
        target: Path,
        put_back: PutBack | None = None,
        other_inputs: Sequence[PathLike | None] = (),
    ) -> None:
        self.clip, self.config, self.target, self.put_back = clip, config, target, put_back
        self.other_inputs = [file for file in other_inputs if file is not None]
        self.pictures = Pictures(clip.info, config.render)
        self.tracks = TrackOverlay()
        self.rendering: Rendering | None = None
        self.render_lock = threading.Lock()

    @property
    def inputs(self) -> list[PathLike]:
        """The files that a name typed on the page must not replace."""
        return [*run_inputs(self.clip.info.path, self.config, self.clip.gyro), *self.other_inputs]

    @property
    def is_writing(self) -> bool:
        """Whether a video is being written."""
        return self.rendering is not None and self.rendering.status == "running"

    def close(self) -> None:
        """End all that runs in the background."""
        if self.rendering is not None:
            self.rendering.stop()
        self.clip.schedule.close()
        self.pictures.close()
        self.tracks.close()

    def config_of(self, asked: Mapping[str, Any]) -> Config:
        """The settings of a request."""
        values = asked.get("settings", {})
        if not isinstance(values, Mapping):
            raise UsageError("settings must be a JSON object of names and values")
        return form.changed(self.config, values)

    def trim_of(self, asked: Mapping[str, Any]) -> Span:
        """The in and out points of a request."""
        return parse_trim(asked.get("trim"), self.clip.info)

    def analysis_of(self, asked: Mapping[str, Any]) -> Analysis:
        """The analysis of the whole clip by the settings of the tab that asks."""
        return self.clip.schedule.of_tab(_tab_of(asked))

    def file_of(self, asked: Mapping[str, Any], usual: Path) -> Path:
        """The file that a request names, in the folder of the output. Raises UsageError for any other place."""
        name = asked.get("name") or page_text(usual.name)
        if name == page_text(usual.name):  # the page returns the name as it was shown, which may contain escapes
            return self.target.with_name(usual.name)
        if not isinstance(name, str) or name != page_text(Path(name).name) or name.startswith("."):
            raise UsageError(f"{brief(name)}: enter a file name without a folder; files go to {self.target.parent}")
        return self.target.with_name(name)

    def output_of(self, asked: Mapping[str, Any], *, overwrite: bool) -> Path:
        """The video that a request names. Raises UsageError or OutputError for a name that `run` would refuse."""
        target = self.file_of(asked, self.target)
        with file_errors():
            check_target(target, self.inputs, overwrite=True)  # An input is refused as such, whatever its format.
        check_outputs(self.inputs, RunRequest(target), overwrite)
        return target


def clip_facts(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """What stays as it is."""
    info, video = session.clip.info, one_eye(session.clip.info.video)
    return {
        "name": page_text(info.path.name),
        "width": video.width,
        "height": video.height,
        "pixelAspect": video.geometry.pixel_aspect,
        "rotation": video.rotation,
        "frames": video.frames,
        "rate": float(video.average_rate),
        "timeBase": float(video.time_base),
        "origin": info.origin,
        "controls": form.controls(session.config),
        "switches": [FULL_FRAME],
        "openSection": OPEN_SECTION,
        "masks": form.mask_names(session.config),
        "layers": layer_legend(),
        "presets": form.presets(),
        "target": page_text(session.target.name),
        "settingsFile": page_text(_settings_file(session).name),
        "previewS": SHOWN_S,
        "inBatch": session.put_back is not None,
    }


def state(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """What goes on in the background."""
    status, rendering = session.clip.schedule.poll(_tab_of(asked)), session.rendering
    analysis, known = status.current, status.whole.known if status.whole else None
    found: dict[str, Any] = {
        "stage": Stage("wait") if status.is_waiting or analysis is None else analysis.stage,
        "known": 0 if known is None else len(known.motion.timeline),
        "whole": known is not None and known.is_whole,
        "version": status.version,
        "final": status.is_final,
        "error": advice_text(analysis.error if analysis else ""),
    }
    if rendering is not None:
        found["rendering"] = {
            "stage": rendering.stage,
            "status": rendering.status,
            "said": advice_text(rendering.said),
            "target": page_text(rendering.target.name),
            "folder": page_text(rendering.target.absolute().parent),
            "number": rendering.number,
            "isVideo": rendering.is_video_file,
        }
    return found


def solve(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """The path by some settings; only what says the same elsewhere while no motion is known."""
    clip, config, trim = session.clip, session.config_of(asked), session.trim_of(asked)
    status = clip.request(_tab_of(asked), config, trim)
    analysis = status.whole
    said: dict[str, Any] = {"version": status.version, "final": status.is_final}  # before the analyses go further
    target, said["nameError"] = _output_of(session, asked)
    said["command"] = _command_line(clip, clip.run_config(config, trim), target)
    said["inactive"] = {} if analysis is None else inactive_controls(analysis, config)
    if analysis is None or (solved := clip.solve(config, analysis, trim, status.part)) is None:
        return said
    identity = {"number": solved.number, "whole": solved.known.is_whole, "analysis": analysis.number}
    return said | shown.facts(solved, config.render) | identity


def command(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """The command for some settings, without waiting for their path."""
    planned = session.clip.plan(session.config_of(asked), session.trim_of(asked))
    return {"command": _command_line(session.clip, planned.config, session.output_of(asked, overwrite=True))}


def draft(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """The path of some seconds around a frame, which is quick; nothing while their motion is not known."""
    config, analysis = session.config_of(asked), session.analysis_of(asked)
    found = session.clip.draft(config, analysis, _parse_frame(asked), session.trim_of(asked))
    return {} if found is None else shown.outline(found.path, found.first) | {"number": found.number}


def tracks(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """The tracks of a few frames from one on, or the progress towards them."""
    return session.tracks.facts(session.analysis_of(asked), _parse_frame(asked))


def log(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """How the gyroscope log fits the picture; nothing where there is none, or not yet."""
    known = session.analysis_of(asked).known
    return {} if known is None or known.log is None else known.log.facts(session.config_of(asked).gyro.nudge_ms)


def render(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """Begin to write the steady video."""
    config, trim, overwrite = session.config_of(asked), session.trim_of(asked), asked.get("replace") is True
    config = with_overwrite(config) if overwrite else config
    with session.render_lock:
        target = session.output_of(asked, overwrite=overwrite)
        if session.rendering is not None and session.is_writing:
            raise UsageError(f"{session.rendering.target.name} is still being rendered: wait, or cancel it")
        session.rendering = Rendering(session.clip, config, target, trim)
    return state(session, asked)


def stop(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """End the writing of the video."""
    if session.rendering is not None:
        session.rendering.stop()
    return state(session, asked)


def save(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """Write the settings for `--config`, and return the command that uses them: they name neither video nor log."""
    file = session.file_of(asked, _settings_file(session))
    if file.suffix != ".toml":
        raise UsageError(f"{file.name}: the name of a settings file must end in .toml")
    config = session.clip.run_config(session.config_of(asked), session.trim_of(asked))
    text, replace = to_toml(with_absolute_files(config)), asked.get("replace") is True
    with file_errors():
        write_text(file, text, session.inputs, overwrite=replace)
    clip, target = session.clip, _output_of(session, {"name": asked.get("output")})[0]
    gyro = [] if clip.gyro is None else ["--gyro", clip.gyro.absolute()]
    words = ["stabilize", "run", clip.info.path.absolute(), *gyro, "--config", file, "-o", target]
    return {"file": page_text(file), "command": shell_command(map(str, words))}


def put_back(session: Session, asked: Mapping[str, Any]) -> dict[str, Any]:
    """Give the settings to the batch; the clip opens with them from now on."""
    if session.put_back is None:
        raise UsageError("this clip is not part of a batch: save its settings instead")
    if session.trim_of(asked) != WHOLE:
        raise UsageError("a batch processes whole clips: clear the in and out points, or use Render")
    config = session.config_of(asked)
    session.put_back(config, asked.get("settings", {}))
    session.config = config
    return {}


def _tab_of(asked: Mapping[str, Any]) -> str:
    """Return the random name of the browser tab that asks."""
    return str(asked.get("tab", ""))


def _output_of(session: Session, asked: Mapping[str, Any]) -> tuple[Path, str]:
    """Return the output that a request names and no error, or else the usual output and why the name is refused."""
    try:
        return session.output_of(asked, overwrite=True), ""  # Render asks before it replaces a file.
    except (UsageError, OutputError) as error:
        return session.target, advice_text(error)


def _command_line(clip: Clip, config: Config, target: Path) -> str:
    """Return the command that renders a clip from any folder, given the settings of `Clip.run_config`."""
    return form.command(
        clip.info.path.absolute(), with_absolute_files(config), clip.gyro and clip.gyro.absolute(), target
    )


def _parse_frame(asked: Mapping[str, Any]) -> int:
    """Return the frame number of a request. Raises UsageError."""
    frame = asked.get("frame")
    if type(frame) is not int or frame < 0:
        raise UsageError(f"frame must be a non-negative integer, not {brief(frame)}")
    return frame


def _settings_file(session: Session) -> Path:
    """The suggested name of the saved settings. It avoids the file of `--config`, which cannot be replaced."""
    stem, taken = session.clip.info.path.stem, {Path(file).name for file in session.other_inputs}
    while f"{stem}.toml" in taken:
        stem += "_tuned"
    return session.target.with_name(f"{stem}.toml")


type Answer = Callable[[Session, Mapping[str, Any]], Any]
ANSWERS: dict[str, Answer] = {
    "clip": clip_facts,
    "state": state,
    "solve": solve,
    "command": command,
    "draft": draft,
    "tracks": tracks,
    "log": log,
    "render": render,
    "stop": stop,
    "save": save,
    "put-back": put_back,
}
"""By the last part of the address; all are asked by POST with a JSON object."""
