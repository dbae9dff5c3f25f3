"""Transcode and retime audio tracks."""
