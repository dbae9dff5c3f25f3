"""What the name of a column says: the quantity, its axis and its unit."""

import re
from dataclasses import dataclass
from typing import Literal

from stabilize.gyro.readers.options import ACCEL_UNITS, GYRO_UNITS, TIME_UNITS

type Quantity = Literal["time", "gyro", "accel", "orientation", "other", ""]

_SCALES: dict[Quantity, dict[str, float]] = {
    "gyro": GYRO_UNITS,
    "time": TIME_UNITS,
    "accel": ACCEL_UNITS,
    "other": dict.fromkeys(("rad", "deg", "rad/s2", "deg/s2", "m/s", "m", "ut", "hz", "%", "c", "degc", "hpa"), 1.0),
}
_UNITS = {unit: (quantity, scale) for quantity, scales in _SCALES.items() for unit, scale in scales.items()}
_SYNONYMS = {
    "dps": "deg/s", "mdps": "mdeg/s", "rads": "rad/s", "degs": "deg/s",
    "millis": "ms", "micros": "us", "nanos": "ns",
    "m/s/s": "m/s2", "m/s/2": "m/s2", "mps2": "m/s2",
}  # fmt: skip
# Other spellings in the order in which they are replaced
_SPELLINGS = (
    (r"弧度", "rad"), (r"度|град|grad", "deg"), (r"рад", "rad"), (r"秒|сек|с$", "s"),
    (r"²", "2"), (r"[µμ]", "u"), (r"[°º]", "deg"), (r"deg(rees?|\.)", "deg"), (r"radians?", "rad"), (r"\bper\b", "/"),
    (r"milliseconds?|msecs?", "ms"), (r"microseconds?|usecs?", "us"), (r"nanoseconds?|nsecs?", "ns"),
    (r"seconds?|secs?", "s"), (r"s\s*\^?\s*-1", "/s"), (r"s\s*\^?\s*-2", "/s2"), (r"[\s·*^]", ""),
)  # fmt: skip

_BRACKETS = re.compile(r"[(\[{]([^()\[\]{}]*)[)\]}]")
# Something per second: the shape of a unit of rates, whatever its spelling or encoding
_PER_SECOND = re.compile(r"[^/]+/\s*(?:s|secs?|seconds?|[^\x00-\x7f]+)", re.IGNORECASE)
_TRAILING_UNIT = re.compile(r"(?:(?<=\s)[^\s/]|[^\x00-\x7f])[^\s/]{0,15}/\S{1,15}$")
_WORDS = re.compile(r"[A-ZΩ]+(?![a-zω])|[A-ZΩ]?[a-zµμω]+|\d+")
_TIME = re.compile(r"t|ts|cts|.*time|.*timestamp.*|epoch|elapsed|(milli|micro|nano)?seconds|millis|micros|nanos")
_SENSORS: dict[Quantity, re.Pattern[str]] = {
    "orientation": re.compile(r"q|quat.*"),
    "gyro": re.compile(r"g[iy]r.*|omega|ω|ang(ular)?(vel|rate).*|.*rot(ation)?rate"),
    "accel": re.compile(r"acc.*"),
}
# Estimates and corrections beside the sensor's own values, and what a controller wants
_OTHER = re.compile(
    r"bias|mag.*|user.*|lin|linear.*|temp|temperature|std.*|cov.*|grav.*|uncal.*|setpoint|des|desired|target|err.*|angle|noise|accuracy|.*(user|magnet|gravity|bias|uncal).*"
)
_FUSED = re.compile(r"([wgaωq]|g[iy]r.*|acc.*|omega|.*rotationrate)([wxyz])")  # gyrox, from GyroX in small letters
_TURNS = ("roll", "pitch", "yaw")


@dataclass(frozen=True, slots=True)
class Label:
    """What a column holds by its name."""

    quantity: Quantity
    """Empty where the name does not say."""
    axis: int | None = None
    """0, 1, 2 for x, y, z; of an orientation 0 to 3 for w, x, y, z."""
    scale: float | None = None
    """SI units per count; None where the name has no unit."""
    stem: tuple[str, ...] = ()
    """Its words without axis and unit, which the columns of one sensor share."""
    worded: bool = False
    """Whether a word says the quantity, and not only the unit."""


def read_unit(text: str) -> tuple[Quantity, float] | None:
    """Return the quantity and SI units per count of a unit as people write it; None for any other text."""
    text = text.strip().lower()
    for pattern, spelling in _SPELLINGS:
        text = re.sub(pattern, spelling, text)
    return _UNITS.get(_SYNONYMS.get(text, text))


def is_rate_unit(text: str) -> bool:
    """Whether a text has the shape of a unit of rates. It need not be one that `read_unit` knows."""
    return _PER_SECOND.fullmatch(text.strip()) is not None


def unknown_rate_unit(name: str) -> str | None:
    """Return the unit in a column's name that `read_unit` does not know; None if it has none, or a known one."""
    units = filter(is_rate_unit, (*_BRACKETS.findall(name), *_TRAILING_UNIT.findall(_BRACKETS.sub("", name))))
    return next((unit.strip() for unit in units if read_unit(unit) is None), None)


def read_label(name: str) -> Label:
    """Read a name such as `gyroRotationX(rad/s)`, `wx(deg/s)`, `IMU_ATTI(0):gyroX` or `gyr_x_rad_s`."""
    brackets = [text.strip() for text in _BRACKETS.findall(name)]
    unit = next(filter(None, map(read_unit, brackets)), None)
    if unit is None and (trailing := _TRAILING_UNIT.search(name)) and is_rate_unit(trailing[0]):
        name, unit = name[: trailing.start()], read_unit(trailing[0])
    words = [word.lower() for word in _WORDS.findall(_BRACKETS.sub(_axis_in_brackets, name))]
    if unit is None:
        words, unit = _split_unit(words)
    words, letter = _split_axis(words)
    quantity = _quantity(words, letter is not None)
    worded = quantity not in ("", "other")
    if unit is not None and quantity != "other":
        quantity = unit[0]  # gyroTimestamp(s) is a time, AngleX(deg) no rate
    if letter == "w" and quantity != "orientation":
        letter = None
    axis = None if letter is None else "wxyz".index(letter) - (quantity != "orientation")
    return Label(quantity, axis, unit[1] if unit and unit[0] == quantity else None, tuple(words), worded)


def _axis_in_brackets(match: re.Match[str]) -> str:
    """`[0]` and `(X)` name an axis; anything else in brackets is a unit or a remark."""
    text = match[1].strip().lower()
    is_index = match[0][0] == "[" and text in ("0", "1", "2", "3")
    return f" {text} " if is_index or text in ("x", "y", "z", "w") else " "


def _split_unit(words: list[str]) -> tuple[list[str], tuple[Quantity, float] | None]:
    """Split off a unit at the end: rad_s, m_s2, ms. A name that is nothing but a unit of time keeps its word."""
    for count in (3, 2, 1):
        if len(words) > count and (unit := read_unit("/".join(words[-count:]))):
            return words[:-count], unit
    return words, read_unit(words[0]) if len(words) == 1 and len(words[0]) > 2 else None


def _split_axis(words: list[str]) -> tuple[list[str], str | None]:
    """Split off the axis as a letter of `wxyz`: a word, the end of a word, a number, or roll, pitch and yaw."""
    for i, word in enumerate(words):
        if word in ("x", "y", "z") or (word == "w" and i == len(words) - 1 and i > 0):
            return words[:i] + words[i + 1 :], word
        fused = _FUSED.fullmatch(word)
        if fused:
            return [*words[:i], fused[1], *words[i + 1 :]], fused[2]
        if word in _TURNS:
            return words[:i] + words[i + 1 :], "xyz"[_TURNS.index(word)]
    if len(words) > 1 and words[-1] in ("0", "1", "2", "3"):
        letters = "wxyz" if _SENSORS["orientation"].fullmatch(words[-2]) else "xyz"
        if int(words[-1]) < len(letters):
            return words[:-1], letters[int(words[-1])]
    return words, None


def _quantity(words: list[str], has_axis: bool) -> Quantity:
    if any(_OTHER.fullmatch(word) for word in words):
        return "other"
    if not has_axis:
        return "time" if any(_TIME.fullmatch(word) for word in words) else _sensor(words)
    letters: dict[str, Quantity] = {"w": "gyro", "g": "gyro", "a": "accel"}
    return _sensor(words) or ("gyro" if "rate" in words else letters.get(words[0], "") if words else "")


def _sensor(words: list[str]) -> Quantity:
    names = (*words, "".join(words))
    return next((quantity for quantity, pattern in _SENSORS.items() if any(map(pattern.fullmatch, names))), "")
