"""Channel layouts for audio that states none, or one that an encoder knows under another name."""

from typing import Any

import av

_USUAL_LAYOUTS = {1: "mono", 2: "stereo", 3: "3.0", 4: "4.0", 5: "5.0", 6: "5.1", 7: "6.1", 8: "7.1"}  # by channels
_LARGEST_LAYOUT = "hexadecagonal"  # it has no low-frequency channel, which encoders would filter
# Formats disagree on whether the only surround pair is at the side or at the back.
_OTHER_NAMES = {"quad": "quad(side)", "5.0": "5.0(side)", "5.1": "5.1(side)"}
_OTHER_NAMES |= {side: back for back, side in _OTHER_NAMES.items()}


def names_speakers(layout: Any) -> bool:
    """Return whether one of PyAV's layouts assigns loudspeakers. That of most PCM only counts the channels."""
    is_only_count = layout.name == f"{layout.nb_channels} channels"
    return not (is_only_count or layout.name.startswith("ambisonic"))


def usual_layout(channels: int) -> str:
    """Return the layout that is assumed for a number of channels. Raises ValueError if there is none."""
    if channels in _USUAL_LAYOUTS:
        return _USUAL_LAYOUTS[channels]
    speakers = av.AudioLayout(_LARGEST_LAYOUT).channels
    if not 0 < channels <= len(speakers):
        raise ValueError(f"no channel layout is known for {channels} channels")
    return "+".join(speaker.name for speaker in speakers[:channels])


def equivalent_layouts(layout: Any) -> list[str]:
    """Return the layouts in which audio can be written without mixing its channels, the best first."""
    own = str(layout.name)
    if names_speakers(layout):
        return [own, *([_OTHER_NAMES[own]] if own in _OTHER_NAMES else [])]
    try:
        assumed = usual_layout(layout.nb_channels)
    except ValueError:
        return [own]
    candidates = [assumed, "quad"] if layout.nb_channels == 4 else [assumed]  # Opus has no 4.0
    return [own, *candidates] if own.startswith("ambisonic") else candidates
