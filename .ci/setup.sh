# What .ci/run and .ci/release share: the environment, the system packages and the test data.
source .ci/stages.sh

export CI=true                  # a missing prerequisite fails the tests: see tests/prerequisites.py
export OMP_WAIT_POLICY=PASSIVE  # otherwise torch's threads spin and starve the other tests
export PYTEST_ADDOPTS=--durations=25
export MYPY_CACHE_DIR=/dev/null # nothing would read it again
unset PYTHONDONTWRITEBYTECODE   # every process would compile all its imports

export PYTHON=${PYTHON:-python3}

apt_install() { # PACKAGES...
    (($#)) || return 0
    echo "Installing $* with apt-get, which needs root."
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq install --yes --no-install-recommends "$@" >/dev/null
}

install_system_packages() {
    local missing=()
    { command -v ffmpeg && command -v ffprobe; } || missing+=(ffmpeg)
    command -v chromium || command -v chromium-browser || command -v google-chrome || missing+=(chromium)
    command -v node || missing+=(nodejs)
    command -v melt || missing+=(melt)
    melt -query filters 2>/dev/null | grep frei0r.c0rners || missing+=(frei0r-plugins)
    apt_install "${missing[@]}"
}

test_data=$("$PYTHON" -m tests.recordings) # empty without the test data; an incomplete folder ends the run here
if [[ -z $test_data ]]; then
    closing_note "This run used only generated clips. It left out the tests that each suite counts under \"test data\","
    closing_note "and the cases that the quality gate lists."
    closing_note "$("$PYTHON" -m tests.recordings 2>&1)"
fi
