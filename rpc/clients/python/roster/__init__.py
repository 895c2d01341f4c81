"""Works on shards that Roster assigns: every shard has exactly one owner."""

from .client import Client, Refused, Unreachable
from .shard import Shard
from .throwaway import Throwaway
from .worker import Worker

__all__ = ["Client", "Refused", "Shard", "Throwaway", "Unreachable", "Worker"]
