"""Tables that this project writes: named like a clip, they lie where its log is looked for."""

import re

from stabilize.files import text_encoding

# First columns of what `gyro export`, `metrics --csv`, `score` and `train --history` write.
# A new table needs its own here.
_FIRST_COLUMNS = (
    ("t_s", "qw"),
    ("t_s", "x_out_px"),
    ("t_s", "eigen_ratio"),
    ("t_s", "cropping"),
    ("t_s", "flow_out_percent"),
    ("method", "category"),
    ("method", "clips"),
    ("method", "over"),
    ("metric", "method"),
    ("round", "seconds"),
)
_LIST_COLUMNS = {"source", "output", "gyro"}  # of a list for `batch`; its others are settings, as path.smoothness_s


def is_own_table(head: bytes) -> bool:
    """Whether a file that begins like this is such a table, and so no log; also where a spreadsheet has saved it."""
    text = head.decode(text_encoding(head, is_head=True), "replace").lstrip()
    names = [name.strip(' "').lower() for name in re.split("[,;\t]", text.splitlines()[0])] if text else []
    is_list = "source" in names and all(name in _LIST_COLUMNS or "." in name for name in names)
    return is_list or tuple(names[:2]) in _FIRST_COLUMNS
