PYTHON ?= python3
PY := .venv/bin/python
STAMP := .venv/.installed
# Python compiles what is imported, which is a small part of what is installed.
PIP := $(PY) -m pip install --quiet --no-compile

# setuptools frames a warning that folders here are named like the packages: they are the packages.
QUIET := PYTHONWARNINGS='ignore:Editable installation'

.PHONY: install install-nets test-weights run test test-slow test-by-hand test-windows test-arm gate benchmarks lint types check samples settings reference site gallery clean

$(STAMP): pyproject.toml constraints.txt setup.py $(wildcard stabilize/_compat/top_level/*.py stabilize/kernels/*.[ch])
	test -x $(PY) || $(PYTHON) -m venv .venv
	$(PIP) --upgrade pip
	$(QUIET) $(PIP) --editable '.[dev]' --constraint constraints.txt
	touch $@

install: $(STAMP)  ## create .venv with the project and the development tools

install-nets: $(STAMP)  ## add PyTorch, ONNX and TensorBoard, for the tests of the neural networks
	$(PIP) --constraint constraints.txt torch torchao safetensors kornia onnx onnxruntime tensorboard

test-weights: $(STAMP)  ## fetch the person segmentation weights into a folder that only their tests read
	STABILIZE_WEIGHTS=.venv/test-weights $(PY) -m stabilize weights fetch people

run: $(STAMP)  ## stabilise the sample clip with its gyro log and say where the result is
	mkdir -p out
	$(PY) -m stabilize run samples/clips/walk.mp4 --gyro samples/clips/walk.csv -o out/walk_stabilized.mp4 --overwrite
	@echo "Stabilised clip: out/walk_stabilized.mp4"

# The tests of a file run in one process: what took long to make is made once.
test: $(STAMP)  ## the default suite
	$(PY) -m pytest -m "not slow" -n auto --dist loadfile --no-loadscope-reorder

test-slow: $(STAMP)  ## the slow suite, without the tests marked by_hand
	$(PY) -m pytest -m "slow and not by_hand" -n auto --dist worksteal

test-by-hand: $(STAMP)  ## further slow cases: run them after changing the code that they test
	$(PY) -m pytest -m by_hand -n auto --dist worksteal

test-windows: $(STAMP)  ## run the commands and the kernel tests on Windows Python, under Wine
	.ci/wine setup
	.ci/wine kernels
	$(PY) -m pytest tests/windows -m "$(WINDOWS_TESTS)"

test-arm: $(STAMP)  ## cross-compile the kernels for ARM64 and compare each with its fallback, under QEMU
	.ci/arm

gate: $(STAMP)  ## the quality gate: runs on generated clips and, with the test data, on real ones, against the committed baseline
	OPENBLAS_NUM_THREADS=1 $(PY) -m benchmarks.gate

benchmarks: $(STAMP)  ## measure every published figure on an idle machine, or those of ONLY=GROUP, and generate the tables
	$(PY) -m benchmarks $(ONLY)

lint: $(STAMP)
	$(PY) -m ruff check .

types: $(STAMP)
	$(PY) .ci/check_types.py

check: lint types test

samples: $(STAMP)  ## regenerate the sample clips, with their logs and ground truth
	$(PY) -m samples walk handheld shutter --out samples/clips --crf 21
	$(PY) -m samples demo --out out/samples --crf 24 && cp out/samples/demo.mp4 samples/

site: $(STAMP)  ## build the documentation site into site/, without the network
	$(PY) -m mkdocs build --quiet

gallery: $(STAMP)  ## regenerate the animations and screenshots of the README and the manual
	$(PY) -m benchmarks.gallery
	$(PY) -m benchmarks.screenshots

clean:
	rm -rf .venv out site build dist *.egg-info tests/.generated stabilize/kernels/*.so stabilize/kernels/*.pyd

settings: $(STAMP)  ## write docs/reference/settings.md from the descriptions in stabilize/settings/
	$(PY) -m stabilize.config > docs/reference/settings.md

reference: $(STAMP)  ## write the pages of docs/api from the docstrings
	$(PY) -m tests.api_reference.pages
