"""Warnings and notes about live video and the functions that yield arrays."""

from __future__ import annotations

from stabilize.notes.note import Note


def source_silent(source: str, waited_s: float) -> Note:
    return Note("source_silent", "warning", f"{source}: no video was received for {waited_s:g} s; reconnecting")


def last_frame_incomplete() -> Note:
    return Note("truncated_input", "warning", "the input ends early: its last frame is incomplete")


def not_possible_live(setting: str, reason: str) -> Note:
    text = f"{setting} is ignored in live video, because {reason}"
    return Note("ignored_setting", "warning", text, remedy="remove it, or use stabilize_array or stabilize_video")


def ignored_for_sequence(setting: str) -> Note:
    text = f"stabilize_frames ignores {setting} for frames in memory"
    return Note("ignored_setting", "warning", text, remedy="remove it, or use stabilize_array")


def sequence_runs_live(side_min_px: int) -> Note:
    text = f"the frames differ in shape or have a side below {side_min_px} px, so they get the weaker online solver"
    return Note("ignored_setting", "warning", text, remedy="give a sequence of whole frames of one size")


def idle_interpolator() -> Note:
    text = "render.between is ignored, because there are no frames to interpolate"
    return Note("ignored_setting", "warning", text, remedy="remove it, or set render.slow, render.speed or render.fps")


def idle_fill_network() -> Note:
    text = "render.fill_net is ignored, because the border is not filled"
    return Note("ignored_setting", "warning", text, remedy="remove it, or set path.border=fill")
