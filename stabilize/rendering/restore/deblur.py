"""`--deblur`: even out the sharpness, by giving blurred frames the detail of their sharper neighbours.

`sharpness.py` chooses the neighbours, `alignment.py` aligns them, `accumulation.py` combines their spectra, and
`transfer.py` applies the result. Only input frames are read, so no output frame depends on another.
"""

from stabilize.rendering.compose import Composed, Composer
from stabilize.rendering.restore.parameters import DeblurParameters
from stabilize.rendering.restore.sharpness import choose_neighbours

PARAMETERS = DeblurParameters()


def with_deblurring(
    composer: Composer, rate_factor: float = 1.0, *, parameters: DeblurParameters = PARAMETERS
) -> Composer:
    """Wrap a composer so that frames get detail from sharper neighbours. Frames without one are unchanged.

    `rate_factor` is the number of frames in 1/30 s (`geometry.frame_rate`).
    """
    reach = round(parameters.reach_frames * rate_factor)

    def deblur(composed: Composed) -> None:
        window = composed.window
        # The window may also hold frames from much earlier, for filling the border.
        near = [source for source in window.frames if abs(source.index - window.centre.index) <= reach]
        position = next(k for k, source in enumerate(near) if source is window.centre)
        if neighbours := choose_neighbours(near, position, rate_factor, parameters):
            from stabilize.rendering.restore.transfer import transfer_detail  # imported late: SciPy loads slowly

            transfer_detail(neighbours, composed, parameters)

    return composer.then(deblur, reach)
