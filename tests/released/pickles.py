"""Pickle the results of a release's public functions: `PYTHONPATH=RELEASE python pickles.py COMMIT/pickles.zip`.

The archive has one pickle for each class among the results and their parts. It holds an instance and, to compare it
with, its fields by name. Long arrays are cut, except in the classes whose instances the tests use.
"""

import dataclasses
import importlib
import io
import pickle
import shutil
import sys
import tempfile
import zipfile
from contextlib import chdir
from pathlib import Path

import numpy as np

import stabilize

INPUTS = Path(__file__).resolve().parent / "0eb8903"
COMPLETE = ("GyroLog", "SimilarityPath")
INTERMEDIATE = {"Match", "SyncResult", "Tracks", "OrientationTrack", "Candidate", "Solution", "CameraPath", "WarpField"}
AXIS_LENGTH_MAX = 4


def package(name):
    is_nested = getattr(stabilize, "__version__", "0") >= "0.5"
    return importlib.import_module(f"stabilize.{name}" if is_nested else name)


def call_public_functions():
    """Return the results of the public functions, including those that they pass to one another."""
    gyro, metrics, results = package("gyro"), package("metrics"), []

    def keep_intermediate(frame, event, value):
        if event == "return" and type(value).__name__ in INTERMEDIATE:
            results.append(value)

    config = importlib.import_module("stabilize.config").Config()
    motion, phone = stabilize.analyse("small.mp4", config), stabilize.analyse("phone.mp4", config)
    results += [config, motion, stabilize.solve(motion, config), package("gyro.readers").read_log(Path("rates.csv"))]
    sys.setprofile(keep_intermediate)
    results.append(stabilize.stabilize_video("small.mp4", "out.mp4", config))
    rotation = stabilize.rotation_of("phone.mp4", phone, "rates.csv", config)
    sys.setprofile(None)
    results += [rotation, metrics.judge("out.mp4", "small.mp4")]
    frames = np.random.default_rng(0).integers(256, size=(1, 72, 96, 3), dtype=np.uint8).repeat(4, axis=0)
    if hasattr(stabilize, "stabilize_array"):
        results += [stabilize.stabilize_array(frames, fps=30), list(stabilize.stabilize_frames(frames, fps=30))]
    if hasattr(gyro, "simple_lens"):
        results += [gyro.simple_lens(192, 108, 170.0), gyro.ReadOptions(), gyro.SyncSettings()]
    if hasattr(stabilize, "find_jobs"):
        jobs = stabilize.find_jobs([Path("small.mp4")], Path("many"), config)
        results += [jobs, list(stabilize.batch(jobs, Path("many")))]
    return results


def fields_of(instance):
    if isinstance(instance, tuple):
        return instance._asdict()
    return {field.name: getattr(instance, field.name) for field in dataclasses.fields(instance)}


def instances_in(value):
    """Yield the dataclasses and named tuples in a value, at any depth."""
    if dataclasses.is_dataclass(type(value)) or hasattr(type(value), "_asdict"):
        yield value
        value = fields_of(value)
    if isinstance(value, dict | list | tuple):
        for part in value.values() if isinstance(value, dict) else value:
            yield from instances_in(part)


class RelativePickler(pickle._Pickler):
    """Leaves the working directory out of file names."""

    def save(self, value, save_persistent_id=True):
        if isinstance(value, str | Path) and str(Path.cwd()) in str(value):
            value = type(value)(str(value).replace(str(Path.cwd()), "."))
        super().save(value, save_persistent_id)


class ShorteningPickler(RelativePickler):
    def reducer_override(self, value):
        if isinstance(value, np.ndarray):
            return np.array(value[(slice(AXIS_LENGTH_MAX),) * value.ndim]).__reduce__()
        return NotImplemented


def write_pickles(target):
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        for name in ("small.mp4", "phone.mp4", "rates.csv"):
            shutil.copy(INPUTS / name, name)
        first_of_class = {type(one): one for one in reversed(list(instances_in(call_public_functions())))}
        with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED) as archive:
            for kind, instance in first_of_class.items():
                pickler = RelativePickler if kind.__name__ in COMPLETE else ShorteningPickler
                pickler(data := io.BytesIO(), protocol=4).dump((instance, fields_of(instance)))
                assert Path(folder).name.encode() not in data.getvalue(), kind
                archive.writestr(f"{kind.__module__}.{kind.__name__}", data.getvalue())


if __name__ == "__main__":
    write_pickles(Path(sys.argv[1]).resolve())
