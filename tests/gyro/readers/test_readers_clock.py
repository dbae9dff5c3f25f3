"""No gap or stray timestamp decides a log's clock: its unit, origin, resolution or start, in files and in streams."""

import tempfile
from functools import cache
from pathlib import Path

import numpy as np
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from stabilize.gyro.estimate import synchronize
from stabilize.gyro.readers import ReadOptions, read_log
from stabilize.gyro.stream.samples import RateSeries
from stabilize.gyro.stream.tables import GyroTable
from tests.gyro.estimate import simulate

SCENE = simulate.Scene(motion="hand", duration_s=3.0, translate=False, features=40, offset_s=14.0)
HEADER = "time,gx (rad/s),gy (rad/s),gz (rad/s)\n"
# The sample rate, and how the logger writes a time. The unit is never stated, so the timestamps decide it too.
CLOCKS = {
    "whole ms": (200, lambda s: f"{round(1e3 * s)}"),
    "rounded ms": (416, lambda s: f"{int(1e3 * s)}"),
    "rounded seconds": (416, lambda s: f"{s:.3f}"),
    "ticks of 10 ms": (416, lambda s: f"{10 * int(100 * s)}"),
    "Unix ns": (200, lambda s: f"{1_700_000_000 * 10**9 + round(1e9 * s)}"),
}
STRAYS = {
    "zero": lambda stamp: "0",
    "torn": lambda stamp: stamp[1:],
    "extra digit": lambda stamp: "9" + stamp,
    "negative": lambda stamp: "-" + stamp,
}
# Places are fractions of the log. Too few rows before a gap are a stray start, so none lies in its first 1 %.
PLACES = st.sampled_from([0.0, 0.002, 1.0]) | st.floats(0, 1)
GAP_PLACES = st.just(0.01) | st.floats(0.01, 1)
DAMAGE = st.tuples(
    st.lists(st.tuples(GAP_PLACES, st.sampled_from([0.005, 0.055, 0.2, 0.6])), max_size=2),
    st.dictionaries(PLACES, st.sampled_from(list(STRAYS)), max_size=3),
)
AT_BOTH_ENDS = [(0.85, 0.055)], {0.0: "torn", 1.0: "extra digit"}
AROUND_A_GAP = [(0.5, 0.6)], {0.0: "zero", 0.4995: "zero"}
WITHIN_THE_VIDEO = [(0.4, 0.2), (0.6, 0.055)], {0.35: "torn", 0.5: "extra digit", 0.65: "zero"}


@cache
def clean_rows(clock):
    rate_hz, stamp = CLOCKS[clock]
    log = simulate.log(simulate.changed(SCENE, rate_hz=rate_hz))
    return [(stamp(s), ",".join(f"{x:.6f}" for x in rate)) for s, rate in zip(log.time_s, log.gyro_rad_s, strict=True)]


def damaged_text(clock, gaps=(), strays=None):
    rows = dict(enumerate(clean_rows(clock)))
    last = len(rows) - 1
    for row, kind in {round(place * last): kind for place, kind in (strays or {}).items()}.items():
        rows[row] = STRAYS[kind](rows[row][0]), rows[row][1]
    for place, duration_s in gaps:
        for row in range(round(duration_s * CLOCKS[clock][0])):
            rows.pop(round(place * last) + 1 + row, None)
    return HEADER + "".join(f"{stamp},{rate}\n" for stamp, rate in rows.values())


@cache
def read_file(text):
    with tempfile.TemporaryDirectory() as folder:
        (path := Path(folder) / "log.csv").write_text(text)
        return read_log(path)


def read_stream(text, piece_bytes=1500):
    """Return the samples of a stream, and the time of its first row."""
    rates, data = RateSeries(), text.encode()
    table = GyroTable(Path("log.csv"), ReadOptions(), rates.inbox, None)
    for first in range(0, len(data), piece_bytes):
        table.rows.add(data[first : first + piece_bytes])
        table.parse()
        rates.update()
    return rates, rates.first_s - table.log.lead_s


@cache
def clean_stream(clock):
    return read_stream(damaged_text(clock))


@cache
def tracks():
    return simulate.tracks(SCENE)


@cache
def synchronised(text):
    log = read_file(text)
    sync = synchronize(tracks(), log)
    return sync, sync.offset_s - log.start_s, log.origin_s


@pytest.mark.slow
@pytest.mark.parametrize("clock", CLOCKS)
@settings(max_examples=8, deadline=None, derandomize=True, database=None)
@given(DAMAGE)
@example(AT_BOTH_ENDS)
@example(AROUND_A_GAP)
def test_damage_leaves_the_clock_as_it_was(clock, damage):
    text, period_s = damaged_text(clock, *damage), 1 / CLOCKS[clock][0]
    # Where a tick holds several samples, one that is lost shifts the others of its tick.
    tolerance_s = 1.1 * period_s if clock == "ticks of 10 ms" else 1e-3
    clean, log = read_file(damaged_text(clock)), read_file(text)
    assert log.clock_std_s == pytest.approx(clean.clock_std_s, rel=0.02)
    assert len(log.time_s) == len(set(text.splitlines()[1:]) & set(damaged_text(clock).splitlines()))
    assert log.origin_s + log.start_s == pytest.approx(clean.origin_s + clean.start_s, abs=tolerance_s, rel=0)
    clean_s = dict(zip(map(bytes, clean.gyro_rad_s), clean.time_s + (clean.origin_s - log.origin_s), strict=True))
    rows = zip(map(bytes, log.gyro_rad_s), log.time_s, strict=True)
    error_s = np.abs([time_s - clean_s[key] for key, time_s in rows if key in clean_s])
    assert np.quantile(error_s, 0.98) < 1e-5 and error_s.max() < 0.011

    (clean_rates, clean_start_s), (rates, start_s) = clean_stream(clock), read_stream(text)
    assert start_s == pytest.approx(clean_start_s, abs=tolerance_s, rel=0) and not rates.has_restarted
    distance_s = np.abs(rates.time_s[:, None][::7] - clean_rates.time_s).min(axis=1)
    assert np.quantile(distance_s, 0.95) < 1e-4 and len(rates.time_s) > len(log.time_s) - 30


@pytest.mark.slow
@pytest.mark.parametrize("clock", CLOCKS)
@pytest.mark.ci_cases("whole ms", "ticks of 10 ms")
@settings(max_examples=4, deadline=None, derandomize=True, database=None)
@given(DAMAGE)
@example(AT_BOTH_ENDS)
@example(WITHIN_THE_VIDEO)
def test_a_damaged_log_has_the_synchronisation_of_the_clean_one(clock, damage):
    clean, _, clean_origin_s = synchronised(damaged_text(clock))
    sync, start_s, origin_s = synchronised(damaged_text(clock, *damage))
    assert clean.accepted and sync.accepted and sync.axes == "XYZ"
    assert sync.offset_s + (origin_s - clean_origin_s) == pytest.approx(clean.offset_s, abs=5e-4)
    assert start_s == pytest.approx(2.0, abs=3e-3 if CLOCKS[clock][0] == 416 else 5e-4)
    assert sync.focal_px == pytest.approx(clean.focal_px, rel=0.01)
    assert sync.readout_s == pytest.approx(clean.readout_s, abs=5e-4)


@pytest.mark.parametrize("count", [1, 6, 30])
def test_rows_of_zeros_above_the_samples_take_no_time(count):
    text = damaged_text("whole ms").replace(HEADER, HEADER + count * "0,0,0,0\n")
    assert read_file(text).start_s == pytest.approx(12.0) and read_stream(text[:3000])[1] == pytest.approx(12.0)


@pytest.mark.parametrize(("clock", "std_ms"), [("whole ms", 0), ("rounded ms", 0.58), ("rounded seconds", 0.58)])
def test_the_resolution_of_a_clock_is_its_error_and_a_gap_is_not(clock, std_ms):
    assert 1000 * read_file(damaged_text(clock, [(0.9, 0.055)])).clock_std_s == pytest.approx(std_ms, abs=0.01)


def test_a_counter_with_a_gap_is_not_taken_for_the_time():
    rows = [f"{i},{stamp},{rate}\n" for i, (stamp, rate) in enumerate(clean_rows("whole ms")) if i != 50]
    assert read_file("".join(rows)).rate_hz == pytest.approx(200)
