"""The folder into which `make test-weights` fetches the person segmentation weights."""

from pathlib import Path

# Not the default folder: weights there change the analysis in every other test.
TEST_WEIGHTS = Path(__file__).parents[3] / ".venv" / "test-weights"
