"""Fill the part of an output frame that its source frame does not cover."""

from stabilize_aliases.old_names import keep_old_names

keep_old_names(__name__)
