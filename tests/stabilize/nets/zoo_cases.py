"""The published networks that have reference vectors in the test data, and how to compute each vector."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
import torch

from stabilize.nets.fill.difrint import difrint
from stabilize.nets.fill.fusta import flow_error, fusta, warp_to_output
from stabilize.nets.flow.ca_udhn import ca_udhn
from stabilize.nets.flow.estimator import NETWORKS
from stabilize.nets.interpolation.flavr import flavr
from stabilize.nets.interpolation.rife import rife
from stabilize.nets.interpolation.rrin import rrin
from stabilize.nets.path import stabnet
from stabilize.nets.path.dut import keypoints, mesh_motion, propagation, select_peaks, smoother
from stabilize.nets.restoration.edvr import edvr
from stabilize.nets.restoration.nafssr import nafssr
from tests.recordings import TEST_DATA
from tests.stabilize.nets.formula import Gain

ZOO = TEST_DATA / "nets" / "zoo"
PAIR = "img0", "img1"
ROOT = float(np.sqrt(2))  # the usual gain before half of the values become 0
type Vectors = Mapping[str, np.ndarray]
type Answers = Iterator[tuple[str, Any]]  # names of vectors, and what our network says instead


@dataclass(frozen=True)
class Case:
    """A network, and what it is to be asked."""

    folder: str
    name: str
    """In `shapes.json`."""
    build: Callable[[dict[str, Any]], Any]
    answers: Callable[[Any, Vectors], Answers]
    gain: Gain = lambda name: 1.0
    change: Callable[[dict[str, Any]], None] = lambda weights: None
    """The exceptions from the formula, in place."""
    unused: str | None = None
    """What the names of tensors contain that the original has and does not use."""
    slow: bool = False


def pictures(array: np.ndarray) -> Any:
    """(n, h, w, c) of bytes as (n, c, h, w)."""
    return torch.tensor(array).permute(0, 3, 1, 2).float()


def flownet2(part: str, published: str) -> Case:
    def answers(net: Any, vectors: Vectors) -> Answers:
        first, second = pictures(vectors["images"]).split(1)
        yield published, net.flow(first, second)

    return Case("flownet2", published, NETWORKS[part], answers, lambda name: ROOT, slow=True)


def interpolation(version: str) -> Case:
    def change(weights: dict[str, Any]) -> None:
        for name, tensor in weights.items():
            if name.endswith("beta"):
                weights[name] = 0.3 + 0.1 * np.sqrt(tensor.shape[1]) * tensor

    def answers(net: Any, vectors: Vectors) -> Answers:
        first, second = (pictures(vectors[name][None]) / 255 for name in PAIR)
        whole = version in ("v4.25", "v4.6")
        every = np.s_[...] if whole else np.s_[..., ::2, ::2]
        yield f"{version}_t0.5_scale1.0_out", net(first, second, 0.5)[every]
        if whole:
            yield f"{version}_t0.25_scale1.0_out", net(first, second, 0.25)
        if version == "v4.25":
            square = [np.pad(vectors[name][:, :128], ((0, 128), (0, 128), (0, 0)), "symmetric") for name in PAIR]
            found = net(*(pictures(one[None]) / 255 for one in square), 0.5, scale=0.5)
            yield f"{version}_t0.5_scale0.5_out", found[..., ::4, ::4]

    return Case("rife", version, rife, answers, change=change, slow=version != "v4.6")


def homography() -> Case:
    def change(weights: dict[str, Any]) -> None:
        for name in ("fc.weight", "genMask.13.weight"):
            weights[name] *= 4

    def answers(net: Any, vectors: Vectors) -> Answers:
        x, y, width, height = vectors["patch_xywh"].tolist()
        patch = slice(y, y + height), slice(x, x + width)
        first, second = (net.masked(pictures(vectors[name][None]), patch) for name in ("img1_rgb", "img2_rgb"))
        yield "patch2_masked_feature", second
        yield "offsets_x", net.offsets(first, second).reshape(1, 8)
        yield "H_mat", net.homography(first, second, patch)

    return Case("ca-udhn", "resnet34", ca_udhn, answers, change=change, slow=True)


def full_frame_by_interpolation() -> Case:
    def answers(net: Any, vectors: Vectors) -> Answers:
        frames = (pictures(vectors["frames"]) / 255).split(1)
        yield "flow_f2_f0", net.flow(frames[2], frames[0])
        yield "I_int", net.between(frames[0], frames[2])
        yield "fhat", net(frames[0], frames[2], frames[1])

    def gain(name: str) -> float:
        return 1.25 if name.startswith("pwc") else ROOT

    return Case("difrint", "DIFNet2", difrint, answers, gain, slow=True)


def full_frame_by_fusion() -> Case:
    def answers(net: Any, vectors: Vectors) -> Answers:
        frames, flows = pictures(vectors["frames"]) / 255, ("F_n_to_k", "F_k_to_n", "F_kprime_to_k")
        to_key, from_key, back = (torch.tensor(vectors[name]).float() for name in flows)
        features = net.spatialFeatureNetwork(frames)
        yield "feat_frame0", features[:1, ::4]
        wide = torch.nn.functional.pad(back, (256,) * 4, mode="replicate")
        seen = warp_to_output(features, to_key, wide, 256)
        told = torch.cat([seen[:1], flow_error(to_key, from_key, wide)[:1], seen[2:3]], dim=1)
        yield "agg_in_frame0_ch", told[:, [0, 5, 31, 32, 33, 34, 50, 66], 232:-232, 232:-232]
        yield "out_fov0_no_seamless", net(frames, to_key, from_key, back)

    def gain(name: str) -> float:
        return 1.0 if "mask_conv2d" in name or "spatial" in name else 1.4

    return Case("fusta", "AdaCoFNet", fusta, answers, gain, unused="batch_norm2d", slow=True)


def stabiliser() -> Iterator[Case]:
    def points(net: Any, vectors: Vectors) -> Answers:
        score = net(torch.tensor(vectors["gray"])[:, None] / 255)
        yield "rfdet_score", score[:, 0]
        yield "rfdet_processed", select_peaks(score)[:, 0]

    def motion(net: Any, vectors: Vectors) -> Answers:
        names = ("mp_kp_yx", "mp_flow_xy", "mp_homography")
        place, flow, H = (torch.tensor(vectors[name]).float() for name in names)
        yield "mp_grid_motion", -mesh_motion(net, place.flip(1), flow, H, (128, 192))[None]

    def scale(weights: dict[str, Any]) -> None:
        weights["scale.bias"] += 0.5
        weights["scale.weight"] *= 0.2

    def smooth(net: Any, vectors: Vectors) -> Answers:
        path = torch.tensor(vectors["smoother_path"])
        yield "smoother_out_repeat50", net.smoothed(path)[None]
        yield "smoother_out_repeat20", net.smoothed(path, 20)[None]

    yield Case("dut", "RFDet", keypoints, points)
    yield Case("dut", "MotionPro", propagation, motion, lambda name: ROOT)
    yield Case("dut", "Smoother", smoother, smooth, lambda name: ROOT, change=scale)


def online_stabiliser() -> Case:
    def gain(name: str) -> float:
        return 0.02 * ROOT if name == "regressor.6.weight" else ROOT if name.startswith("regressor") else 1.0

    def answers(net: Any, vectors: Vectors) -> Answers:
        masks = vectors["masks_low"].repeat(16, 1).repeat(16, 2)
        frames = torch.tensor(vectors["gray_low"].repeat(4, 1).repeat(4, 2)) / 255 - 0.5
        vertices = net(torch.cat([torch.tensor(masks).float(), frames])[None])
        yield "vertices", vertices
        x, y = stabnet.sampling_grid(vertices)
        yield "x_map", x[0, ::4, ::4]
        yield "y_map", y[0, ::4, ::4]
        picture, black = stabnet.sample_frames(frames[-1:], x, y)
        yield "black", black[0, ::2, ::2]
        yield "out", picture[0, ::2, ::2]

    return Case("stabnet", "stabNet", stabnet.stabnet, answers, gain, unused="logits", slow=True)


def restoration(name: str, frames: str) -> Case:
    def change(weights: dict[str, Any]) -> None:
        for key in weights:
            if any(part in key for part in ("resblock", "feature_extraction", "reconstruction")):
                weights[key] *= 0.5
        weights["conv_last.weight"] *= 0.3

    def answers(net: Any, vectors: Vectors) -> Answers:
        yield name, net(pictures(vectors[frames])[None] / 255)

    return Case("edvr", name, edvr, answers, lambda key: ROOT, change=change, slow=True)


def residue_refinement() -> Case:
    def change(weights: dict[str, Any]) -> None:
        for part, factor in {"Flow_L": 4, "refine_flow": 4, "Mask": 4, "final": 0.3}.items():
            weights[f"{part}.last.weight"] *= factor

    def answers(net: Any, vectors: Vectors) -> Answers:
        padded = (np.pad(vectors[name], ((0, 6), (0, 3), (0, 0)), "edge")[None] for name in PAIR)
        first, second = (pictures(one) / 255 for one in padded)
        for time in (0.25, 0.5):
            yield f"process_t{time}", net.mixed(first, second, time)[..., :90, :125]
            yield f"out_t{time}", net(first, second, time)[..., :90, :125]

    return Case("rrin", "Net", rrin, answers, lambda name: ROOT, change=change, slow=True)


def interpolation_without_flow(name: str, published: str) -> Case:
    def answers(net: Any, vectors: Vectors) -> Answers:
        for i, picture in enumerate(net(pictures(vectors["frames"])[None] / 255)[0]):
            yield f"{published}_out{i}", picture[None]

    def gain(name: str) -> float:
        return 1.0 if "attn_layer" in name else ROOT

    return Case("flavr", name, flavr, answers, gain, slow=True)


def both_eyes(name: str, whole: str, step: int) -> Case:
    def change(weights: dict[str, Any]) -> None:
        weights["up.0.weight"] *= 0.3

    def answers(net: Any, vectors: Vectors) -> Answers:
        eyes = pictures(np.stack([vectors["left_rgb"], vectors["right_rgb"]])) / 255
        yield whole, net(eyes).flatten(0, 1)[None, :, ::step, ::step]
        yield f"{name}_crop32x48", net(eyes[..., :32, :48]).flatten(0, 1)[None, :, ::2, ::2]

    return Case("nafssr", name, nafssr, answers, change=change, slow=name != "T_4x")


CASES = (
    flownet2("flownet2", "FlowNet2"),
    flownet2("flownet2-s", "FlowNet2S"),
    flownet2("flownet2-sd", "FlowNet2SD"),
    flownet2("flownet2-c", "FlowNet2C"),
    homography(),
    full_frame_by_interpolation(),
    full_frame_by_fusion(),
    *stabiliser(),
    online_stabiliser(),
    restoration("EDVR_M_x4", "frames"),
    restoration("EDVR_M_hrin_predeblur", "frames_hr"),
    residue_refinement(),
    interpolation_without_flow("n_outputs1", "n1"),
    interpolation_without_flow("n_outputs3", "n3"),
    both_eyes("T_4x", "T_4x_strided2", 2),
    both_eyes("S_2x", "S_2x", 1),
    *map(interpolation, ("v4.25", "v4.25.lite", "v4.26.heavy", "v4.6")),
)
