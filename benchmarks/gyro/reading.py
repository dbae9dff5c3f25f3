"""Measure the CPU time and peak memory of reading long gyroscope logs at 2 kHz.

Each log repeats two generated seconds of a 50 fps clip. It is read in a new process, whose peak resident memory
includes the interpreter and its libraries. Needs Linux and FFmpeg.
"""

import json
import struct
import subprocess
import sys
from argparse import ArgumentParser
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

import samples
from stabilize.gyro.readers.cameras.insta360_trailer import SIGNATURE
from stabilize.gyro.readers.protobuf import Schema
from tests.gyro.readers import camera_writers as writers

from ..peers import ROOT
from ..study import TEXT, Results, Study, table

RATE_HZ, FPS, PERIOD_S = 2000, 50, 2
SPEC = samples.ClipSpec(
    "log",
    width=160,
    height=90,
    fps=FPS,
    duration_s=PERIOD_S,
    motion=samples.MOTIONS["handheld"],
    lens=samples.Lens(130),
    ois=samples.Ois(),
)
CAPTURE = writers.Capture(SPEC)
SAMPLE_TIMES_S = np.arange(PERIOD_S * RATE_HZ) / RATE_HZ
# Unlike getrusage, VmHWM does not include the memory of the parent process.
READER = r"""
import json, re, sys, time
from stabilize.gyro.readers import read_log
start_s = time.process_time()
log = read_log(sys.argv[1])
cpu_s = time.process_time() - start_s
peak_kib = int(re.search(r"VmHWM:\s*(\d+)", open("/proc/self/status").read())[1])
print(json.dumps({"samples": len(log.time_s), "cpu_s": cpu_s, "peak_mb": peak_kib * 1024 / 1e6}))
"""


def write_video(path: Path, periods: int, code: bytes, packets: list[tuple[float, bytes]]) -> None:
    """Write black frames with a data track."""
    with TemporaryDirectory() as folder:
        short, long = Path(folder, "short.mp4"), Path(folder, "long.mp4")
        ffmpeg = ["ffmpeg", "-v", "error"]
        subprocess.run([*ffmpeg, "-f", "lavfi", "-i", f"color=s=160x90:r={FPS}:d={PERIOD_S}", short], check=True)
        subprocess.run([*ffmpeg, "-stream_loop", str(periods - 1), "-i", short, "-c", "copy", long], check=True)
        writers.mux(long, path, code, packets)


def write_sony(path: Path, periods: int) -> None:
    """Write rates and accelerations, with the shift and roll of the sensor and the shift of the lens."""
    packets = [b"\0\x1c".ljust(28, b"\0") + sets for sets in writers.sony_sets(CAPTURE, roll_deg=0.3)]
    write_video(path, periods, b"rtmd", [(index / FPS, packet) for index, packet in enumerate(packets * periods)])


def write_dji(path: Path, periods: int) -> None:
    """Write the orientations of an air unit."""
    period = writers.dji_packets(CAPTURE, rate_hz=RATE_HZ)
    schema = Schema(frame=(3, Schema(imu=(3, "bytes"))))
    blocks = [schema.parse(packet).frame.imu for _, packet in period]
    packets = period[:1]
    for index in range(1, periods * len(blocks)):
        header = writers.proto(_1=index, _2=writers.DJI_BOOT_US + index * 1_000_000 // FPS)
        packets.append((index / FPS, writers.proto(_3=writers.proto(_1=header, _3=blocks[index % len(blocks)]))))
    write_video(path, periods, b"djmd", packets)


def write_camm(path: Path, periods: int) -> None:
    """Write a packet with a rate and an acceleration for each sample."""
    sensors = zip(CAPTURE.rate(SAMPLE_TIMES_S), CAPTURE.force(SAMPLE_TIMES_S), strict=True)
    packets = [struct.pack("<HH3fHH3f", 0, 2, *rate, 0, 3, *force) for rate, force in sensors]
    # Muxing millions of packets takes minutes, so those of each frame are muxed as one and split afterwards.
    per_frame = RATE_HZ // FPS
    frames = [b"".join(packets[start : start + per_frame]) for start in range(0, len(packets), per_frame)]
    write_video(path, periods, b"camm", [(index / FPS, frame) for index, frame in enumerate(frames * periods)])
    _split_packets(path, per_frame)


def _split_packets(path: Path, parts: int) -> None:
    """Rewrite the sample table of the last track, whose packets have one size and duration, to split each of them."""
    data = bytearray(path.read_bytes())
    table_start = data.rindex(b"camm")
    stts, stsc, stsz = (data.index(kind, table_start) + 8 for kind in (b"stts", b"stsc", b"stsz"))
    _, count, duration = struct.unpack_from(">3I", data, stts)
    (size,), (runs,) = struct.unpack_from(">I", data, stsz), struct.unpack_from(">I", data, stsc)
    struct.pack_into(">3I", data, stts, 1, count * parts, duration // parts)
    struct.pack_into(">2I", data, stsz, size // parts, count * parts)
    packets_per_chunk = np.frombuffer(data, ">u4", 3 * runs, stsc + 4)[1::3]
    packets_per_chunk *= parts
    path.write_bytes(data)


def write_insta360(path: Path, periods: int) -> None:
    """Write a trailer with 16-bit samples, at the default ranges of 16 g and 2000 deg/s."""
    accel = CAPTURE.force(SAMPLE_TIMES_S) / (16 * writers.G)
    rate = CAPTURE.rate(SAMPLE_TIMES_S) / np.radians(2000)
    imu = np.empty(periods * len(rate), [("time_us", "<u8"), ("counts", "<u2", 6)])
    imu["time_us"] = 1 + np.arange(len(imu)) * (1_000_000 // RATE_HZ)
    imu["counts"] = np.tile((32768 * (1 + np.hstack([accel, rate]))).astype(np.uint16), (periods, 1))
    records = {3: imu.tobytes(), 1: writers.proto(_2=b"Insta360 GO 2", _24=1, _62=1)}
    body = b"".join(record + struct.pack("<xBI", kind, len(record)) for kind, record in records.items())
    path.write_bytes(body + struct.pack("<32xII", len(body) + 72, 3) + SIGNATURE)


def write_text(header: str, path: Path, periods: int) -> None:
    """Write rows of microseconds, rad/s and g."""
    values = np.hstack([CAPTURE.rate(SAMPLE_TIMES_S), CAPTURE.force(SAMPLE_TIMES_S) / writers.G])
    rows = [",".join(f"{value:.4f}" for value in row) for row in values]
    with path.open("w") as file:
        file.write(header)
        file.writelines(f"{index * 1_000_000 // RATE_HZ},{row}\n" for index, row in enumerate(rows * periods))


WRITERS: dict[str, Callable[[Path, int], None]] = {
    "sony": write_sony,
    "dji": write_dji,
    "insta360": write_insta360,
    "camm": write_camm,
    "csv": partial(write_text, "t,gx,gy,gz,ax,ay,az\n"),
    "gcsv": partial(write_text, "GYROFLOW IMU LOG\ntscale,0.000001\nt,gx,gy,gz,ax,ay,az\n"),
}
TITLES = {
    "sony": "Sony, with IBIS and OIS",
    "dji": "DJI",
    "insta360": "Insta360",
    "camm": "CAMM, with a packet for each sample",
    "csv": "CSV without stated units",
    "gcsv": "gcsv",
}


def measure_reading(path: Path, checkout: Path = ROOT) -> dict[str, float]:
    """Read a log with the code of a checkout, and return its samples, the CPU time and the peak memory."""
    return dict(json.loads(subprocess.check_output([sys.executable, "-c", READER, path], cwd=checkout)))


def measure(case: str, folder: Path) -> dict[str, float]:
    """Write and read an hour of one format."""
    WRITERS[case](folder / "log", 3600 // PERIOD_S)
    return measure_reading(folder / "log")


def reading_table(results: Results) -> str:
    """Write the time and memory of each format."""
    rows = ([TITLES[name], one["cpu_s"], one["peak_mb"]] for name, one in results.items())
    return table({"format": TEXT, "CPU time (s)": 0, "peak memory (MB)": 0}, rows)


STUDY = Study(list(WRITERS), measure, {"gyro-reading": reading_table}, timed=True)


def main() -> None:
    """Print a line for each format and checkout."""
    parser = ArgumentParser(prog="python -m benchmarks.gyro.reading", description=__doc__)
    parser.add_argument("--formats", nargs="+", choices=list(WRITERS), default=list(WRITERS), help="default: all")
    parser.add_argument("--minutes", type=int, default=60, help="length of each log (default: %(default)s)")
    parser.add_argument("--before", type=Path, metavar="CHECKOUT", help="also measure this checkout")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the logs in this folder, and reuse them")
    args = parser.parse_args()
    for name in args.formats:
        with TemporaryDirectory() as temporary:
            path = Path(args.keep or temporary, f"{name}-{args.minutes}min").resolve()
            if not path.exists():
                path.parent.mkdir(parents=True, exist_ok=True)
                WRITERS[name](path, args.minutes * 60 // PERIOD_S)
            for checkout in filter(None, (args.before, ROOT)):
                result = measure_reading(path, checkout)
                summary = f"{result['samples']} samples, {result['cpu_s']:.2f} CPU s, {result['peak_mb']:.0f} MB"
                print(f"{name}, {checkout}: {summary}", flush=True)


if __name__ == "__main__":
    main()
