"""Programs that use real Kafka client libraries. README.md describes what they do."""

from .kinds import KINDS, prepare  # noqa: F401
from .pool import ClientPool  # noqa: F401
