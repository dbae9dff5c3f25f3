"""The text of `stabilize gyro info`: the facts of its JSON, with labels and units."""

from collections.abc import Iterator, Mapping

LIST_ROWS_MAX = 20  # of the notes, the gaps and the damaged rows
# The label and the format of each JSON key that does not explain itself.
_ROWS = {
    "rate_hz": ("sample rate", "{} Hz"),
    "from_s": ("first sample", "{} s"),
    "to_s": ("last sample", "{} s"),
    "origin_s": ("time origin", "{} s, subtracted from the file's timestamps"),
    "gyro_rms": ("RMS rates", "{} about the log's x, y and z"),
    "accel": ("accelerometer", "{}"),
    "axes": ("stated axes", "{} along the image's right, down and forward (as for --gyro-axes)"),
    "readout": ("readout time", "{}"),
    "eis": ("in-camera EIS", "{}"),
    "ois": ("OIS", "{}"),
    "frames": ("frame times", "logged for {} frames"),
    "video_s": ("first frame", "{} s on the log's clock"),
}
_LABEL_WIDTH = max(len(label) for label, _ in _ROWS.values())


def info_lines(facts: Mapping[str, object]) -> Iterator[str]:
    """Yield one line for each fact that is known, or for each of the first items of a list."""
    for key, value in facts.items():
        if value is None:
            continue
        label, template = _ROWS.get(key, (key, "{}"))
        items = value if isinstance(value, list) else [value]
        for item in items[:LIST_ROWS_MAX]:
            yield f"{label:>{_LABEL_WIDTH}}  {template.format(item)}"
        if len(items) > LIST_ROWS_MAX:
            yield f"{label:>{_LABEL_WIDTH}}  ... and {len(items) - LIST_ROWS_MAX} more"
