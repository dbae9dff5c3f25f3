"""Build steps that pyproject.toml cannot express. Where the kernels cannot be built, the package works without them."""

import os
from concurrent.futures import ThreadPoolExecutor
from copy import copy
from pathlib import Path

from setuptools import Extension, find_namespace_packages, setup
from setuptools.command.build_ext import build_ext

PACKAGE_DIR = {"stabilize": "stabilize", "stabilize.gyro": "gyro", "stabilize.metrics": "metrics"}
FOLDER = Path("stabilize/kernels")
ENTRY = (FOLDER / "module.c").as_posix()  # it checks the processor, so it must run on all of them
KERNELS = Extension(
    "stabilize.kernels._compiled",
    sorted(file.as_posix() for file in FOLDER.glob("*.c")),
    depends=sorted(file.as_posix() for file in FOLDER.glob("*.h")),
    define_macros=[("Py_LIMITED_API", "0x030E0000")],
    py_limited_api=True,
    optional=True,
)

# No flag of gcc or clang names a processor, so that one call can build both halves of a universal2 module.
UNIX_FLAGS = ["-O3", "-fno-math-errno", "-g0"]  # Python's own flags ask for debug information, which slows the build
FLAGS = {
    "unix": UNIX_FLAGS,
    # On Windows, gcc spills AVX registers with aligned moves to a stack that it has not aligned (gcc bug 54412).
    "mingw32": [*UNIX_FLAGS, "-DMS_WIN64", "-Wa,-muse-unaligned-vector-move"],
    # Link-time code generation could inline AVX2 code into the entry.
    "msvc": ["/std:c11", "/O2", "/GL-"],
}


class BuildKernels(build_ext):
    """Choose the flags once the compiler is known, and compile the files in parallel."""

    def build_extension(self, ext):
        kind, ext = self.compiler.compiler_type, copy(ext)
        flags = ext.extra_compile_args = FLAGS.get(kind, UNIX_FLAGS)
        if kind == "msvc" and self.plat_name == "win-amd64":  # MSVC enables AVX2 for a file, not for a function
            flags = [*flags, "/arch:AVX2"]

        def compile_file(source):
            options = {"macros": ext.define_macros, "debug": self.debug, "extra_postargs": flags}
            return self.compiler.compile([source], output_dir=self.build_temp, **options)[0]

        # setuptools would compile the files of one extension in turn, so it gets only the entry.
        loops = [source for source in ext.sources if source != ENTRY]
        threads = 1 if kind == "msvc" else os.cpu_count()  # its MSVC driver initialises itself without a lock
        self.mkpath(str(self.build_temp / FOLDER))
        with ThreadPoolExecutor(threads) as pool:
            ext.extra_objects = list(pool.map(compile_file, loops))
        ext.sources, ext.depends = [ENTRY], [*ext.depends, *loops]
        super().build_extension(ext)


def list_packages():
    """Return the import names of all folders, including those that hold only data."""
    below = (f"{name}.{sub}" for name, folder in PACKAGE_DIR.items() for sub in find_namespace_packages(folder))
    return [*PACKAGE_DIR, *below]


if __name__ == "__main__":
    setup(
        packages=list_packages(),
        package_dir=PACKAGE_DIR,
        ext_modules=[KERNELS],
        cmdclass={"build_ext": BuildKernels},
        options={"bdist_wheel": {"py_limited_api": "cp314"}},
    )
