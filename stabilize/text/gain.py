"""The wording for a reduction in shake, which the summaries of a run and of the metrics share."""

STEADIER_RATIO_MIN = 1.05  # a smaller change of the shake is not visible
STEADIER_RATIO_MAX = 100.0  # a larger ratio only means that the output is still
SHAKIER = "shakier than the input"


def gain_text(before: float, after: float, resolution: float = 1e-6) -> str:
    """Compare the shake of an input and its output, as in "4.1x steadier".

    An output's shake below the `resolution` counts as that much, so the ratio is only a lower bound.
    """
    ratio = before / max(after, resolution)
    if ratio < STEADIER_RATIO_MIN:
        return "no steadier than the input" if ratio > 1 / STEADIER_RATIO_MIN else SHAKIER
    shown = min(ratio, STEADIER_RATIO_MAX)
    bound = "more than " if shown < ratio or after < resolution else ""
    return f"{bound}{shown:.{1 if shown < 10 else 0}f}x steadier"
