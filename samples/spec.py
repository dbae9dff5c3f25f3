"""Specifications of generated clips. All numbers are in SI units unless the name states another unit.

World axes are the camera's at rest: x right, y down, z forward; the ground lies `EYE_HEIGHT_M` below the origin.
Image coordinates have integer pixel centres. The time of a frame (its pts) is the middle of the exposure of its
middle line.
"""

from dataclasses import dataclass

EYE_HEIGHT_M = 1.6
GRAVITY_M_S2 = 9.80665

type Vector = tuple[float, float, float]


@dataclass(frozen=True, slots=True)
class Lens:
    """`pinhole`: r_d = r (1 + k[0] r^2 + k[1] r^4 ...) of the normalised radius; `fisheye` (OpenCV's): r_d = theta (1 +
    k[0] theta^2 ...).

    The principal point is the centre of the image, moved by OIS where there is any.
    """

    f_px: float = 520.0
    k: tuple[float, ...] = ()
    model: str = "pinhole"
    zoom: float = 1.0  # focal length at the end of the clip over `f_px`, that at its start


@dataclass(frozen=True, slots=True)
class Shutter:
    """`readout_s` from the first to the last line, negative for bottom to top (right to left); lines are `rows` or
    `columns`.

    `exposure_s` is averaged over `blur_samples` renderings; one sample is a sharp image.
    """

    readout_s: float = 0.0
    lines: str = "rows"
    exposure_s: float = 0.0
    blur_samples: int = 1


@dataclass(frozen=True, slots=True)
class CameraMotion:
    """Sums of sinusoids, so known and differentiable at every time. Rotations are (pitch, yaw, roll) about x, y, z in
    degrees.
    """

    tremor_deg: float = 0.0  # RMS about each axis, amplitudes falling with frequency over `tremor_hz`
    tremor_hz: tuple[float, float] = (1.0, 10.0)
    tremor_m: float = 0.0  # RMS of the position in the same band
    drift_deg: float = 0.0  # RMS, slow
    drift_hz: tuple[float, float] = (0.05, 0.5)
    step_hz: float = 2.0  # gait: the bob and nod come every step, sway and roll every second step
    bob_m: float = 0.0
    sway_m: float = 0.0
    nod_deg: float = 0.0
    roll_deg: float = 0.0
    pan_deg: float = 0.0  # half the sweep
    pan_period_s: float = 8.0
    sinus_deg: Vector = (0.0, 0.0, 0.0)
    sinus_hz: float = 5.0
    velocity_m_s: Vector = (0.0, 0.0, 0.0)


@dataclass(frozen=True, slots=True)
class MovingCard:
    """An upright card that moves by itself: `kind` is a texture of `cards.CARDS`; `centre_m` is where it is at time 0.

    A card with `part_of` moves and turns with that object of the clip, as a head does with its body, and by itself
    besides.
    """

    kind: str = "person"
    centre_m: Vector = (0.0, 0.75, 6.0)
    size_m: tuple[float, float] = (0.85, 1.7)
    velocity_m_s: Vector = (0.0, 0.0, 0.0)
    swing_m: Vector = (0.0, 0.0, 0.0)
    swing_hz: float = 0.3
    motion: CameraMotion = CameraMotion()  # gait, leaning and turning about its centre, as of a camera
    part_of: int | None = None


@dataclass(frozen=True, slots=True)
class Gyro:
    """A phone's MEMS. Log clock: t_log = (1 + drift) t_video + offset_s. `axes`: log[i] = +-camera[letter i], a
    lower-case letter negates.
    """

    rate_hz: float = 200.0
    offset_s: float = 0.0
    drift: float = 0.0
    axes: str = "XYZ"
    bias_deg_s: Vector = (0.0, 0.0, 0.0)
    noise_deg_s_rthz: float = 0.0
    walk_deg_s_rts: float = 0.0  # of the bias, per square root of a second
    misalignment_deg: Vector = (0.0, 0.0, 0.0)  # rotation vector between the sensor and the camera's axes
    accel: bool = True
    accel_noise_m_s2: float = 0.0
    pad_s: float = 1.0  # of log before the first frame and after the last
    clock_step_s: float = 0.0  # to which the log's times are rounded down
    delay_s: float = 0.0  # mean of the exponential delay with which a sample arrives and gets its timestamp
    stall_s: float = 0.0  # length of a stall, after which the waiting samples arrive in a bunch
    stalls_per_s: float = 1.0
    bunch_step_s: float = 3e-6  # between the timestamps of a bunch; 0 makes them equal
    spikes_per_s: float = 0.0
    spike_deg_s: float = 300.0  # added about a random axis
    spike_samples: int = 1  # length of a spike
    range_deg_s: float = 0.0  # at which each axis saturates; 0: never
    dropouts_s: tuple[tuple[float, float], ...] = ()  # (start, end) in video time, between which samples are lost


@dataclass(frozen=True, slots=True)
class FrameDefects:
    """How the stored frames differ from those of a perfect camera, whose frame indices are used here.

    A repeated frame is an exact copy of the one before and replaces its own image, so the next new image is on time. A
    dropped frame is missing while the timestamps stay regular, so all later images are shown too early.
    """

    copies: int = 1  # of every image: 2 is a camera that halves its frame rate in low light
    repeated: tuple[int, ...] = ()  # consecutive indices make a frozen stretch
    repeated_fraction: float = 0.0  # of further frames, chosen by the seed
    dropped: tuple[int, ...] = ()
    dropped_fraction: float = 0.0  # of further frames, chosen by the seed
    stated_fps: float | None = None  # frame rate of the container and the timestamps, if not the true one


@dataclass(frozen=True, slots=True)
class Ois:
    """Lens shift: it cancels `gain` of the tremor and wanders by itself by `wander_px` RMS. Logged at `rate_hz` on the
    video's clock.
    """

    gain: float = 0.6
    wander_px: float = 1.0
    rate_hz: float = 500.0


@dataclass(frozen=True, slots=True)
class ClipSpec:
    """One clip. `gain_keys` are (time_s, gain) between which the exposure runs linearly; `cuts` are (time_s, world)
    shot changes.
    """

    name: str
    width: int = 640
    height: int = 360
    fps: float = 30.0
    duration_s: float = 5.0
    time_jitter: float = 0.0  # variable frame rate: share of the frame interval, below 1
    world: str = "street"
    distance_m: float = 12.0  # of the single plane of the worlds "wall" and "house"
    motion: CameraMotion = CameraMotion()
    lens: Lens = Lens()
    shutter: Shutter = Shutter()
    objects: tuple[MovingCard, ...] = ()
    gain_keys: tuple[tuple[float, float], ...] = ()
    cuts: tuple[tuple[float, str], ...] = ()
    noise: float = 0.0  # sigma in gray levels
    gyro: Gyro | None = None
    ois: Ois | None = None
    audio: bool = False
    seed: int = 0
    defects: FrameDefects = FrameDefects()
