"""The command line understands what users of FFmpeg and of other tools type."""

import json

import av
import pytest

SAME = [
    ("-ss 1:05 -to 70", "--start 65 --end 70"),
    ("-t 5 -ss 1:05", "--start 65 --end 70"),
    ("-c:v libx265 -crf 22 -preset veryfast", "--codec hevc --crf 22 --encoder-preset veryfast"),
    ("-vcodec hevc_nvenc -b:v 8M -pix_fmt yuv420p", "--encoder hevc_nvenc --bitrate 8M --pix-fmt yuv420p"),
    ("--preset walk --preset=slow", "--preset walk --encoder-preset slow"),
    ("-an -r 24 -s 1280x720", "--no-audio --fps 24 --output-size 1280x720"),
    ("--gyro-columns -ss", "--gyro-columns=-ss"),
    ("-i in.mp4 -qo out.mp4", "in.mp4 -q -o out.mp4"),
    ("-i in.mp4 other.mp4 --output=out", "in.mp4 other.mp4 -o out"),
    ("-- -ss", ""),
]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("theirs, ours", SAME)
def test_ffmpegs_spellings_give_the_same_settings(theirs, ours, cli):
    result = cli("run", "--print-config", *theirs.split())
    assert result.code == 0, result.err
    assert result == cli("run", "--print-config", *ours.split())


@pytest.mark.parametrize(
    "words, named",
    [("run -t 5 -to 7", "--duration"), ("run -t 0", "--duration"), ("batch -ss 5", "--start")],
)
def test_what_cannot_be_translated_is_refused(words, named, cli):
    result = cli(*words.split(), "--print-config")
    assert result.code == 2 and named in result.err


def test_a_second_video_after_i_is_never_replaced(cli, clip, content):
    other = clip.with_name("other.mp4")
    other.write_bytes(clip.read_bytes())
    before = content(clip.parent)
    result = cli("run", "-i", clip, other, "-y")
    assert result.code == 2 and "-o" in result.err
    assert content(clip.parent) == before


@pytest.mark.parametrize("words", ["", "run", "gyro sync"])
def test_help_is_a_command(words, cli):
    assert cli("help", *words.split()) == cli(*words.split(), "--help")


@pytest.mark.slow
def test_a_run_without_audio_into_a_new_folder(cli, clip, tmp_path):
    result = cli("run", "-i", clip, "-an", "-o", f"{tmp_path / 'new'}/", "--json")
    assert result.code == 0, result.err
    assert "audio" not in str(json.loads(result.out)["warnings"]).replace(str(tmp_path), "")
    with av.open(tmp_path / "new" / "clip_stabilized.mp4") as output:
        assert [stream.type for stream in output.streams] == ["video"]


@pytest.mark.slow
def test_the_stages_write_into_an_existing_folder(cli, clip, tmp_path):
    assert cli("analyze", clip, "-o", tmp_path).code == 0
    assert cli("solve", tmp_path / "clip_motion.npz", "-o", clip.parent).code == 0
    assert cli("render", clip, "--path", clip.with_name("clip_path.npz"), "-o", tmp_path).code == 0
    assert (tmp_path / "clip_stabilized.mp4").is_file()


def test_info_plans_a_folder_and_no_audio_without_writing(cli, clip, tmp_path):
    facts = json.loads(cli("info", clip, "-o", f"{tmp_path / 'new'}/", "--no-audio", "--json").out)
    assert facts["output"]["path"] == str(tmp_path / "new" / "clip_stabilized.mp4")
    assert [track["kept"] for track in facts["tracks"]] == [False]
    assert not (tmp_path / "new").exists()


@pytest.mark.slow
def test_exporting_a_video_writes_the_editors_file(cli, clip, tmp_path):
    assert cli("export", clip, "-o", tmp_path / "clip.mlt").code == 0
    assert "<mlt" in (tmp_path / "clip.mlt").read_text()


@pytest.mark.parametrize("flag", ["--watch", "--json", "--join"])
def test_tuning_a_batch_refuses_what_it_cannot_show_before_any_work(flag, cli, clip, tmp_path):
    done = cli("batch", clip, "-o", tmp_path / "out", "--tune", "--no-browser", flag)
    assert done.code == 2 and flag in done.out + done.err
    assert not (tmp_path / "out").exists()


def test_a_batch_without_an_input_writes_nothing(cli, tmp_path):
    assert cli("batch", "-o", tmp_path / "out").code == 2
    assert not (tmp_path / "out").exists()
