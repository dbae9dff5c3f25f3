"""Text in a LaTeX table prints as it is written."""

import pytest

from stabilize.metrics.dataset.formats import as_latex
from stabilize.metrics.digits import NO_VALUE
from stabilize.metrics.tables import Table


@pytest.mark.parametrize(
    "cell, expected",
    [
        ("[draft] a", "{[}draft{]} a"),
        ("*a", "{*}a"),
        ("a<b>c|d", r"a\textless{}b\textgreater{}c\textbar{}d"),
        ('"a', r"\texttt{\char34}a"),
        ("!`", r"!\textasciigrave{}"),
        ("a---b''c,,d", "a-{}-{}-b'{}'c,{},d"),
        ("-0.5", "-0.5"),
        (NO_VALUE, "--"),
    ],
)
def test_a_cell_is_escaped(cell, expected):
    lines = as_latex(Table(cell, ("name", "value"), ((cell, "1"),))).splitlines()
    assert rf"{expected} & 1 \\" in lines
    assert rf"\caption{{{expected}}}" in lines
