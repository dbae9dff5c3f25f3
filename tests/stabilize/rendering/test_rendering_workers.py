"""The number of threads that compose frames grows with the cores, within a memory limit."""

import pytest

from stabilize.rendering import renderer
from stabilize.settings import RenderConfig

HD, UHD = (1920, 1080), (3840, 2160)


@pytest.mark.parametrize(
    ("cores", "config", "sizes", "expected"),
    [
        (2, RenderConfig(), (HD, HD), 2),
        (16, RenderConfig(), (HD, HD), 16),
        (16, RenderConfig(), ((2704, 1520), HD), 8),
        (16, RenderConfig(), (HD, UHD), 4),
        (16, RenderConfig(), ((7680, 4320), HD), 4),
        (16, RenderConfig(deblur=True), (HD, HD), 4),
        (16, RenderConfig(backend="torch"), (HD, HD), 4),
    ],
)
def test_workers_grow_with_the_cores_unless_each_needs_much_memory(monkeypatch, cores, config, sizes, expected):
    monkeypatch.setattr(renderer, "cores", lambda: cores)
    assert renderer.worker_count(config, *sizes) == expected
