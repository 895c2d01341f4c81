"""Real clients; README.md."""

from .kinds import KINDS, prepare  # noqa: F401
from .pool import ClientPool  # noqa: F401
