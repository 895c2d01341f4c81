"""pytest applies a conftest.py only to its own folder, so this one imports the shared one."""

from tests.conftest import *  # noqa: F403
