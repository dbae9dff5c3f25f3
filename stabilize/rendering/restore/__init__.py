"""Sharpen output frames with detail from their neighbours."""
