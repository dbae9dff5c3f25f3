"""Format scores with as many digits as they support."""

import math
from collections.abc import Sequence

NO_VALUE = "–"
type Measurement = tuple[float | None, float | None]  # a value and its uncertainty


def rounded(value: float | None, uncertainty: float | None, unit: str, decimals: int = 2) -> str:
    """Format a value with its uncertainty, and only down to the first digit of that."""
    return rounded_row([(value, uncertainty)], unit, decimals)[0]


def rounded_row(row: Sequence[Measurement], unit: str, decimals: int = 2) -> list[str]:
    """Format values with equal decimals: down to the first digit of the smallest uncertainty, or else by their unit."""
    if uncertainties := [uncertainty for value, uncertainty in row if value is not None and uncertainty is not None]:
        return _format_row(row, min(_decimals_for(uncertainties, 1), 3))
    is_large = all(abs(value) >= 100 for value, _ in row if value is not None)
    return _format_row(row, 4 if unit == "share" else 0 if is_large else decimals)


def ratio_operands(row: Sequence[Measurement]) -> list[str]:
    """Format values with equal decimals. The smallest gets three significant digits, which give a ratio with two."""
    return _format_row(row, min(_decimals_for([value for value, _ in row if value is not None], 3), 4))


def number(value: float | None, unit: str = "share", decimals: int = 2) -> str:
    """Format a value with the precision of its unit; a dash for None."""
    return rounded(value, None, unit, decimals)


def _decimals_for(values: Sequence[float], significant_digits: int) -> int:
    """Return the decimals that show so many digits of the smallest value other than 0."""
    smallest = min((abs(value) for value in values if value), default=1e-9)
    return max(significant_digits - 1 - math.floor(math.log10(smallest)), 0)


def _format_row(row: Sequence[Measurement], decimals: int) -> list[str]:
    return [NO_VALUE if value is None else _format(value, uncertainty, decimals) for value, uncertainty in row]


def _format(value: float, uncertainty: float | None, decimals: int) -> str:
    text, scale = f"{value:z.{decimals}f}", 10**decimals
    return text if uncertainty is None else f"{text} ± {math.ceil(uncertainty * scale) / scale:.{decimals}f}"
