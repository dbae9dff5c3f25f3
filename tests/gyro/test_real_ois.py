"""A run that a phone recorded with OIS, on every route. The phone states its camera, and logs its lens's motion."""

import json
from itertools import islice

import av
import numpy as np
import pytest

from benchmarks.tracks import track_acceleration
from stabilize.cli.boundary import run
from stabilize.notes.note import notes_of_kind
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_run
from stabilize.settings.options.calls import with_options
from tests.gyro import dvs_recording as dvs
from tests.recordings import NO_TEST_DATA, TEST_DATA

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)]
FRAMES, RUNNING = 160, slice(115, 160)


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    """The start of the recording at half its size, with its timestamps."""
    file = tmp_path_factory.mktemp("ois") / "run.mp4"
    with av.open(str(dvs.VIDEO)) as source, av.open(str(file), "w") as output:
        stream = output.add_stream(
            "libx264", 60, {"crf": "14", "preset": "ultrafast"}, width=dvs.WIDTH, height=dvs.HEIGHT
        )
        stream.time_base = stream.codec_context.time_base = source.streams.video[0].time_base
        for frame in islice(source.decode(video=0), FRAMES):
            output.mux(stream.encode(frame))
        output.mux(stream.encode())
    return file


@pytest.fixture(scope="module")
def input_px(video):
    return track_acceleration(video, part=RUNNING).mean_px


def synchronised(capsys, *words):
    assert run(["gyro", "sync", *map(str, words), "--json"]) == 0
    return json.loads(capsys.readouterr().out)


@pytest.mark.exhaustive  # `live_alone` and the quality gate depend on the logged lens too
def test_the_logged_lens_explains_what_the_gyro_leaves(video, capsys):
    facts = synchronised(capsys, video, dvs.GYRO)
    assert facts["residual_with_ois_px"] < facts["residual_px"] / 5
    assert facts["readout_s"] == pytest.approx(dvs.READOUT_S, abs=0.002)
    assert facts["focal_px"] == pytest.approx(dvs.FOCAL_PX, rel=0.05)


def test_the_estimated_lens_moves_as_the_logged_one(video, tmp_path, capsys):
    facts = synchronised(capsys, video, dvs.write_rates(tmp_path / "rates.csv"), "--save-ois", tmp_path / "ois.csv")
    assert facts["residual_with_ois_px"] < 0.6 * facts["residual_px"]
    table = np.loadtxt(tmp_path / "ois.csv", delimiter=",", skiprows=1)
    frame_s = np.loadtxt(dvs.FRAMES)[2 : FRAMES - 2, 0] * 1e-9 + dvs.READOUT_S / 2
    estimated_px = np.diff([np.interp(frame_s, table[:, 0], axis) for axis in table[:, 1:].T]).T
    logged_px = np.diff(dvs.ois_counts(frame_s) * dvs.PX_PER_COUNT, axis=0)
    assert np.linalg.norm(estimated_px - logged_px) < 0.35 * np.linalg.norm(logged_px)


def evidence_from_rates(folder, **options):
    """Solve a part of the recording from its rates alone, given the true camera."""
    camera = {"focal": 2 * dvs.FOCAL_PX, "gyro_axes": "yxz", "readout": 1000 * dvs.READOUT_S, "gyro_start": 0.005}
    config = with_options(None, flow="none", **(camera | options))
    request = RunRequest(gyro=dvs.write_rates(folder / "g.csv"))
    return solve_run(Run(plan_run(dvs.VIDEO, config, request))).solution.evidence


def test_a_few_seconds_reveal_the_lens_although_translation_could_explain_it(tmp_path):
    """Otherwise the log alone removes the shake a second time, and the output vibrates more than the input."""
    assert evidence_from_rates(tmp_path, end=4).gyro_sync.ois == "estimated"


@pytest.mark.parametrize(("axes", "warnings"), [("yxz", 0), ("Xyz", 1)], ids=["true", "turned"])
@pytest.mark.ci_cases("true")
def test_the_estimated_lens_contradicts_only_wrong_axes(tmp_path, axes, warnings):
    """In these two seconds, its errors look like a sensor that is turned by 7 degrees, or a 14 % longer lens."""
    notes = evidence_from_rates(tmp_path, start=4, end=6, gyro_axes=axes).notes
    assert len(notes_of_kind(notes, "gyro_contradicted")) == warnings


@pytest.mark.exhaustive
def test_the_estimated_lens_does_not_excuse_a_wrong_focal_length(tmp_path):
    notes = evidence_from_rates(tmp_path, start=2, end=4, focal=1.5 * 2 * dvs.FOCAL_PX).notes
    assert ["--focal" in note for note in notes_of_kind(notes, "gyro_contradicted")] == [True]


ROUTES = {  # the command, and the largest fraction of the input's acceleration that may remain
    "fused": ("run", 0.2),
    "alone": ("run --flow none", 0.3),
    "live": ("live", 0.5),
    "live_alone": ("live --flow none", 0.5),
}


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.ci_cases("live_alone")  # The quality gate runs the offline solver, with and without the image.
def test_the_vibration_goes(video, input_px, tmp_path, route):
    (command, *options), output = ROUTES[route][0].split(), tmp_path / "out.mkv"
    assert (
        run([command, str(video), *options, "--gyro", str(dvs.GYRO), "-o", str(output), "--codec", "ffv1", "-q"]) == 0
    )
    assert track_acceleration(output, part=RUNNING).mean_px < ROUTES[route][1] * input_px
