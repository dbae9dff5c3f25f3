"""Fill the part of an output frame that its source frame does not cover."""
