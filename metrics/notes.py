"""Groups of the kinds of notes on a result. docs/reference/metrics.md lists the kinds."""

PARTIAL_KINDS = ("span", "skipped")  # some frames were not measured
