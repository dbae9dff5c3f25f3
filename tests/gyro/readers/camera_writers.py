"""Writers of the motion data of DJI, Sony, Insta360 and CAMM cameras, for generated clips.

They share no code with the readers. Each puts the true motion of a clip into its camera's axes, units and clock.
"""

import struct
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from pathlib import Path

import av
import numpy as np
from scipy.spatial.transform import Rotation

import samples

G = 9.80665
TICKS = 90_000


@dataclass(frozen=True)
class Capture:
    """A clip as its camera measures it, perhaps with other conventions than the format's."""

    spec: samples.ClipSpec
    late_s: float = 0.0
    """By which the motion data is stamped too late."""
    mount: tuple[float, float, float] = (0.0, 0.0, 0.0)
    """Rotation vector, in degrees, by which the sensor's axes are off."""

    @cached_property
    def _truth(self):
        return samples.truth(self.spec)

    @property
    def frame_s(self):
        return self._truth.time_s

    @property
    def _mount(self):
        return Rotation.from_rotvec(self.mount, degrees=True)

    def rate(self, t_s: np.ndarray) -> np.ndarray:
        return self._mount.inv().apply(self._truth.track.rate_cam_rad_s(t_s - self.late_s))

    def force(self, t_s: np.ndarray) -> np.ndarray:
        return self._mount.inv().apply(self._truth.track.specific_force_cam_m_s2(t_s - self.late_s))

    def orientation(self, t_s):
        return self._truth.rotation_world_cam(t_s - self.late_s) * self._mount

    def shift_px(self, t_s):
        return self._truth.lens_shift_px(t_s - self.late_s)


def mux(video: Path, path: Path, code: bytes, packets, handler="meta") -> Path:
    """Write the frames of a video with a data track of (time in s, bytes)."""
    with av.open(str(video)) as source, av.open(str(path), "w", format="mp4") as out:
        frames = out.add_stream_from_template(source.streams.video[0])
        data = out.add_data_stream("bin_data")
        data.time_base, data.metadata["handler_name"] = Fraction(1, TICKS), handler
        for packet in source.demux(video=0):
            if packet.size:
                packet.stream = frames
                out.mux(packet)
        ticks = [round(time_s * TICKS) for time_s, _ in packets]
        for (_, content), tick, step in zip(
            packets, ticks, np.diff(ticks, append=2 * ticks[-1] - ticks[-2]), strict=True
        ):
            out.mux(_packet(data, content, tick, int(step)))
    content = path.read_bytes()
    place = content.rindex(b"gpmd", content.rindex(b"stsd"))
    path.write_bytes(content[:place] + code + content[place + 4 :])
    return path


def _packet(stream, content, tick, duration):
    packet = av.Packet(content)
    packet.stream, packet.time_base = stream, stream.time_base
    packet.pts, packet.dts, packet.duration = tick, tick, duration
    return packet


def proto(**fields) -> bytes:
    """Encode fields named `_1`, `_2`, ...: integers, 32-bit floats, `np.float64` as doubles, bytes, or lists."""
    out = b""
    for name, values in fields.items():
        key = int(name[1:]) << 3
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, bytes):
                out += _varint(key | 2) + _varint(len(value)) + value
            elif isinstance(value, np.float64):
                out += _varint(key | 1) + struct.pack("<d", value)
            elif value:  # proto3 leaves out zeros
                out += _varint(key) + _varint(value) if isinstance(value, int) else _fixed(key, value)
    return out


def _fixed(key, value):
    return _varint(key | 5) + struct.pack("<f", value)


def _varint(value):
    return bytes([value & 127 | 128]) + _varint(value >> 7) if value > 127 else bytes([value])


def camm_packets(capture: Capture, orientations=False, rate_hz=200):
    """Rates with accelerations at a quarter of their rate and other times, or orientations; and exposures."""
    t_s, shutter = np.arange(0, capture.spec.duration_s, 1 / rate_hz), capture.spec.shutter
    if orientations:
        return [
            (t, struct.pack("<HH3f", 0, 0, *v)) for t, v in zip(t_s, capture.orientation(t_s).as_rotvec(), strict=True)
        ]
    accel_s = t_s[::4] + 0.002
    packets = [(t, struct.pack("<HH3f", 0, 2, *v)) for t, v in zip(t_s, capture.rate(t_s), strict=True)]
    packets += [(t, struct.pack("<HH3f", 0, 3, *v)) for t, v in zip(accel_s, capture.force(accel_s), strict=True)]
    exposure = struct.pack("<HHii", 0, 1, 1_000_000, round(shutter.readout_s * 1e9))
    return sorted([*packets, (0.0004, exposure), (0.5004, struct.pack("<HH3d", 0, 5, 48.0, 11.0, 520.0))])


def write_camm(video: Path, path: Path, capture: Capture, **more) -> Path:
    return mux(video, path, b"camm", camm_packets(capture, **more))


DJI_BOOT_US = 2**32 - 1_000_000  # so that 32-bit timestamps wrap after a second
FRD = Rotation.from_matrix([[0, 0, 1], [1, 0, 0], [0, 1, 0]])  # from right, down, forward


def dji_packets(capture: Capture, product="wm169", eis=0, rate_hz=1000, copies=1):
    """`product` is wm169 (an air unit), oq101 or wa530 (360 cameras), or ac204 (one orientation per frame)."""
    spec, packets = capture.spec, []
    lens = proto(_1=float(spec.lens.f_px)), proto(_1=struct.pack("<4f", *dji_distortion(spec)))
    settings = lens[0], proto(_1=eis), proto(_1=rate_hz * copies), proto(_1=float(spec.fps))
    numbers = ("_6", "_7", "_8", "_9") if product == "wa530" else ("_8", "_9", "_10", "_11")
    header = proto(_1=f"dvtm_{product}.proto".encode(), _9=DJI_BOOT_US, _10=b"DJI FC8383")
    readout = proto(_1=round(spec.shutter.readout_s * 1e9))
    clip = proto(_1=header, _3=lens[1], _4=readout, **dict(zip(numbers, settings, strict=True)))
    stream = proto(_3=proto(_1=spec.width, _2=spec.height, _3=float(spec.fps)))

    def quaternions(t_s):
        rows = (FRD * capture.orientation(t_s) * FRD.inv()).as_quat(scalar_first=True).tolist()
        return [proto(_1=w, _2=x, _3=y, _4=z) for w, x, y, z in rows for _ in range(copies)]

    for index, t in enumerate(capture.frame_s):
        t_s = np.arange(*np.ceil((np.array([t, t + 1 / spec.fps]) - 0.01234) * rate_hz)) / rate_hz
        start_us = (DJI_BOOT_US + round(t_s[0] * 1e6)) % 2**32
        offset = float(t - t_s[0]) * rate_hz * copies if product == "wm169" else 25.0
        block = proto(_1=start_us, _2=index, _3=quaternions(t_s), _4=offset)
        x, y, z = (FRD.apply(capture.force(np.array([t])))[0] / G).tolist()
        content = {
            "wm169": {"_3": proto(_2=block)},
            "oq101": {"_3": proto(_2=proto(_1=block, _2=block))},
            "wa530": {"_3": proto(_4=block)},
            "ac204": {"_2": proto(_9=quaternions(np.array([t]))[0], _10=proto(_2=x, _3=y, _4=z))},
        }[product]
        frame = proto(_3=proto(_1=proto(_1=index, _2=DJI_BOOT_US + round(t * 1e6)), **content))
        packets.append((t, frame if index else proto(_1=clip, _2=stream) + frame))
    return packets


def dji_distortion(spec):
    """The series of the tangent makes a fisheye model a pinhole."""
    return (1 / 3, 2 / 15, 17 / 315, 62 / 2835) if spec.lens.model == "pinhole" else (*spec.lens.k, 0, 0, 0, 0)[:4]


def write_dji(video: Path, path: Path, capture: Capture, **more) -> Path:
    return mux(video, path, b"djmd", dji_packets(capture, **more), "DJI meta")


SONY_XML = b'<Device manufacturer="Sony" modelName="ILCE-7SM3" serialNo="1234"/>'
SONY_AREA, SONY_PITCH_NM, SONY_HZ = (4240, 2385), 8400, 2000
SONY_FRAME_S = 0.02  # from a packet's time to the middle of its frame


def _sony_set(tags):
    body = b"".join(struct.pack(">HH", tag, len(value)) + value for tag, value in tags.items())
    return bytes.fromhex("060e2b34025301010c0201017f010000") + b"\x83" + len(body).to_bytes(3) + body


def _sony_array(layout, rows):
    packed = [struct.pack(f">{layout}", *np.rint(row).astype(int)) for row in rows]
    return struct.pack(">ii", len(packed), struct.calcsize(f">{layout}")) + b"".join(packed)


def sony_sets(capture: Capture, *, ibis=0.7, roll_deg=0.0, active=False, rx100=False, shift_sign=1):
    """Return the sets of each frame. The sensor makes the fraction `ibis` of the clip's shift, and the lens the rest.

    With `roll_deg`, the sensor also makes that much of the image's roll, at 3 Hz, which the body then lacks.
    """
    spec, nm_per_px = capture.spec, SONY_AREA[0] * SONY_PITCH_NM / capture.spec.width
    readout_us, corner_nm = round(spec.shutter.readout_s * 1e6), np.hypot(*SONY_AREA) * SONY_PITCH_NM / 2
    focal_nm = spec.lens.f_px * nm_per_px
    angles = np.degrees(np.arctan(np.arange(1, 11)[:, None] / 10 * corner_nm / focal_nm)) * 200
    distortion = struct.pack(">IIBf", round(focal_nm), round(corner_nm), 0, 200) + _sony_array("H", angles)

    camera = {0x8106: struct.pack(">ii", round(spec.fps), 1), 0xE300: bytes([spec.ois is None])}

    def channels(cam):  # left, up, forward; the RX100 VII has them in its channels Y, -Z, -X
        left, up, forward = (cam * [-1, -1, 1]).T
        return np.column_stack([-forward, left, -up] if rx100 else [left, up, forward])

    for index, t in enumerate(capture.frame_s):
        start_s = t - SONY_FRAME_S
        ends = np.array([start_s, start_s + 1 / spec.fps]) - 0.0034
        t_s, shift_s = (np.arange(*np.ceil(ends * hz)) / hz for hz in (SONY_HZ, 200))
        rate = np.degrees(capture.rate(t_s))
        rate[:, 2] -= roll_deg * 6 * np.pi * np.cos(6 * np.pi * t_s)
        shift_us, zero = (shift_s - start_s) * 1e6, 0 * shift_s
        shift_nm = shift_sign * capture.shift_px(shift_s) * nm_per_px
        roll = np.column_stack([shift_us, zero, zero, 1000 * roll_deg * np.sin(6 * np.pi * shift_s)])
        imager = {
            0xE405: struct.pack(">HH", *SONY_AREA),
            0xE407: struct.pack(">HH", SONY_PITCH_NM, SONY_PITCH_NM),
            0xE409: struct.pack(">II", 20 * active * (index % 3), 0),
            0xE40A: struct.pack(">II", *SONY_AREA),
            0xE40C: struct.pack(">i", round(SONY_FRAME_S * 1e6) + 1000 - readout_us // 2),
            0xE40D: struct.pack(">i", 2000),
            0xE40E: struct.pack(">i", readout_us),
            0xE40F: _sony_array("4i", np.column_stack([shift_us, -ibis * shift_nm, zero])),
            0xE450: _sony_array("i3h", roll),
        }
        lens = {0xE416: _sony_array("4i", np.column_stack([shift_us, (1 - ibis) * shift_nm, zero])), 0xE421: distortion}
        sensors = [
            {
                first + 5: struct.pack(">i", SONY_HZ),
                first + 9: struct.pack(">f", scale),
                first + 10: struct.pack(">H", 0x152 if rx100 else 0x420),
                first + 11: _sony_array("3h", channels(values) * scale),
                first + 7: struct.pack(">i", round((t_s[0] - start_s) * 1e6)),
            }
            for first, scale, values in ((0xE430, 65.5, rate), (0xE440, 8192, capture.force(t_s) / G))
        ]
        yield b"".join(map(_sony_set, (camera, imager, lens, *sensors)))


def write_sony(video: Path, path: Path, capture: Capture, **more) -> Path:
    sets = [b"\0\x1c\1".ljust(28, b"\0") + one + bytes(16) for one in sony_sets(capture, **more)]
    mux(video, path, b"rtmd", list(zip(capture.frame_s, sets, strict=True)))
    path.write_bytes(path.read_bytes() + struct.pack(">I4s", 8 + len(SONY_XML), b"free") + SONY_XML)
    return path


def _ancillary_element(sets: bytes) -> bytes:
    """SMPTE ST 436: a line of timecode, then the sets in packets of SMPTE ST 291, padded to four bytes."""
    pieces = [sets[place : place + 254] for place in range(0, len(sets), 254)]
    lines = [b"\x60\x60\x10" + bytes(16)] + [bytes([0x43, 5, len(p) + 1, n]) + p for n, p in enumerate(pieces)]
    padded = [line + bytes(-len(line) % 4) for line in lines]
    headers = (struct.pack(">HBBHII", 9, 1, 4, len(a), len(b), 1) for a, b in zip(lines, padded, strict=True))
    return struct.pack(">H", len(lines)) + b"".join(h + line for h, line in zip(headers, padded, strict=True))


def write_sony_mxf(video: Path, path: Path, capture: Capture, **more) -> Path:
    rate = Fraction(capture.spec.fps)
    with av.open(str(video)) as source, av.open(str(path), "w", format="mxf") as out:
        frames = out.add_stream("mpeg2video", rate, {"qmin": "1", "qmax": "2", "b": "20M", "g": "12"})
        frames.cctx.width, frames.cctx.height = capture.spec.width, capture.spec.height
        data = out.add_data_stream("smpte_436m_anc")
        data.time_base = 1 / rate
        for index, (frame, sets) in enumerate(zip(source.decode(video=0), sony_sets(capture, **more), strict=True)):
            frame.pts, frame.time_base, frame.pict_type = index, 1 / rate, 0
            out.mux(frames.encode(frame))
            out.mux(_packet(data, _ancillary_element(sets), index, 1))
        out.mux(frames.encode(None))
    # Sony numbers the element otherwise than FFmpeg, and has its XML near the start.
    content = path.read_bytes().replace(bytes.fromhex("17010200"), bytes.fromhex("17010201"))
    filler = bytes.fromhex("060e2b34010101020301021001000000") + bytes([len(SONY_XML)]) + SONY_XML
    path.write_bytes(content + filler)
    return path


INSTA360_BOOT_S = 536.0


def insta360_trailer(capture: Capture, *, counts=True, indexed=False, flowstate=False, rate_hz=1000) -> bytes:
    """A GO 2, whose lens is rolled by 90 degrees against its IMU. xi = 0 makes the lens a pinhole."""
    spec, ticks = capture.spec, 1e6 if counts else 1e3
    t_s = np.arange(round(-0.1 * rate_hz), (spec.duration_s + 0.1) * rate_hz) / rate_hz
    # x left, y down, z backward; the stated delay of the gyroscope is 2 ms.
    values = np.hstack([capture.force(t_s) / G, capture.rate(t_s)]) * [-1, 1, -1, -1, 1, -1]
    if counts:
        values = np.rint(values * 32768 / np.repeat([32, np.radians(1000)], 3) + 32768).astype(int)
    stamps = np.rint((t_s + INSTA360_BOOT_S + 0.002) * ticks).astype(int)
    imu = b"".join(struct.pack("<Q6H" if counts else "<Q6d", t, *v) for t, v in zip(stamps, values, strict=True))
    ends = np.rint((np.append([-0.5, -1 / spec.fps], capture.frame_s) + INSTA360_BOOT_S + 0.001) * ticks).astype(int)
    focal = spec.lens.f_px * 4
    lens = [1, 0, focal, focal, 1520, 1520, 0, 0, 90, 0, 0, 0, 0, 0, 0, 0, 0, 3040, 3040, 50, 197632]
    settings = proto(
        _2=b"Insta360 GO 2",
        _19=proto(_1=spec.width, _2=spec.height),
        _24=int(ends[2]),
        _25=np.float64(spec.shutter.readout_s * 1000),
        _27=proto(_1=3040, _2=3040, _3=4 * spec.width, _4=4 * spec.height),
        _28=np.float64(2),
        _29=1,
        _42=int(flowstate),
        _54="_".join(map(str, lens)).encode(),
        _62=int(counts),
        _65=proto(_1=32, _2=1000),
    )
    records = {4: b"".join(struct.pack("<Qd", end, 0.002) for end in ends), 3: imu, 2: b"thumbnail", 1: settings}
    body, index = b"", bytes(10)
    for kind, record in records.items():
        index += struct.pack("<BBII", kind, kind == 1, len(record), len(body))
        body += record + struct.pack("<BBI", kind == 1, kind, len(record)) + bytes(7 * indexed)
    body += (index + struct.pack("<BBI", 0, 0, len(index))) * indexed
    return body + bytes(32) + struct.pack("<II", len(body) + 72, 3) + b"8db42d694ccc418790edff439fe026bf"


def write_insta360(video: Path, path: Path, capture: Capture, **more) -> Path:
    path.write_bytes(video.read_bytes() + insta360_trailer(capture, **more))
    return path
