"""`--restore`: sharpen output frames with a video restoration network that also sees their neighbours.

The path warps the neighbours into the view of the output frame, so the network has little left to align.
"""

import numpy as np

from stabilize.rendering.compose import Composed, Composer
from stabilize.rendering.frames.network_view import NetworkView
from stabilize.rendering.frames.rgb import add_rgb_difference, frame_to_rgb, signal_levels
from stabilize.settings import Device, RestoreNet

REACH_FRAMES = 2  # before and after a frame


def with_restoration(composer: Composer, name: RestoreNet, device: Device) -> Composer:
    """Wrap a composer so that the named network restores its frames."""
    from stabilize.nets.frame_network import load_frame_network  # imported late: it needs PyTorch

    network = load_frame_network(name, device)

    def restore(composed: Composed) -> None:
        window, out, source = composed.window, composed.out, composed.window.centre.frame
        levels = signal_levels(source)
        image = frame_to_rgb(out, levels, out.size)
        view = NetworkView(window, composed.slot, composed.path, levels, source.size, image)
        around = window.positions(range(-REACH_FRAMES, REACH_FRAMES + 1))
        frames = [image if i == window.position else view.with_frame(window.frames[i]) for i in around]
        add_rgb_difference(out, image, network(np.stack(frames)), levels)

    return composer.then(restore, REACH_FRAMES)
