"""The results of a run: its report, its one-sentence summary, and plots of paths."""
