"""Find the input of an output, undo how either was stored, and pair their frames."""
