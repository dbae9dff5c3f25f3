"""Deprecated networks are offered nowhere. `test_cli_train_frame_networks.py` shows that they still work."""

import json
from pathlib import Path
from typing import Any

import pytest

from stabilize import Config
from stabilize.config import load_config
from stabilize.settings.reference import settings_table
from stabilize.tuning.form import controls

NAMES = ("difrint-small", "fusta-small")


@pytest.fixture(autouse=True)
def _no_weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))


@pytest.mark.parametrize(
    "line",
    [
        "run --help-all",
        "run a.mp4 --fill-net other",
        "run --set render.fill_net=other --print-config",
        "train fill --help",
        "export --help",
        "export other",
        "weights list",
    ],
)
def test_no_help_or_list_offers_them(line: str, cli: Any) -> None:
    done = cli(*line.split())
    assert "ovs" in done.out + done.err and not any(name in done.out + done.err for name in NAMES)


def test_the_reference_and_the_tuning_page_do_not_offer_them() -> None:
    offered = settings_table() + json.dumps([control.get("choices") for control in controls(Config())])
    assert offered.count("ovs") >= 2 and not any(name in offered for name in NAMES)


@pytest.mark.parametrize("name", NAMES)
def test_options_and_settings_files_accept_them(name: str, cli: Any, tmp_path: Path) -> None:
    (tmp_path / "a.toml").write_text(cli("run", "--fill-net", name, "--print-config").out)
    assert load_config(tmp_path / "a.toml").render.fill_net == name
