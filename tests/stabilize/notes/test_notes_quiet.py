"""Which messages remain with `-q`."""

from stabilize.notes import motion, path


def test_quiet_output_keeps_warnings_and_facts_but_no_optional_advice():
    warning, overlay = path.scene_drifts([(0, 1)]), motion.overlay_moves(can_pin=True)
    notes = [warning, path.near_objects_bob(), overlay, path.duplicates_stutter(3, 1.0, 30.0), "note: from a plug-in"]
    quiet = path.without_suggestions(notes)
    assert [note.kind for note in quiet] == ["view_not_locked", "overlay", "duplicates_stutter", "other"]
    assert [note.remedy for note in quiet] == [warning.remedy, None, None, None]
    assert quiet[1].text == overlay.text
