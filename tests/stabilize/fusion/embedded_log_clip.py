"""The specification of the clip in which tests embed a camera's motion data."""

import samples

SPEC = samples.ClipSpec(
    "c",
    width=320,
    height=180,
    duration_s=2.5,
    world="wall",
    motion=samples.MOTIONS["handheld"],
    lens=samples.Lens(260),
    shutter=samples.Shutter(0.012),
    seed=3,
)
