"""Settings take their fields in the positional order of every release, and later fields by keyword only."""

import copy
import inspect
import tomllib
from dataclasses import dataclass, replace

import pytest

from stabilize._compat.old_names import OldNameWarning, positional_fields
from stabilize.config import Config, to_toml
from stabilize.gyro.estimate import SyncSettings
from stabilize.gyro.lens import simple_lens
from stabilize.path.measure import Shake
from stabilize.reporting.report import Report
from stabilize.settings import AxisStrength, MotionConfig, PathConfig, RenderConfig

HALF = AxisStrength(0.5, 0.5, 0.5)
LENS = simple_lens(640, 360, 500.0)
PRIORS = (None, 0.01, 400.0, 0.3, 0.0, 0.1, 0.0, 0.02, None, 0.5, 0.03, 0.02)
PATH = ("online", 10, 2.0, 0.1, "static", "same", "black", 0.3)


@pytest.mark.parametrize(
    "kind, values, expected",
    [
        (RenderConfig, ("bicubic", "cpu", "auto", 0.5), {"scale": 0.5, "fill_net": None}),
        (RenderConfig, ("bicubic", "cpu", "auto", 1, "320x", True), {"size": "320x", "deblur": True, "scale": 1}),
        (PathConfig, (*PATH, True, HALF, 0.5, 3), {"tripod": True, "strength": HALF, "horizon_deg": 3}),
        (PathConfig, (2.0, 0.1), {"smoothness_s": 2, "max_crop": 0.1, "solver": "l1"}),
        (PathConfig, (2.0, 0.1, "static", "l2", True, HALF, 3), {"loss": "l2", "tripod": True, "horizon_deg": 3}),
        (MotionConfig, (320, "dis", False, True), {"mesh": False, "reference": True, "device": "auto"}),
        (SyncSettings, (*PRIORS, LENS), {"lens": LENS, "scale_rel_std": 0}),
        (SyncSettings, (*PRIORS, None, 7), {"lens": None, "seed": 7, "scale_rel_std": 0}),
    ],
)
def test_an_earlier_order_is_accepted_with_a_warning(kind, values, expected):
    with pytest.warns(OldNameWarning) as given:
        made = kind(*values)
    assert {name: getattr(made, name) for name in expected} == expected
    assert {warning.filename for warning in given} == {__file__}


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    "kind, values, expected",
    [
        (RenderConfig, ("bicubic", "cpu", "auto", None, "edvr", 0.5), {"restore": "edvr", "scale": 0.5}),
        (PathConfig, (*PATH, "subject", "9:16", True), {"steady": "subject", "center": True, "tripod": False}),
        (MotionConfig, (320, "dis", "cpu", False), {"device": "cpu", "mesh": False, "reference": False}),
        (SyncSettings, (*PRIORS, 0.1, None, 7), {"scale_rel_std": 0.1, "seed": 7}),
    ],
)
def test_the_latest_order_is_accepted_silently(kind, values, expected):
    made = kind(*values)
    assert {name: getattr(made, name) for name in expected} == expected
    assert replace(made) == made == copy.deepcopy(made)


def test_values_that_fit_no_order_get_the_error_of_the_latest():
    with pytest.raises(ValueError, match="fill_net must be one of"):
        RenderConfig("bicubic", "cpu", "auto", "half")
    with pytest.raises(TypeError, match="multiple values"):
        RenderConfig("bicubic", interpolation="lanczos")


def test_an_inserted_field_is_keyword_only_and_moves_no_other():
    @positional_fields("first second")
    @dataclass(frozen=True, slots=True, kw_only=True)
    class Later:
        first: int = 0
        inserted: int = 0
        second: int = 0

    assert Later(1, 2, inserted=3) == Later(first=1, second=2, inserted=3)
    assert list(inspect.signature(Later).parameters) == ["first", "second", "inserted"]
    assert Later.__match_args__ == ("first", "second")
    with pytest.raises(TypeError, match="at most 2 positional"):
        Later(1, 2, 3)


def test_to_toml_takes_a_section_and_its_prefix_as_in_the_first_release():
    section = PathConfig(max_crop=0.1, strength=HALF)
    written = tomllib.loads("[path]\n" + to_toml(section, "path"))
    assert written == {"path": tomllib.loads(to_toml(Config(path=section)))["path"]}
    assert tomllib.loads(to_toml(section)) == written["path"]


def test_a_report_takes_the_fields_of_the_first_release():
    shake = Shake(1.0, 0.5)
    with pytest.warns(OldNameWarning):
        report = Report("in.mp4", "out.mp4", 90, 2, 0, False, 0.8, 0.7, shake, shake, {}, ("late",))
    assert (report.frames, report.shots, report.mask, report.warnings) == (90, 2, None, ("late",))
    names = "source target frames shots unmeasured gyro_used crop_kept least_crop_kept shake_before shake_after seconds"
    assert Report(**{name: getattr(report, name) for name in names.split()}, warnings=("late",)) == report
