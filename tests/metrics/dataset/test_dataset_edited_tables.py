"""`score` replaces its own tables, but not after the user has edited them."""

import pytest

from stabilize.metrics.dataset import results
from stabilize.metrics.errors import OutputError


def write(folder, mode="difrint", ending="", overwrite=False):
    texts = {name: text + ending for name, text in results.result_texts((), mode).items()}
    results.write_results(folder, texts, [], overwrite)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", ["difrint.tex", "difrint_summary.md", "difrint_clips.csv", "difrint.json"])
def test_an_edited_table_needs_overwrite(name, tmp_path):
    write(tmp_path)
    with (tmp_path / name).open("a") as table:
        table.write("my remark")
    before = {file: file.read_bytes() for file in tmp_path.iterdir()}
    with pytest.raises(OutputError, match=name):
        results.prepare(tmp_path, "difrint", [], overwrite=False)
    with pytest.raises(OutputError, match=name):  # as if it was edited while the clips were scored
        write(tmp_path, ending="new")
    write(tmp_path, mode="dvs")
    assert {file: file.read_bytes() for file in before} == before
    write(tmp_path, overwrite=True)
    assert b"my remark" not in (tmp_path / name).read_bytes()


def test_an_interruption_between_two_tables_is_not_taken_for_an_edit(tmp_path, monkeypatch):
    def write_and_stop(file, content, *_):
        file.write_bytes(content)
        raise KeyboardInterrupt

    write(tmp_path)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(results, "write_bytes", write_and_stop)
        write(tmp_path, ending="second")
    write(tmp_path, ending="third")
    assert all(file.read_bytes().endswith(b"third") for file in tmp_path.glob("difrint*"))
