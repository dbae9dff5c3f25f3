"""Read the lens that the settings state, for a video without a usable gyro log."""

from pathlib import Path

from stabilize.core import Motion
from stabilize.fusion.gyro.lens import UnitFrameLens, pinhole, size_in_square_pixels
from stabilize.fusion.sync.find import read_camera_metadata
from stabilize.geometry.rotation import StatedLens
from stabilize.gyro.lens import refocus_lens, resize_lens
from stabilize.gyro.lens.library import LensChoice, choose_lens, video_mode
from stabilize.notes import gyro as gyro_notes
from stabilize.settings import GyroConfig


def read_stated_lens(config: GyroConfig, motion: Motion, video: Path | None) -> StatedLens:
    """Build the lens from the profile and the focal length in the settings.

    If the settings name a folder of profiles, the metadata of `video` selects one. If none fits, the lens in that
    metadata is used.

    Raises:
        GyroError: The profile cannot be read, or does not fit the frames.
    """
    geometry, choice = motion.geometry, LensChoice()
    size = size_in_square_pixels(geometry)
    if config.lens is not None:
        metadata = None if video is None else read_camera_metadata(video)
        choice = choose_lens(config.lens, video_mode(size, 1 / motion.timeline.interval_s, metadata))
        if choice.lens is None and metadata is not None:
            choice = LensChoice(metadata.camera_lens, choice.note)
    notes = () if choice.note is None else (gyro_notes.lens_selected(choice.note),)
    if choice.lens is None:
        if config.focal_px is None:
            return StatedLens(None, notes)
        return StatedLens(pinhole(geometry, config.focal_px / geometry.half_long_px), notes)
    lens = resize_lens(choice.lens, *size)
    lens = lens if config.focal_px is None else refocus_lens(lens, config.focal_px)
    return StatedLens(UnitFrameLens(lens, geometry.half_long_px), notes)
