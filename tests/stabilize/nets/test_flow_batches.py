"""Flow networks give the same flow and the same motion however many pairs they take at once, and on any device.

STABILIZE_TEST_DEVICE names the device whose batches are compared with single pairs on the CPU.
"""

import copy
import os
from dataclasses import replace

import cv2
import numpy as np
import pytest

torch = pytest.importorskip("torch")

from stabilize.motion.sources import SOURCES  # noqa: E402
from stabilize.motion.tracking.tracks import follow_views  # noqa: E402
from stabilize.motion.tracking.view import prepare_view  # noqa: E402
from stabilize.nets.flow import ca_udhn, flownet2, gmflow, pwc, raft  # noqa: E402
from stabilize.nets.flow.estimator import FlowEstimator, flow_network  # noqa: E402

DEVICE = os.environ.get("STABILIZE_TEST_DEVICE", "cpu")
NETWORKS = {
    "pwc-small": lambda: flow_network("pwc-small"),
    "multigrid": lambda: flow_network("multigrid"),
    "raft-small": lambda: raft.Raft(raft.SMALL),
    "raft": lambda: raft.Raft(raft.LARGE),
    "pwc": pwc.Pwc,
    "gmflow": gmflow.GmFlow,
    "flownet2-s": lambda: flownet2.PairFlow(flownet2.FlowNetS()),
    "ca-udhn": ca_udhn.CaUdhn,
}


def frames(count):
    """A texture that moves by another step in each pair."""
    noise = np.random.default_rng(0).integers(0, 256, (50, 60), np.uint8)
    world = cv2.resize(noise, None, fx=4, fy=4, interpolation=cv2.INTER_CUBIC)
    corners = np.cumsum([(1 + index % 3, 3 - index % 4) for index in range(count)], axis=0)
    return [world[y : y + 128, x : x + 160].copy() for x, y in corners]


@pytest.mark.slow
@pytest.mark.ci_cases("pwc-small", "multigrid", "raft-small")
@pytest.mark.parametrize("name", NETWORKS)
def test_a_batch_gives_the_flow_of_its_single_pairs(name, monkeypatch):
    if DEVICE == "cuda" and not torch.cuda.is_available():
        pytest.skip("PyTorch finds no CUDA device")
    torch.manual_seed(0)
    network, images = NETWORKS[name]().eval(), frames(4)
    single = np.array(FlowEstimator(copy.deepcopy(network)).along(images))
    monkeypatch.setattr(FlowEstimator, "_pairs_per_call", lambda *_: 2)  # a CPU would take one pair at a time
    together = np.array(FlowEstimator(network, DEVICE).along(images))
    assert together.shape == (3, 2, 128, 160, 2)
    assert np.abs(together - single).mean() < 0.01 * np.abs(single).mean()


@pytest.mark.slow
def test_tracks_along_dense_flow_do_not_depend_on_the_batch_size():
    views, source = [prepare_view(shown) for shown in enumerate(frames(6))], SOURCES["pwc-small"]
    single, together = (
        list(follow_views(views, replace(source, needs=replace(source.needs, batch=size)), "cpu")) for size in (1, 4)
    )
    for one, other in zip(single[1:], together[1:], strict=True):
        np.testing.assert_array_equal(one.matches.points, other.matches.points)
        np.testing.assert_array_equal(one.corners.origin, other.corners.origin)
        assert np.mean(other.corners.origin >= 0) > 0.5


@pytest.mark.slow
def test_a_batch_that_runs_out_of_memory_is_divided(monkeypatch):
    network, images, sizes = flow_network("pwc-small"), frames(5), []
    single, flow = np.array(FlowEstimator(network).along(images)), network.flow

    def flow_with_room_for(pairs):
        def limited_flow(first, second):
            result = flow(first, second)
            sizes.append(len(result))
            if len(result) > pairs:
                raise torch.OutOfMemoryError
            return result

        monkeypatch.setattr(network, "flow", limited_flow)
        return FlowEstimator(network).along(images)

    monkeypatch.setattr(FlowEstimator, "_pairs_per_call", lambda *_: 4)
    np.testing.assert_allclose(flow_with_room_for(2), single, atol=0.01)
    assert sizes == [4, 2, 2, 2, 2]
    with pytest.raises(torch.OutOfMemoryError):
        flow_with_room_for(0)
