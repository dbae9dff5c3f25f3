"""`encode.encoder`: options against FFmpeg's tables, the real fallback, and the success path with stand-ins."""

import gc
from dataclasses import replace
from fractions import Fraction
from itertools import product
from typing import get_args

import av
import numpy as np
import pytest

from stabilize.errors import OutputError, UsageError
from stabilize.settings import EncodeConfig
from stabilize.settings.values import EncoderName
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.codecs import ENCODERS
from stabilize.video.encode.encoder import FrameEncoder
from stabilize.video.encode.hardware import FAMILIES, built_in_encoders, to_hardware
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.segments import SegmentWriter, join_segments
from stabilize.video.ffmpeg_log import DeviceError, device_errors
from stabilize.video.pixel_formats import planar_format
from stabilize.video.probe import probe
from tests.stabilize.note_kinds import graded
from tests.stabilize.video.clipmaker import raw, write
from tests.stabilize.video.devices import OPTIONS, Devices
from tests.stabilize.video.hdr_clip import write_hdr10
from tests.stabilize.video.transcoding import exact_times, rewrite

ALL = [f"{codec}_{name}" for name, family in FAMILIES.items() for codec in family.formats]


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write(tmp_path_factory.mktemp("plain") / "in.mp4")


@pytest.fixture(scope="module")
def hdr10(tmp_path_factory):
    return write_hdr10(tmp_path_factory.mktemp("hdr") / "in.mp4")


@pytest.fixture
def devices(monkeypatch):
    return Devices().install(monkeypatch)


def translated(info, library, preset=None, **config):
    codec, family = library.split("_")
    return to_hardware(plan_output(info, "out.mkv", EncodeConfig(codec=codec, **config)).encoding, family, preset)


def test_setting_lists_every_encoder():
    assert set(get_args(EncoderName)) == {"software", "auto", *FAMILIES, *ALL}


@pytest.mark.slow_after_first
@pytest.mark.parametrize("library", built_in_encoders())
def test_options_and_pixel_formats_are_in_the_tables_of_ffmpeg(clip, library):
    (codec, family), info = library.split("_"), probe(clip)
    context, software = av.CodecContext.create(library, "w"), ENCODERS[codec]
    table = {option.name: option for option in (*context.supported_options.generic, *context.supported_options.private)}
    formats = FAMILIES[family].formats[codec]
    assert set(formats) <= {pix_fmt.name for pix_fmt in context.codec.video_formats}
    rates = [{"crf": 1}, {"crf": software.crf_range[1]}, {"bitrate": "10k"}, {"bitrate": software.bit_rate_max}]
    cases = [*product(formats, [{}, *rates] if software.crf else [{}])]
    cases += [("nv12", {"preset": preset}) for preset in software.presets]
    for pix_fmt, config in cases:
        encoding = translated(info, library, pix_fmt=planar_format(pix_fmt), **config)
        assert encoding.pix_fmt == pix_fmt
        for name, value in encoding.options.items():
            option = table[name]
            is_named = value.lstrip("+") in {choice.name for choice in option.choices}
            assert is_named or option.min <= float(value) <= option.max, (name, value)


@pytest.mark.parametrize(
    "library, config, expected",
    [
        ("h264_nvenc", {}, {"cq": "18", "b": "0", "preset": "p4", "profile": "high", "bf": "0", "g": "250"}),
        ("av1_nvenc", {"preset": "8"}, {"cq": "24", "preset": "p4"}),
        ("hevc_nvenc", {"preset": "p7", "bitrate": "8M"}, {"b": "8000000", "rc": "vbr", "preset": "p7"}),
        ("hevc_qsv", {"crf": 23, "preset": "ultrafast"}, {"global_quality": "23", "preset": "veryfast"}),
        ("av1_qsv", {"crf": 63}, {"global_quality": "51"}),
        ("av1_amf", {"preset": "0"}, {"qp_i": "96", "qp_p": "96", "quality": "quality"}),
        ("hevc_videotoolbox", {"pix_fmt": "yuv420p10le"}, {"global_quality": str(65 * 118), "profile": "main10"}),
        ("prores_videotoolbox", {}, {"profile": "hq"}),
    ],
)
def test_settings_are_translated(clip, library, config, expected):
    assert expected.items() <= translated(probe(clip), library, **config).options.items()


# The limits of levels 4.1, 5.1 and 6.1 in the high tier (ITU-T H.265, table A.9)
@pytest.mark.parametrize(
    "size, rate_hz, limit", [((1920, 1080), 60, 50e6), ((1920, 1080), 120, 160e6), ((7680, 4320), 30, 480e6)]
)
def test_constant_quality_of_nvenc_may_use_the_bit_rate_of_its_level(clip, size, rate_hz, limit):
    software = replace(plan_output(probe(clip), "out.mkv", EncodeConfig(codec="hevc")).encoding, size=size)
    options = to_hardware(software, "nvenc", None, rate_hz).options
    assert options["tier"] == "high" and 0.9 * limit < int(options["maxrate"]) < limit


def test_the_warning_that_explains_a_failure_is_shown():
    with pytest.raises(DeviceError, match=r"^10 bit encode not supported: No capable devices found$"), device_errors():
        av.logging.log(av.logging.WARNING, "mp4", "of no concern\n")
        av.logging.log(av.logging.WARNING, "h264_nvenc", "10 bit encode not supported\n")
        av.logging.log(av.logging.FATAL, "h264_nvenc", "No capable devices found\n")
        raise av.FFmpegError(22, "Invalid argument")


def test_auto_on_this_machine_prints_no_log_and_falls_back_to_the_default_output(clip, tmp_path, capfd):
    writer = rewrite(clip, tmp_path / "auto.mp4", encoder="auto")
    assert capfd.readouterr().err == ""
    assert exact_times(tmp_path / "auto.mp4") == exact_times(clip)
    if writer.plan.encoding.encoder.is_hardware:
        return
    assert graded(writer.warnings) == [("software_encoder", "note")]
    assert replace(writer.plan.encoding, notes=()) == plan_output(probe(clip), "out.mp4").encoding
    for library in (name for name in built_in_encoders() if name.startswith("h264")):
        assert any(library in sentence for sentence in writer.plan.details)
        with pytest.raises(OutputError, match=rf"{library} cannot encode 96x64 nv12 on this machine \(.+\); check"):
            plan_output(probe(clip), "out.mp4", EncodeConfig(encoder=library))


@pytest.mark.parametrize(
    "config, message",
    [
        ({"encoder": "hevc_nvenc", "codec": "h264"}, "does not write --codec h264: use --encoder nvenc"),
        ({"encoder": "nvenc", "codec": "vp9"}, "nvenc cannot encode vp9; add --codec with one of h264, hevc, av1"),
        ({"encoder": "h264_qsv"}, "cannot encode yuv420p10le without loss; add --codec hevc, .* --pix-fmt"),
        ({"encoder": "qsv", "preset": "p4"}, "hevc_qsv has no preset 'p4'"),
        ({"encoder": "auto", "preset": "p4"}, "hevc has no preset 'p4'"),
        ({"encoder": "nvenc", "crf": 0}, "no lossless mode"),
        ({"encoder": "prores_videotoolbox"}, "mp4 container cannot hold prores"),
    ],
)
def test_settings_that_do_not_fit_are_refused(hdr10, config, message):
    with pytest.raises(UsageError, match=message):
        plan_output(probe(hdr10), "out.mp4", EncodeConfig(**config))


def test_auto_takes_the_first_encoder_that_works_and_loses_nothing(clip, hdr10, devices):
    devices.families = "qsv", "amf"
    plan = plan_output(probe(clip), "out.mp4", EncodeConfig(encoder="auto"))
    assert graded(plan.warnings) == [("hardware_encoder", "note")] and "h264_qsv" in plan.warnings[0]
    deep = plan_output(probe(hdr10), "out.mp4", EncodeConfig(encoder="auto", codec="h264")).encoding
    assert (deep.encoder.library, deep.pix_fmt) == ("libx264", "yuv420p10le")
    asked = plan_output(probe(hdr10), "out.mp4", EncodeConfig(encoder="auto", codec="h264", pix_fmt="nv12")).encoding
    assert (asked.encoder.library, asked.pix_fmt) == ("h264_qsv", "nv12")


@pytest.mark.parametrize(
    "fault, reason",
    [
        ({"pix_fmt": "yuv420p"}, "reduces the frames to yuv420p"),
        ({"size": (96, 66)}, "changes the size to 96x66"),
        ({"full_range": True}, "wrong colour range"),
    ],
)
def test_trial_notices_what_a_driver_changes_silently(hdr10, devices, fault, reason):
    devices.faults = fault
    with pytest.raises(OutputError, match=reason):
        plan_output(probe(hdr10), "out.ts", EncodeConfig(encoder="h264_nvenc"))


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "codec, suffix", [("hevc", ".mp4"), ("hevc", ".ts"), ("h264", ".mkv"), ("av1", ".mp4"), ("av1", ".webm")]
)
def test_hdr10_and_bit_depth_are_kept(hdr10, devices, tmp_path, codec, suffix):
    target = tmp_path / f"out{suffix}"
    writer = rewrite(hdr10, target, encoder="nvenc", codec=codec)
    before, after = probe(hdr10).video, probe(target).video
    assert devices.opened[-1].pix_fmt == "p010le" and not any("HDR" in text for text in writer.warnings)
    assert (after.codec, after.layout, after.colour.transfer) == (codec, before.layout, before.colour.transfer)
    assert after.hdr.light_level == before.hdr.light_level
    assert np.allclose(after.hdr.primaries, before.hdr.primaries, rtol=0, atol=1)
    assert np.allclose(after.hdr.luminance, before.hdr.luminance, rtol=0, atol=1)
    assert (b"hvc1" in target.read_bytes()) == ((codec, suffix) == ("hevc", ".mp4"))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("pix_fmt", ["yuv420p", "yuvj420p", "yuv420p10le", "yuv422p10le", "gray", "gray10le"])
def test_samples_reach_the_device_unchanged(devices, tmp_path, pix_fmt):
    devices.faults = {"options": {"preset": "ultrafast", "qp": "0"}}
    source = write(tmp_path / "in.mkv", pix_fmt=pix_fmt, frames=2)
    rewrite(source, tmp_path / "out.mkv", encoder="nvenc")
    for before, after in zip(read_frames(source), read_frames(tmp_path / "out.mkv"), strict=True):
        assert all(map(np.array_equal, before.planes, after.planes, strict=True))
        assert all((plane == 1 << after.layout.bits - 1).all() for plane in after.planes[len(before.planes) :])


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix", [".mov", ".avi", ".nut", ".flv", ".3gp"])
def test_other_containers_and_odd_sizes(devices, tmp_path, suffix):
    source = raw(tmp_path / "in.nut", "yuv420p", size=(49, 33))
    assert rewrite(source, tmp_path / f"out{suffix}", encoder="auto").plan.encoding.encoder.is_hardware
    assert [frame.size for frame in read_frames(tmp_path / f"out{suffix}")] == [(48, 32)] * 4


def test_variable_rate_survives_a_driver_that_rounds_timestamps(devices, tmp_path, monkeypatch):
    set_times = FrameEncoder._set_times

    def rounded(self, packets):
        for packet in packets:
            packet.pts, packet.dts = packet.pts // 11 * 11, None
        return set_times(self, packets)

    monkeypatch.setattr(FrameEncoder, "_set_times", rounded)
    pts = [0, 33_337, 50_001, 140_003, 173_335, 206_669]
    source = write(tmp_path / "in.mp4", pts=pts, frames=len(pts), time_base=Fraction(1, 10**6))
    rewrite(source, tmp_path / "out.mp4", encoder="nvenc")
    assert exact_times(tmp_path / "out.mp4") == exact_times(source)


def write_segment(file, plan, frames):
    with SegmentWriter(file, plan) as writer:
        for frame in frames:
            writer.write(replace(frame, buffer=None))
    return writer


@pytest.mark.slow
def test_segments_are_joined_and_release_their_sessions(clip, devices, tmp_path):
    info, config, frames = probe(clip), EncodeConfig(encoder="auto"), list(read_frames(clip))
    plan, files = plan_output(info, tmp_path / "out.mp4", config), [tmp_path / "0", tmp_path / "1"]
    gc.collect()
    encoders = sum(type(one) is FrameEncoder for one in gc.get_objects())
    writers = [write_segment(files[0], plan, frames[:5]), write_segment(files[1], plan, frames[5:])]
    assert writers and sum(type(one) is FrameEncoder for one in gc.get_objects()) == encoders
    assert graded(join_segments(info, files, plan.target, config)) == [("hardware_encoder", "note")]
    assert exact_times(plan.target) == exact_times(clip)
    devices.families = ()
    devices.restart()
    with pytest.raises(UsageError, match=r"encoder differs .*h264_nvenc, not libx264"):
        join_segments(info, files, tmp_path / "other.mp4", config)


@pytest.mark.parametrize("change", [{"families": ()}, {"faults": {"options": OPTIONS["h264"] | {"level": "5"}}}])
def test_worker_with_other_hardware_fails_before_it_renders(clip, devices, tmp_path, change):
    plan = plan_output(probe(clip), "out.mp4", EncodeConfig(encoder="auto"))
    vars(devices).update(change)
    with pytest.raises(OutputError, match="h264_nvenc worked at the start of the run, but not here"):
        write_segment(tmp_path / "0", plan, [])
    assert not list(tmp_path.iterdir())


def test_an_absent_encoder_is_not_blamed_on_the_driver(clip, monkeypatch):
    monkeypatch.setattr("av.codecs_available", av.codecs_available - {"h264_nvenc"})
    with pytest.raises(OutputError, match="h264_nvenc is not in this build of PyAV; use --encoder auto"):
        plan_output(probe(clip), "out.mp4", EncodeConfig(encoder="nvenc"))
