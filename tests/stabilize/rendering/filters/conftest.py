"""A colour chart and a LUT in each test's folder."""

import pytest

from tests.stabilize.rendering.filters.charts import write_chart, write_cube


@pytest.fixture
def chart(tmp_path):
    return write_chart(tmp_path / "chart.mkv")


@pytest.fixture
def lut(tmp_path):
    return write_cube(tmp_path / "grade.cube")
