"""What every reader of checkpoint files shares: the size limit, the start of an archive, and the error."""

MAX_BYTES = 1 << 30  # of a checkpoint, and of an archive that holds one; the largest in the table is 650 MB
ZIP_START = b"PK\x03\x04"


class UnreadableError(Exception):
    """A file holds no weights that can be read safely. The message says why, and follows the file's name."""
