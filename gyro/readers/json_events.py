"""Records in JSON text, and the sensor that each belongs to: arrays, JSON Lines, or objects one after another."""

import json
import re
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

from stabilize.gyro.errors import LogError

type Record = dict[str, Any]

KEYS_MAX = 100  # of a record
ERRORS_MAX = 100  # places of damage in one file
RECORD_CHARACTERS_MIN = 16  # in the mean: a time and three rates take more
# Kinds of sensors, the most suitable first. Android's uncalibrated ones list their bias after the three values.
GYROSCOPES = ("gyroscope", "gyroscope uncalibrated")
ACCELEROMETERS = ("total acceleration", "accelerometer", "accelerometer uncalibrated", "gravity")
_ANDROID_TYPES = {
    "4": GYROSCOPES[0],
    "16": GYROSCOPES[1],
    "1": ACCELEROMETERS[1],
    "35": ACCELEROMETERS[2],
    "9": "gravity",
}
# Keys in lower case and without punctuation
_SENSOR_KEYS = ("sensortype", "stringtype", "sensor", "type", "sensorname", "name")
_VECTOR_KEYS = ("values", "value", "data", "vals", "sensorvalues", "reading", "readings")
_SEPARATORS = re.compile(r"[\s,\x1e]*")


@dataclass(slots=True)
class Events:
    """The records of a file."""

    by_sensor: dict[str, list[Record]] = field(default_factory=dict)
    """By the kind of sensor; under "" those that name none, under "other" those of sensors of no use."""
    android: bool = False
    """Whether the gyroscope has one of Android's type numbers or names, and so its units."""
    errors: int = 0
    """Places where the text is not JSON."""


def read_events(text: str, name: str) -> Events:
    """Collect the records of a text, passing over damaged ones. Raises LogError where it is mostly not JSON."""
    events, decoder = Events(), json.JSONDecoder()
    place, count, first_error = 0, 0, ""
    while (place := _SEPARATORS.match(text, place).end()) < len(text):  # type: ignore[union-attr]
        try:
            content, place = decoder.raw_decode(text, place)
        except (ValueError, RecursionError) as error:
            # The first error may be that of an array that was never closed, whose records are still good.
            resume = max(place + 1, getattr(error, "pos", 0) if events.errors else 0)
            place = found if (found := text.find("{", resume)) >= 0 else len(text)
            events.errors, first_error = events.errors + 1, first_error or str(error)
        else:
            _collect(events, content)
        count += 1
        if events.errors > ERRORS_MAX or count > len(text) // RECORD_CHARACTERS_MIN + ERRORS_MAX:
            raise LogError(f"{name}: not valid JSON ({first_error or 'no records'}); export the log as CSV")
    if events.errors and sum(map(len, events.by_sensor.values())) <= events.errors:
        raise LogError(f"{name}: not valid JSON ({first_error}); export the log as CSV")
    return events


def _collect(events: Events, content: Any) -> None:
    """Add a record, a list of them, or those in an object: its lists that are named after sensors, else its longest."""
    lists = {"": content} if isinstance(content, list) else {}
    if isinstance(content, dict):
        lists = {key: item for key, item in content.items() if isinstance(item, list) and any(map(_is_record, item))}
        named = {key: item for key, item in lists.items() if _kind(key) != "other"}
        lists = (
            named
            if any(_kind(key) in GYROSCOPES for key in named)
            else {"": max(lists.values(), key=len, default=[content])}
        )
    for key, records in lists.items():
        for record in filter(_is_record, records):
            sensor, rest = _split_sensor(record)
            kind = _kind(sensor or key) if sensor or key else ""
            events.android |= kind in GYROSCOPES and (sensor.isdecimal() or sensor.startswith(("TYPE_", "android.")))
            events.by_sensor.setdefault(kind, []).append(rest)


def _is_record(item: Any) -> bool:
    return isinstance(item, dict) and bool(item)


def _split_sensor(record: Record) -> tuple[str, Record]:
    """Return what a record calls its sensor, and the rest of it with a key for each number."""
    names: dict[str, str] = {}
    rest: Record = {}
    for key, item in list(record.items())[:KEYS_MAX]:
        plain = _plain(key)
        if plain in _SENSOR_KEYS:
            names[plain] = str(item.get("type", item.get("name", "")) if isinstance(item, dict) else item)[
                :100
            ].removesuffix(".0")
        elif isinstance(item, dict):
            start = "" if plain in _VECTOR_KEYS else f"{key} "
            rest |= {start + axis: part for axis, part in list(item.items())[:KEYS_MAX]}
        elif isinstance(item, list):
            axes = "xyz" if plain in _VECTOR_KEYS else [f"{key}[{i}]" for i in range(4)]
            rest.update(zip(axes, item, strict=False))
        else:
            rest[key] = item
    given = [names[key] for key in _SENSOR_KEYS if key in names]
    return next((name for name in given if _kind(name) != "other"), given[0] if given else ""), rest


@lru_cache(maxsize=256)
def _plain(key: str) -> str:
    return re.sub(r"[^a-z0-9]", "", key.lower())


@lru_cache(maxsize=256)
def _kind(sensor: str) -> str:
    """Return the kind of a sensor by its type or name: 4, `TYPE_GYROSCOPE`, `LSM6DSR Gyroscope-Uncalibrated`."""
    plain = _plain(sensor)
    if plain.isdecimal() or re.search("linear|user|temp|bias", plain):
        return _ANDROID_TYPES.get(plain, "other")
    raw = " uncalibrated" if "uncal" in plain else ""
    words = (("gyr", "gyroscope" + raw), ("totalacc", "total acceleration"), ("acc", "accelerometer" + raw))
    return next((kind for word, kind in (*words, ("gravity", "gravity")) if word in plain), "other")
