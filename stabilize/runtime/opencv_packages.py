"""The packages on PyPI that provide `cv2`. Only one of them may be installed."""

OPENCV_PACKAGES = (
    "opencv-python-headless",
    "opencv-python",
    "opencv-contrib-python-headless",
    "opencv-contrib-python",
)


def installed_opencv_packages() -> dict[str, str]:
    """Return the version of each installed package that provides `cv2`."""
    from importlib.metadata import distributions  # imported late: most runs do not need it

    return {name: found.version for name in OPENCV_PACKAGES for found in distributions(name=name)}
