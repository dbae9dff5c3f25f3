"""The compiled kernels; all else is in pyproject.toml. Where they cannot be built, the package works without them."""

from pathlib import Path

from setuptools import Extension, setup

KERNELS = Extension(
    "stabilize.kernels._compiled",
    sorted(file.as_posix() for file in Path("stabilize/kernels").glob("*.c")),
    depends=["stabilize/kernels/kernels.h"],
    extra_compile_args=["-O3", "-fno-math-errno", "-fopenmp-simd"],
    define_macros=[("Py_LIMITED_API", "0x030B0000")],
    py_limited_api=True,
    optional=True,
)

setup(ext_modules=[KERNELS], options={"bdist_wheel": {"py_limited_api": "cp311"}})
