"""Compare versions or settings of the stabiliser on all real clips, without rendering."""
