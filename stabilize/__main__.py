"""`python -m stabilize`."""

from stabilize.runtime.import_path import leave_current_folder

if __name__ == "__main__":
    leave_current_folder()
    from stabilize.cli import main

    main()
