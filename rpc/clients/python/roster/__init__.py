"""Works on shards that Roster assigns: every shard has exactly one owner."""

from .client import Client, Error
from .shard import Shard
from .throwaway import Throwaway
from .worker import Worker

__all__ = ["Client", "Error", "Shard", "Throwaway", "Worker"]
