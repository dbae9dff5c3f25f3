"""`python -m benchmarks.speed`: time whole runs against a transcode."""

import sys

from .runs import main

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
