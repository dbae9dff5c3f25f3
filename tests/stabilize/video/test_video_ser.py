"""SER, the uncompressed format of astronomy cameras, is read."""

import struct

import av
import numpy as np
import pytest

from stabilize.cli.boundary import run

FRAMES, WIDTH, HEIGHT = 8, 96, 64
MONO, BAYER_RGGB, RGB = 0, 8, 100


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("colour_id", "bits"), [(MONO, 8), (MONO, 16), (BAYER_RGGB, 8), (RGB, 8)])
def test_a_recording_is_stabilised(tmp_path, capfd, colour_id, bits):
    y, x = np.mgrid[:HEIGHT, :WIDTH]
    scene = 120 + 50 * np.sin(x / 7) * np.cos(y / 5)
    image = (np.dstack([scene] * (3 if colour_id == RGB else 1)) * 2 ** (bits - 8)).astype(f"<u{bits // 8}")
    header = b"LUCAM-RECORDER" + struct.pack("<7i", 0, colour_id, 0, WIDTH, HEIGHT, bits, FRAMES) + bytes(136)
    capture_times = np.arange(FRAMES, dtype="<i8") * 400_000
    (tmp_path / "moon.ser").write_bytes(header + image.tobytes() * FRAMES + capture_times.tobytes())
    assert run(["run", str(tmp_path / "moon.ser")]) == 0
    assert "could not be decoded" not in capfd.readouterr().err
    with av.open(str(tmp_path / "moon_stabilized.mkv")) as output:
        frames = [frame.to_ndarray(format="rgb24")[..., 1] for frame in output.decode(video=0)]
    assert len(frames) == FRAMES and np.abs(frames[-1] - scene).mean() < 3
