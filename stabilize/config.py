"""The public name of `stabilize.settings.config`: `Config`, presets and TOML files."""

from stabilize.settings.config import *  # noqa: F403
from stabilize.settings.config import settings_page
from stabilize_aliases.old_names import keep_old_names

keep_old_names(__name__)

if __name__ == "__main__":
    print(settings_page(), end="")
