"""Sharpen output frames with detail from their neighbours."""

from stabilize_aliases.old_names import keep_old_names

keep_old_names(__name__)
