"""Track the object that `--subject` names."""
