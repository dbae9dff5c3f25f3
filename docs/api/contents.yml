# The contents of the API reference. `make reference` generates a page for each key from the docstrings.
# An entry is the import path of a module, class or function. For a class, `only` or `without` selects the members.
# Everything that is listed here becomes public API with the next release (docs/reference/compatibility.md).

stabilize:
  title: stabilize
  introduction: |
    The [Python guide](../guide/python.md) introduces these functions. The examples assume `import stabilize` and a folder with the files of `samples/clips`.
  sections:
    Files and arrays:
      - stabilize.stabilize_video
      - stabilize.inspect_run
      - stabilize.Report
      - stabilize.Note
      - stabilize.stabilize_array
      - stabilize.streaming.sequences.StabilizedArray
      - stabilize.stabilize_frames
      - stabilize.streaming.arrays.StabilizedFrame
      - stabilize.live
      - stabilize.join
    Stages:
      - stabilize.analyse
      - stabilize.gyro_rotation
      - stabilize.solve
      - stabilize.render
      - stabilize.pipeline.solve_video
      - stabilize.pipeline.stabilize_path
      - {path: stabilize.pipeline.Solution, only: [path, seconds]}
      - stabilize.Parameters
      - stabilize.shake
      - stabilize.path.measure.Shake
      - stabilize.cropping_ratio
      - stabilize.points_to_output
      - stabilize.points_to_input
      - stabilize.whole_frame_field
      - stabilize.ActiveAreaWarning
    Batches:
      - stabilize.find_jobs
      - stabilize.batch
      - stabilize.Job
      - stabilize.batches.run.Result
    Progress:
      - stabilize.runtime.progress.StageProgress
      - stabilize.batches.run.ClipProgress
    Errors:
      - stabilize.errors

config:
  title: Settings
  introduction: |
    [Settings](../reference/settings.md) lists every field with its meaning, range and default.
  sections:
    Configuration:
      - {path: stabilize.config.Config, only: []}
      - stabilize.with_options
      - stabilize.config.with_settings
      - stabilize.config.with_preset
      - stabilize.config.load_config
      - stabilize.config.with_overwrite
      - stabilize.config.to_toml
      - stabilize.config.json_schema
    Sections:
      - {path: stabilize.settings.MotionConfig, only: []}
      - {path: stabilize.settings.GyroConfig, only: []}
      - {path: stabilize.settings.FuseConfig, only: []}
      - {path: stabilize.settings.PathConfig, only: []}
      - {path: stabilize.settings.RenderConfig, only: []}
      - {path: stabilize.settings.EncodeConfig, only: []}
      - {path: stabilize.settings.PartConfig, only: []}
      - {path: stabilize.settings.DecodeConfig, only: []}

types:
  title: Data types and plug-ins
  introduction: |
    These types pass between the stages. The dataclasses are frozen: use `dataclasses.replace` to change a field. The [Python guide](../guide/python.md#plug-ins) has an example of each kind of plug-in.
  sections:
    Motion:
      - stabilize.core.Motion
      - stabilize.core.PairStatus
      - stabilize.core.MotionModel
      - stabilize.core.Subject
      - stabilize.core.Timeline
      - stabilize.core.FrameGeometry
      - {path: stabilize.geometry.rotation.CameraRotation, without: [project, next_points, filmed_points, part]}
    Paths:
      - stabilize.core.CameraPath
      - stabilize.core.StablePath
      - stabilize.path.measure.SolvedPath
      - {path: stabilize.path.similarity.SimilarityPath, only: [camera, crop_pose, notes, correction, border, margin]}
      - stabilize.core.WarpField
    Plug-ins:
      - stabilize.runtime.plugins.Registry
      - stabilize.path.solvers.SolverTask
      - stabilize.path.solvers.TaskSolver
      - stabilize.motion.sources.MotionSource
      - stabilize.motion.sources.Needs
      - stabilize.motion.sources.PicturePair
      - stabilize.motion.sources.Picture
      - stabilize.motion.sources.PointMatches
      - stabilize.motion.sources.DenseField

gyro:
  title: stabilize.gyro
  introduction: |
    The package reads, synchronises and calibrates [gyroscope logs](../reference/gyro-logs.md). To stabilise a video with a log, [`stabilize_video`](stabilize.md#stabilizestabilize_video) is enough.

    Import the main functions and types from the package itself, as in `from stabilize.gyro import read_log, integrate, synchronize, load_lens`, and the others from the modules below.
  sections:
    Reading logs:
      - stabilize.gyro.readers
    Logs:
      - stabilize.gyro.log
    Integration and synchronisation:
      - stabilize.gyro.estimate
    Lenses:
      - stabilize.gyro.lens
    Errors:
      - stabilize.gyro.errors

metrics:
  title: stabilize.metrics
  introduction: |
    The package measures video stabilised by any program. [Metrics](../reference/metrics.md) defines the results.
  sections:
    Functions and types:
      - stabilize.metrics
