"""PyAV 19.1 deprecates the attributes that a stream forwards to its codec context.

The source is searched, because a warning would show only the uses that a test reaches.
"""

import re

import av

from tests.released.public_names import PACKAGES, ROOT

CONTEXT_ONLY = {*dir(av.VideoCodecContext), *dir(av.AudioCodecContext)} - {*dir(av.VideoStream), "name"}
DEPRECATED = CONTEXT_ONLY | {"format", "thread_count", "thread_type"}
STREAM_ATTRIBUTE = re.compile(r"(?:stream|streams\.\w+\[\w+\])\.(\w+)\b(?!\()")


def test_codec_settings_are_accessed_through_the_codec_context():
    files = (file for package in PACKAGES for file in (ROOT / package).rglob("*.py"))
    uses = ((file, name) for file in files for name in STREAM_ATTRIBUTE.findall(file.read_text(encoding="utf-8")))
    assert [(file, name) for file, name in uses if name in DEPRECATED] == []
