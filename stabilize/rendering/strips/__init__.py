"""The thin strips that a crop borrows from neighbouring frames."""
