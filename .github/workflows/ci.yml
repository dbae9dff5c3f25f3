# Lint, types and tests on Linux, macOS and Windows, without the test data. CONTRIBUTING.md says what runs where.
# This workflow has not run yet: it has only been checked with actionlint. The complete CI is `bash .ci/run`.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  STABILIZE_TEST_DATA: "off"
  OMP_WAIT_POLICY: PASSIVE # otherwise PyTorch's threads spin and starve the other tests

defaults:
  run:
    shell: bash

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Install FFmpeg and MLT # the runner's image has Chromium
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends ffmpeg melt
      - name: Install the project, with the CPU build of PyTorch
        run: |
          make install
          .venv/bin/python -m pip install torch --no-deps --constraint constraints.txt \
            --index-url https://download.pytorch.org/whl/cpu
          make install-nets install-otio test-weights
      - run: make lint
      - run: make types
      - run: make test
      - run: make gate

  macos-and-windows:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2025]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: python -m pip install --editable '.[dev]' --constraint constraints.txt
      - run: python -m pip install --target build/stubs --requirement .ci/stubs.txt
      - run: python -m ruff check .
      # The benchmarks are for Linux, and mypy cannot follow the run-time checks around other POSIX calls.
      - run: python .ci/check_types.py --platform linux
      - name: Check that the kernels were compiled
        run: python -c 'from stabilize import kernels; assert kernels.USED'
      # Many other tests need /proc, resource limits, POSIX signals or Linux's devices.
      # CI=false allows the tests that need PyTorch to be skipped; the summary lists them.
      # The deselected test expects the POSIX wording of a system error.
      - name: Run the portable tests
        run: |
          CI=false python -m pytest -m "not slow" -n auto --dist loadfile @.ci/portable-tests.txt \
            --deselect tests/gyro/lens/test_lens_profiles.py::test_absent_and_unwritable
      - name: Stabilise and score a clip
        run: |
          stabilize run samples/clips/walk.mp4 --gyro samples/clips/walk.csv -o stabilized.mp4
          stabilize metrics stabilized.mp4 --ref samples/clips/walk.mp4
