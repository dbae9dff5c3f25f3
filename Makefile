PYTHON ?= python3
PY := .venv/bin/python
STAMP := .venv/.installed
# $(call extras,ui) are the prerequisites that install that extra of pyproject.toml, and $(call tools,lint) dev-lint.
extras = $(STAMP) $(addprefix .venv/.extra-,$(1))
tools = $(call extras,$(addprefix dev-,$(1)))
# Runs import a small part of what is installed, so .ci/install.py compiles only that.
PIP_OPTIONS := --quiet --disable-pip-version-check --no-compile --constraint constraints.txt
PIP := $(PY) -m pip install $(PIP_OPTIONS)
# Many containers set this variable. Every process would then compile its imports again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: install install-nets install-otio test-weights run test test-slow test-release test-exhaustive test-sanitisers test-windows test-arm gate benchmarks lint types check samples settings site gallery clean
# With -j, two runs of pip would write into .venv at once.
.NOTPARALLEL:

# An interrupted `venv` leaves a Python without pip, so the recipe tests for pip.
$(STAMP): pyproject.toml constraints.txt setup.py $(wildcard stabilize/kernels/*.[ch])
	@test -x $(PY) || $(PYTHON) -c 'import sys; sys.version_info >= (3, 14) or sys.exit("$(PYTHON) is older than Python 3.14. Name a newer one, as in: make run PYTHON=python3.14")'
	@$(PY) -m pip --version >/dev/null 2>&1 || { echo "Creating the virtual environment .venv" && $(PYTHON) -m venv .venv; }
	@$(PY) -c 'import sys; sys.version_info >= (3, 14) or sys.exit(".venv has a Python older than 3.14. Remove it with: make clean")'
	@$(PY) .ci/install.py $(PIP_OPTIONS)
	@touch $@

# The stamp is the list of requirements. Installing the extra itself would compile the kernels again.
.venv/.extra-%: pyproject.toml constraints.txt | $(STAMP)
	@echo "Installing the extra $*"
	@$(PY) -m stabilize.dependencies $* > $@.txt
	@$(PIP) --requirement $@.txt
	@mv $@.txt $@

build/stubs: .ci/stubs.txt | $(STAMP)
	@rm -rf $@
	@$(PY) -m pip install --quiet --disable-pip-version-check --no-compile --no-warn-conflicts --target $@ --requirement $<

install: $(call tools,test lint types docs publish) build/stubs  ## create .venv with the project and all development tools

install-nets: $(call extras,export tensorboard)  ## add PyTorch, ONNX and TensorBoard, for the tests of the neural networks

# Its build would otherwise take the first Python that CMake finds.
.venv/.extra-otio: export CMAKE_ARGS = -DPYTHON_EXECUTABLE=$(abspath $(PY))
install-otio: $(call extras,otio)  ## add OpenTimelineIO, for the tests of its export; it has no wheel, and compiles for some minutes

test-weights: $(STAMP)  ## fetch the person segmentation weights into a folder that only their tests read
	STABILIZE_WEIGHTS=.venv/test-weights $(PY) -m stabilize weights fetch people

run: $(STAMP)  ## stabilise the sample clip with its gyro log and say where the result is
	@echo "Stabilising the sample clip"
	@mkdir -p out
	$(PY) -m stabilize run samples/clips/walk.mp4 --gyro samples/clips/walk.csv -o out/walk_stabilized.mp4 --overwrite
	@echo "Stabilised clip: out/walk_stabilized.mp4"

# The tests of a file run in one process: what took long to make is made once.
test: $(call tools,test)  ## the default suite
	$(PY) -m pytest -m "not slow" -n auto --dist loadfile --no-loadscope-reorder

test-slow: $(call tools,test docs publish)  ## the slow suite, without the exhaustive cases
	$(PY) -m pytest -m "slow and not exhaustive" -n auto --dist loadfile

test-release:  ## what a release needs besides .ci/run: the next four targets, more installations and the whole corpus
	.ci/release

test-exhaustive: $(call tools,test docs publish)  ## the full matrices, and further cases of the slow tests
	$(PY) -m pytest -m exhaustive -n auto --dist worksteal

test-sanitisers: $(call tools,test)  ## run the kernel tests under the address and undefined-behaviour sanitisers
	.ci/sanitise

test-windows: $(call tools,test)  ## run the commands and the kernel tests on Windows Python, under Wine
	.ci/wine setup
	.ci/wine kernels
	$(PY) -m pytest tests/windows

test-arm: $(call tools,test)  ## cross-compile the kernels for ARM64 and compare each with its fallback, under QEMU
	.ci/arm

gate: $(STAMP)  ## the quality gate: runs on generated clips and, with the test data, on real ones, against the committed baseline
	OPENBLAS_NUM_THREADS=1 $(PY) -m benchmarks.gate $(GATE_OPTIONS)

benchmarks: $(call tools,test)  ## measure every published figure on an idle machine, or those of ONLY=GROUP, and generate the tables
	$(PY) -m benchmarks $(ONLY)

lint: $(call tools,lint)
	$(PY) -m ruff check .

types: $(call tools,types test) build/stubs
	$(PY) .ci/check_types.py

check: lint types test

samples: $(STAMP)  ## regenerate the sample clips, with their logs and ground truth
	$(PY) -m samples walk handheld shutter --out samples/clips --crf 21
	$(PY) -m samples demo --out out/samples --crf 24 && cp out/samples/demo.mp4 samples/

site: $(call tools,docs)  ## build the documentation site into site/, without the network
	$(PY) -m mkdocs build --quiet

gallery: $(call tools,test)  ## regenerate the animations and screenshots of the README and the manual
	$(PY) -m benchmarks.gallery
	$(PY) -m benchmarks.screenshots

clean:
	rm -rf .venv out site build dist *.egg-info tests/.generated stabilize/kernels/*.so stabilize/kernels/*.pyd

settings: $(STAMP)  ## write docs/reference/settings.md from the descriptions in stabilize/settings/
	$(PY) -m stabilize.config > docs/reference/settings.md
