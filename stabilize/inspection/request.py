"""What to show of a run and where to write it, with the checks that come before any work."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from stabilize.core import Timeline
from stabilize.errors import UsageError, file_errors
from stabilize.files import check_files
from stabilize.files.collisions import File
from stabilize.files.images import is_pattern
from stabilize.inspection.sheets import PANELS, SPHERE_PANELS
from stabilize.notes.messages import Message, Option
from stabilize.pipeline.plan import RunPlan
from stabilize.settings.schema import brief
from stabilize.video.encode.containers import CONTAINERS

PANEL_PX_MIN, PANEL_PX_MAX = 160, 1920
LARGE_PANEL_PX, SMALL_PANEL_PX = 640, 480
LARGE_VIDEO_PX = 1280  # long side from which a run takes so long that large panels add little to it


@dataclass(frozen=True, slots=True)
class InspectionRequest:
    """The arguments of `inspect_run` that are not those of a run. Raises UsageError for invalid ones."""

    target: Path
    show: str | Sequence[str] | None = None
    at_s: float | None = None
    panel_size: int | None = None
    save_flow: Path | None = None

    def __post_init__(self) -> None:
        if self.suffix not in (".png", ".html", *CONTAINERS) or is_pattern(self.target):
            raise UsageError(
                f"{self.target}: the output must be a video (such as .mp4), one .png image or an .html page"
            )
        if self.at_s is not None and self.suffix != ".png":
            raise UsageError(
                Message(
                    Option("--at"),
                    " selects the frame of a .png output: remove it, or trim with ",
                    Option("--start"),
                    " and ",
                    Option("--end"),
                )
            )
        if self.at_s is not None and not 0 <= self.at_s < math.inf:
            raise UsageError(Message(Option("--at", f"{self.at_s:g}"), " is not a time; give seconds from 0"))
        size = self.panel_size
        if size is not None and not (isinstance(size, int) and PANEL_PX_MIN <= size <= PANEL_PX_MAX):
            raise UsageError(
                Message(Option("--panel-size"), f" must be a whole number of pixels, {PANEL_PX_MIN} to {PANEL_PX_MAX}")
            )
        for name in self.panels(has_fill=True) or [""]:
            if name not in PANELS:
                raise UsageError(
                    Message(Option("--show"), f": there is no panel {brief(name)}; choose from {', '.join(PANELS)}")
                )

    @property
    def suffix(self) -> str:
        """The extension of the target, in lower case."""
        return self.target.suffix.lower()

    def panels(self, has_fill: bool, is_sphere: bool = False) -> list[str]:
        """Return the names of the panels in order. By default, `fill` is among them only with `has_fill`."""
        if self.show is None:
            return [name for name in (SPHERE_PANELS if is_sphere else PANELS) if name != "fill" or has_fill]
        lists = [self.show] if isinstance(self.show, str) else self.show
        return list(dict.fromkeys(name.strip().lower() for names in lists for name in names.split(",")))

    def long_side(self, plan: RunPlan) -> int:
        """Return the even long side of a panel in px."""
        if self.panel_size is not None:
            return self.panel_size // 2 * 2
        is_large = self.suffix == ".png" or max(plan.info.video.geometry.displayed_size) >= LARGE_VIDEO_PX
        return LARGE_PANEL_PX if is_large and self.suffix != ".html" else SMALL_PANEL_PX

    def flow_files(self) -> list[Path]:
        """Return the numbered .flo files that the folder of `save_flow` holds now."""
        return [] if self.save_flow is None else sorted(self.save_flow.glob("[0-9]" * 6 + "*.flo"))

    def check_files(self, inputs: Iterable[File], overwrite: bool) -> None:
        """Refuse outputs that are inputs, that exist or that cannot be written. Raises UsageError, OutputError."""
        with file_errors():
            check_files(inputs, [self.target, *self.flow_files()], overwrite)

    def check_run(self, plan: RunPlan, saved: Timeline | None) -> None:
        """Raise UsageError for a run that cannot be shown. `saved` is the timeline of a saved motion or path."""
        if plan.info.video.stereo is not None:
            raise UsageError(
                Message("3-D video cannot be inspected: extract one view, or add ", Option("--stereo", "off"))
            )
        for name in self.panels(has_fill=False, is_sphere=True) if plan.info.video.geometry.is_sphere else ():
            if name not in SPHERE_PANELS:
                problem = f": 360-degree video is only rotated, so it has no panel {brief(name)}"
                raise UsageError(Message(Option("--show"), f"{problem}; choose from {', '.join(SPHERE_PANELS)}"))
        if plan.config.render.has_own_times:
            raise UsageError(
                Message(
                    "the panels need the input's timing: remove ",
                    Option("--slow"),
                    ", ",
                    Option("--speed"),
                    ", ",
                    Option("--output-fps"),
                    " and ",
                    Option("--hyperlapse"),
                )
            )
        if saved is not None and self.save_flow is not None:
            raise UsageError(
                Message(
                    Option("--save-flow"),
                    " writes the flow of a new analysis: remove ",
                    Option("--motion"),
                    " and ",
                    Option("--path"),
                )
            )
        if saved is not None and not plan.info.span.contains_each(saved.pts).any():
            raise UsageError(
                Message(
                    "no saved frame lies between ", Option("--start"), " and ", Option("--end"), ": widen the range"
                )
            )
        if saved is not None and self.suffix == ".html" and not plan.info.span.contains_each(saved.pts).all():
            raise UsageError(
                Message(
                    "a page shows all frames of a saved file: remove ",
                    Option("--start"),
                    " and ",
                    Option("--end"),
                    ", or write a video",
                )
            )
        start_s = plan.config.part.start_s
        end_s = start_s + (plan.info.duration_s or math.inf)
        if self.at_s is not None and not start_s <= self.at_s <= end_s:
            raise UsageError(
                Message(
                    Option("--at", f"{self.at_s:g}"),
                    f" is outside the inspected part: choose {start_s:.2f} to {end_s:.2f} s",
                )
            )
