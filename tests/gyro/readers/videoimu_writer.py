"""Write the protobuf messages of a VideoIMUCapture recording."""

import struct

import numpy as np

START_NS = 1_500_000_000_000


def varint(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def message(*fields):
    """Encode pairs of a field number and an integer, a float, a list of floats or bytes."""
    data = b""
    for number, value in fields:
        if isinstance(value, int):
            data += varint(number << 3) + varint(value)
        elif isinstance(value, float):
            data += varint(number << 3 | 5) + struct.pack("<f", value)
        else:
            content = value if isinstance(value, bytes) else struct.pack(f"<{len(value)}f", *value)
            data += varint(number << 3 | 2) + varint(len(content)) + content
    return data


def capture(samples=100, rotation_deg=90, size=(960, 1280), frames_from_ns=START_NS):
    sizes = [(number, message((1, w), (2, h))) for number, (w, h) in ((11, size), (12, (4032, 3024)))]
    camera = message((1, [990.0, 990, 480, 640, 0]), (2, [0.125, 0, 0, 0, 0]), (4, 1), (14, rotation_deg), *sizes)
    fields = [(1, message((1, 1634808061))), (3, message((1, b'{Sensor name="gyro"}'))), (2, camera)]
    for i in range(samples):
        rates = [np.sin(i / 9) + 0.25, 0.5, 0.125]
        fields.append((4, message((1, START_NS + i * 10**7), (2, rates), (3, [0.25, 0, 0]), (4, [0, 9.75, 0]))))
        if i % 4 == 0:
            time_ns = frames_from_ns + i * 10**7
            ois = message((1, time_ns), (2, 3.0), (3, -i / 8))
            fields.append((5, message((1, time_ns), (3, 10**7), (5, 32 * 10**6), (8, 1000.0), (10, ois))))
    return message(*fields)
