"""Dataclasses behave the same when their methods are compiled at the first call."""

import dataclasses
import inspect
import sys

import pytest

from stabilize.runtime import dataclass_methods


@pytest.mark.skipif(sys.version_info >= (3, 13), reason="not applicable: nothing is deferred in this Python")
@pytest.mark.parametrize("slots", [False, True])
def test_methods_are_compiled_once_when_needed(monkeypatch, slots):
    create, compiled = dataclass_methods._create_method, []

    def record(name, *source, **namespaces):
        compiled.append(name)
        return create(name, *source, **namespaces)

    monkeypatch.setattr(dataclasses, "_create_fn", create)  # restores it after the test
    monkeypatch.setattr(dataclass_methods, "_create_method", record)
    dataclass_methods.defer_dataclass_methods()
    point = dataclasses.make_dataclass("Point", ["x", "y"], frozen=True, slots=slots)
    assert compiled == ["__init__"] and list(inspect.signature(point).parameters) == ["x", "y"]
    assert point(1, 2) == point(1, 2) != point(2, 1) != (2, 1)
    assert len({point(1, 2), point(1, 2)}) == 1 and repr(point(1, 2)) == "Point(x=1, y=2)"
    with pytest.raises(dataclasses.FrozenInstanceError):
        point(1, 2).x = 3
    with pytest.raises(dataclasses.FrozenInstanceError):
        del point(1, 2).x
    assert len(compiled) == len(set(compiled))
