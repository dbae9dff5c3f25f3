"""What all commands share: standard streams, printing, the conventions of shells, and the option `-v`."""
