"""Software encoders in the place of hardware encoders. They get the frames in the device's pixel format."""

from dataclasses import dataclass, field, replace

import av

from stabilize.video.encode import encoder, selection
from stabilize.video.encode.codecs import ENCODERS
from stabilize.video.encode.hardware import FAMILIES
from stabilize.video.encode.streams import add_video
from stabilize.video.pixel_formats import planar_format

OPTIONS = {
    "h264": {"preset": "ultrafast", "crf": "1"},
    "hevc": {"preset": "ultrafast", "crf": "1", "x265-params": "log-level=none:bframes=0"},
    "av1": {"preset": "12"},
    "prores": {},
}


@dataclass
class Devices:
    """The machine's hardware, which a test may change."""

    families: tuple[str, ...] = ("nvenc",)
    """Those that work."""
    faults: dict = field(default_factory=dict)
    """Fields of `Encoding` that the driver changes."""
    opened: list = field(default_factory=list)
    """The encodings that were asked of a device."""

    def install(self, monkeypatch):
        names = {f"{codec}_{name}" for name, family in FAMILIES.items() for codec in family.formats}
        monkeypatch.setattr(av, "codecs_available", av.codecs_available | names)
        monkeypatch.setattr(encoder, "add_video", self._add_video)
        monkeypatch.setattr(selection, "_TRIALS", {})
        return self

    def restart(self):
        """Forget the trials, as a new process has."""
        selection._TRIALS.clear()

    def _add_video(self, output, video, container, encoding):
        if encoding.encoder.is_hardware:
            codec, family = encoding.encoder.library.split("_")
            self.opened.append(encoding)
            software = replace(encoding.encoder, library=ENCODERS[codec].library)
            faults = self.faults if family in self.families else {"options": {"threads": "no device"}}
            changes = {"encoder": software, "pix_fmt": planar_format(encoding.pix_fmt), "options": OPTIONS[codec]}
            encoding = replace(encoding, **changes | faults)
        return add_video(output, video, container, encoding)
