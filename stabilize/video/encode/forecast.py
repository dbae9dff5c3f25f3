"""Predict that a software encoder will make a run long, and find faster settings.

Encoding starts only after the analysis, and a trial would first have to fill the encoder's look-ahead, which takes most
of a minute at 4K. So the time comes from a table. Footage and processor can change it by a factor of two or more.
"""

from dataclasses import replace

from stabilize.notes import output as output_notes
from stabilize.notes.note import Note
from stabilize.runtime.parallel import cores
from stabilize.settings import EncodeConfig
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.selection import select_encoder

# CPU time in ns per pixel at the default CRF: about the mean of two hand-held clips at 960x540, on an AMD EPYC.
# The first preset is the one to suggest. Presets beyond the last one count like it.
NS_PER_PX = {
    "libx264": {"veryfast": 30, "faster": 42, "fast": 56, "medium": 73, "slow": 120},
    "libx265": {"superfast": 130, "veryfast": 150, "faster": 150, "fast": 170, "medium": 240, "slow": 600},
}
OTHER_STAGES_NS_PER_PX = 20  # of an input pixel, for two decodes and the warp (docs/internals/benchmarks/speed.md)
MOTION_S_PER_FRAME = 0.013  # CPU time of motion estimation and solving, at any frame size
LONG_S = 120.0  # shorter encoding times get no note
SPEED_UP_MIN = 1.5  # of a preset that is worth suggesting


def slow_encoder_note(plan: OutputPlan, config: EncodeConfig, input_px: int) -> Note | None:
    """Return a note if encoding takes long, outweighs the other stages of a default run, and could be faster.

    `input_px` is the number of pixels in an input frame. Hardware encoders are tried only if the run is long.
    """
    encoder, (width, height) = plan.encoding.encoder, plan.encoding.size
    costs = NS_PER_PX.get(encoder.library)
    if costs is None:
        return None
    preset, rank = plan.encoding.options[encoder.preset_option], encoder.presets.index
    ns_per_px = max((cost for name, cost in costs.items() if rank(name) <= rank(preset)), default=0)
    encode_s_per_frame = 1e-9 * ns_per_px * width * height
    other_s_per_frame = 1e-9 * OTHER_STAGES_NS_PER_PX * input_px + MOTION_S_PER_FRAME
    total_s = plan.info.video.frames * encode_s_per_frame / cores()
    if total_s < LONG_S or encode_s_per_frame < other_s_per_frame:
        return None
    fast_preset = next(iter(costs))
    faster_preset = fast_preset if ns_per_px >= SPEED_UP_MIN * costs[fast_preset] else None
    automatic, _ = select_encoder(plan, replace(config, encoder="auto"))
    hardware = automatic.encoder.library if automatic.encoder.is_hardware else None
    if faster_preset is None and hardware is None:
        return None
    return output_notes.slow_encoder(encoder.library, preset, total_s, faster_preset, hardware)
