# The document site: `make site` builds it into site/, without the network.
site_name: stabilize
site_description: Video stabilisation from optical flow and gyroscope logs, with quality metrics
docs_dir: docs
strict: true
use_directory_urls: false  # links name files, so that the site also works when it is opened from disk
extra_css: [site.css]
theme:
  name: material
  font: false
  features: [navigation.sections, toc.integrate, navigation.footer, content.code.copy, search.suggest]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
plugins: [search]
validation: {anchors: warn, omitted_files: warn}
markdown_extensions: [tables, {toc: {toc_depth: 3}}, admonition, pymdownx.superfences, pymdownx.highlight]
exclude_docs: |
  *.ipynb
  package.md
  api/contents.yml
nav:
  - Home: index.md
  - Getting started:
      - Installation: install.md
      - Tutorial: tutorial.md
      - Gallery: gallery.md
      - Troubleshooting: faq.md
  - Stabilising:
      - Presets and smoothing: presets.md
      - Cropping and full frame: cropping.md
      - Tuning in the browser: tune.md
      - Gyroscope logs: gyro-logs.md
      - Live video: live.md
      - High quality: high-quality.md
      - Rolling shutter and warp models: rolling-shutter.md
      - Horizon lock and lens correction: horizon.md
      - Deblurring: deblurring.md
      - LUTs and filters: filters.md
      - People and other subjects: people.md
      - Black bars and overlays: overlays.md
      - Reframing: reframing.md
      - Slow motion, speed ramps and hyperlapse: slow-motion.md
      - 3-D video: stereo.md
      - 360-degree video: 360-video.md
  - Files and workflows:
      - Input and output files: files.md
      - Exporting to editors: editors.md
      - Split recordings: chapters.md
      - Resuming an interrupted run: resume.md
      - Batches and clusters: batches.md
      - Hardware acceleration: hardware.md
  - Measuring quality:
      - Examine a phone recording: workbench.md
      - Inspect a run: inspect.md
      - Metrics: metrics.md
      - Scoring a dataset: datasets.md
  - Neural networks:
      - Supported networks: networks.md
      - Model cards: model-cards.md
      - Training and export: training.md
  - Reference:
      - Command line: cli.md
      - Summary, warnings and notes: messages.md
      - Settings: settings.md
      - Motion and path files: saved-arrays.md
      - Size limits: limits.md
      - Compatibility: compatibility.md
  - Python:
      - Guide: python.md
      - stabilize API: api/stabilize.md
      - Settings API: api/config.md
      - Data types and plug-ins: api/types.md
      - gyro API: api/gyro.md
      - metrics API: api/metrics.md
  - Benchmarks:
      - Quality: benchmarks/quality.md
      - High quality: benchmarks/depth.md
      - Speed and memory: benchmarks/speed.md
      - Online stabilisation: benchmarks/online.md
      - Gyro logs: benchmarks/gyro.md
      - Camera trajectory: benchmarks/trajectory.md
      - Optional features: benchmarks/features.md
      - Neural networks: benchmarks/networks.md
  - Design:
      - How it works: how-it-works.md
      - Method: method.md
      - Architecture: architecture.md
      - Decisions: decisions.md
