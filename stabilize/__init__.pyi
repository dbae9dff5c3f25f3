# The exports of the package. Type checkers read this file, and so does lazy_loader at run time.

from . import config as config
from . import errors as errors
from . import gyro as gyro
from . import metrics as metrics
from .batches.jobs import Job as Job
from .batches.jobs import find_jobs as find_jobs
from .batches.run import batch as batch
from .inspection.run import inspect_run as inspect_run
from .notes.note import Note as Note
from .path.whole_frame import ActiveAreaWarning as ActiveAreaWarning
from .pipeline import analyse as analyse
from .pipeline import analyze as analyze
from .pipeline import gyro_rotation as gyro_rotation
from .pipeline import render as render
from .pipeline import solve as solve
from .pipeline import stabilize_video as stabilize_video
from .pipeline.image_flow import optical_flow as optical_flow
from .pipeline.own_warps import path_from_warps as path_from_warps
from .pipeline.parameters import Parameters as Parameters
from .pipeline.path_measures import cropping_ratio as cropping_ratio
from .pipeline.path_measures import shake as shake
from .pipeline.path_measures import whole_frame_field as whole_frame_field
from .pipeline.points import points_to_input as points_to_input
from .pipeline.points import points_to_output as points_to_output
from .pipeline.saved import load_motion as load_motion
from .pipeline.saved import load_path as load_path
from .pipeline.saved import save_motion as save_motion
from .pipeline.saved import save_path as save_path
from .reporting.report import Report as Report
from .settings.config import Config as Config
from .settings.options.calls import with_options as with_options
from .streaming.arrays import live as live
from .streaming.arrays import stabilize_frames as stabilize_frames
from .streaming.sequences import stabilize_array as stabilize_array
from .streaming.stabilizer import LiveFrame as LiveFrame
from .streaming.stabilizer import LiveStabilizer as LiveStabilizer
from .video.chapters.joining import join as join

__version__: str
