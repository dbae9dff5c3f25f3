"""Every call that fitted a released signature still binds its values to the same parameters."""

import importlib
import json
from dataclasses import fields
from itertools import takewhile

import pytest

from stabilize._compat.names import OLD_NAMES
from stabilize._compat.old_names import OldNameWarning
from stabilize.config import Config
from stabilize.gyro.estimate import SyncSettings, self_calibrated_lens
from stabilize.settings.schema import Settings
from tests.released.record import parameters
from tests.released.records import GONE, SAVED, VERSIONS

# These orders are told from today's by their values: see test_positional_orders.py and test_old_names.py.
EARLIER_ORDERS = {
    "ee707d0": {"MotionConfig", "PathConfig", "SyncSettings", "solve", "report_page"},
    "ba5d727": {"PathConfig", "RenderConfig", "SyncSettings"},
}


def recorded(version):
    return json.loads((SAVED / version / "record.json").read_text())["signatures"]


def resolve(place):
    module, name = place.split(":")
    name, _, method = name.partition(".")
    value = getattr(importlib.import_module(module), name)
    return getattr(value, aliases(value).get(method, method)) if method else value


def aliases(value):
    return {old: today.name for old, today in OLD_NAMES.get(f"{value.__module__}.{value.__qualname__}", {}).items()}


def settings_classes(settings):
    yield type(settings)
    for field in fields(settings):
        if isinstance(value := getattr(settings, field.name), Settings):
            yield from settings_classes(value)


def positional(signature):
    return [word.rstrip("=") for word in takewhile(lambda word: word[0] != "*", signature.split()) if word != "/"]


def names(signature, *, required=False):
    words = (word for word in signature.split() if word not in ("*", "/"))
    return {word.rstrip("=") for word in words if not (required and (word[0] == "*" or word[-1] == "="))}


def breaks(old, today, renamed):
    """How `today` breaks calls of the signature `old`. `renamed` maps old names; "" is accepted and dropped."""
    before = [renamed.get(name, name) for name in positional(old)]
    kept, required = ({renamed.get(name, name) for name in names(old, required=flag)} for flag in (False, True))
    found = {"order"} if before != positional(today)[: len(before)] else set()
    found |= {f"{name} is gone" for name in kept - names(today) - {""}}
    return found | {f"{name} is required" for name in names(today, required=True) - required}


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.filterwarnings("ignore::stabilize._compat.old_names.OldNameWarning")
def test_every_released_signature_still_fits(version):
    found = {}
    for place, old in recorded(version).items():
        name = place.partition(":")[2]
        if name in GONE or (version, name) == ("ee707d0", "Report"):  # test_positional_orders.py calls it
            continue
        value = resolve(place)
        faults = breaks(old, parameters(value), aliases(value))
        if faults := faults - ({"order"} if name in EARLIER_ORDERS.get(version, ()) else set()):
            found[place] = faults
    assert found == {}


@pytest.mark.parametrize(
    "today, expected",
    [
        ("a b= new= * c= later=", set()),
        ("a new= b= * c=", {"order"}),
        ("a * b= c=", {"order"}),
        ("a b=", {"c is gone"}),
        ("a b * c= new", {"b is required", "new is required"}),
    ],
)
def test_the_comparison_finds_each_kind_of_break(today, expected):
    assert breaks("a b= * c=", today, {}) == expected


def test_settings_added_since_a_release_are_keyword_only():
    released = {}
    for version in VERSIONS:
        for place, signature in recorded(version).items():
            released.setdefault(place.partition(":")[2], []).append(positional(signature))
    for kind in (SyncSettings, *settings_classes(Config())):
        assert positional(parameters(kind)) in released.get(kind.__name__, [[]]), kind


def test_a_keyword_of_an_earlier_release_is_accepted():
    class Result:
        focal_px, k1 = 500.0, 0.0

    with pytest.warns(OldNameWarning, match="prior_std is now called width"):
        lens = self_calibrated_lens(Result(), prior_std=640, height=360)
    assert (lens.width, lens.height) == (640, 360)
