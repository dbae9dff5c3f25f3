"""`-v` and `-vv` log the decisions of a run on standard error, and disturb no other output."""

import json
import logging
import re
from contextlib import closing

import pytest

import stabilize
from stabilize.cli.app import command
from stabilize.cli.boundary import run
from stabilize.cli.pages import COMMANDS
from stabilize.runtime.log_records import log_to_stderr
from stabilize.terminal.progress import StageDisplay

LOG_LINE = re.compile(r"\[ *\d+\.\d\d s\] \w+: ")


@pytest.mark.slow
def test_every_command_has_the_option():
    commands = [command(), *(command().resolve_command(None, [name])[1] for name in COMMANDS)]
    while commands:
        found = commands.pop()
        assert sum("-v" in option.opts for option in found.params) == 1, found.name
        commands += getattr(found, "commands", {}).values()


@pytest.mark.parametrize(
    "words, verbosity", [("info", 0), ("-v info", 1), ("info --verbose", 1), ("info -vv", 2), ("-v info -v", 2)]
)
def test_the_option_counts_before_and_after_the_command(cli, clip, words, verbosity):
    result = cli(*words.split(), clip, "--json")
    assert result.code == 0 and json.loads(result.out)
    assert ("video: input " in result.err, "video: time base" in result.err) == (verbosity > 0, verbosity > 1)
    assert all(map(LOG_LINE.match, result.err.splitlines()))
    logger = logging.getLogger("stabilize")
    assert not logger.handlers and logger.level == logging.NOTSET


@pytest.mark.slow
def test_a_run_logs_each_decision_once(cli, clip, tmp_path, monkeypatch):
    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path / "cache"))
    first = cli("run", "-v", "-i", clip, "-vcodec", "ffv1", "-o", tmp_path / "out.mkv", "--json")
    assert json.loads(first.out)["frames"] == 12
    for decision in ("video: input", "deinterlacing", "active area", "cache miss", "backend cpu", "ffv1 because"):
        assert first.err.count(decision) == 1, decision
    assert "motion cache hit" in cli("run", clip, "-vyo", tmp_path / "out.mkv").err


@pytest.mark.slow
def test_piped_video_is_the_same_with_logging(clip, capfdbinary):
    assert run(["run", str(clip), "-o", "-"]) == 0
    expected = capfdbinary.readouterr().out
    assert run(["run", str(clip), "-o", "-", "-vv"]) == 0
    video, log = capfdbinary.readouterr()
    assert video == expected and b"rendering: " in log and b"Logging error" not in log


def test_a_line_erases_the_progress_bar_first_and_escapes_control_characters(capsys, monkeypatch):
    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("TERM", "xterm")
    with log_to_stderr(1), closing(StageDisplay()) as stages:
        stages.report("analyse", 1, 2)
        stages.draw_bars()
        logging.getLogger("stabilize.video.probe").info("%s", "[/b]\x1b[2J\n.mp4")
    assert re.search(r"\x1b\[2K" + LOG_LINE.pattern + re.escape(r"[/b]\x1b[2J\n.mp4"), capsys.readouterr().err)


@pytest.mark.slow
def test_the_library_logs_without_installing_a_handler(clip, caplog, capsys):
    with caplog.at_level(logging.DEBUG, "stabilize"):
        stabilize.analyse(clip)
    assert max(record.levelno for record in caplog.records) == logging.INFO
    assert not logging.getLogger("stabilize").handlers and not capsys.readouterr().err


@pytest.mark.parametrize(
    "words, error", [("-v error", "-v takes no log level"), ("-vsync 0", "No such option: -vsync")]
)
def test_options_of_ffmpeg_are_not_mistaken_for_it(cli, words, error):
    result = cli("run", "clip.mp4", *words.split())
    assert result.code == 2 and error in result.err


def test_live_still_accepts_an_address_when_the_option_comes_first(cli):
    assert cli("-v", "live", "rtsp://", "--help").code == 0
