"""Compare the projection in which a video is analysed with what its first frames show."""

from collections.abc import Iterable, Iterator

from stabilize.motion.tracking.view import Shown
from stabilize.notes.input import looks_spherical
from stabilize.notes.note import Note
from stabilize.video.decode.sphere_detection import Layout, detect_layout
from stabilize.video.metadata.projection import stereo_sphere, unsupported_sphere
from stabilize.video.probe import MediaInfo

EXAMINED_FRAMES = 0, 5, 15, 30, 60  # a video may fade in
AGREEING_FRAMES = 2
ASPECT_RATIOS = 1.7, 2.1  # Spheres are stored at 2:1, and by some sites at 16:9.


class LayoutCheck:
    """Examines the images of the analysis as they pass, so that nothing is decoded for it."""

    def __init__(self, info: MediaInfo, *, flat: bool) -> None:
        self._info, video = info, info.video
        may_be_sphere = ASPECT_RATIOS[0] < video.width / video.height < ASPECT_RATIOS[1] and video.stereo is None
        self.is_decided = flat or bool(video.marks.projection) or not (video.projection or may_be_sphere)
        self.notes: tuple[Note, ...] = ()
        """The advice for an untagged sphere that is analysed as flat."""

    def watch(self, images: Iterable[Shown]) -> Iterator[Shown]:
        """Yield the images. Raises InputError if they should be equirectangular and clearly are not."""
        layouts: list[Layout] = []
        for index, shown in enumerate(images):
            if not self.is_decided and index in EXAMINED_FRAMES and (layout := detect_layout(shown[1])):
                layouts.append(layout)
                self.is_decided = layouts.count(layout) == AGREEING_FRAMES
                if self.is_decided:
                    self._conclude(layout)
            self.is_decided |= index >= EXAMINED_FRAMES[-1]
            yield shown

    def _conclude(self, layout: Layout) -> None:
        info = self._info
        if info.video.projection is None:
            self.notes = (looks_spherical(),) if layout == "equirect" else ()
        elif layout in ("top and bottom", "side by side"):
            raise stereo_sphere(info, layout == "side by side")
        elif layout == "fisheyes":
            raise unsupported_sphere(info, "shows two unstitched fisheyes", "stitch them in the camera's software")
        elif layout == "other":
            fault = "has edges that do not meet, as in a cube map, a half sphere or unstitched fisheyes"
            raise unsupported_sphere(info, fault, "convert it with FFmpeg's v360 filter or the camera's software")
