"""Label the panels of the README's images."""

import cv2
import numpy as np


def draw_label(image: np.ndarray, label: str) -> None:
    """Write white text on a dark box into the upper left corner of an 8-bit colour image."""
    (text_width, _), _ = cv2.getTextSize(label, cv2.FONT_HERSHEY_SIMPLEX, 0.6, 1)
    image[6:32, 6 : text_width + 22] = 24
    cv2.putText(image, label, (14, 25), cv2.FONT_HERSHEY_SIMPLEX, 0.6, (255, 255, 255), 1, cv2.LINE_AA)
