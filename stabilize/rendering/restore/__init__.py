"""Sharpen output frames with detail from their neighbours."""

from localfiles.old_names import keep_old_names

keep_old_names(__name__)
