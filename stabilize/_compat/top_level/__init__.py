"""The released top-level modules. `setup.py` installs a copy of each other file here beside `stabilize/`."""
