"""The packages on PyPI that provide `cv2`. Only one of them may be installed."""

OPENCV_PACKAGES = (
    "opencv-python-headless",
    "opencv-python",
    "opencv-contrib-python-headless",
    "opencv-contrib-python",
)
