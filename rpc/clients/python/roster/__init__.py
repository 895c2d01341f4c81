"""Works on shards that Roster assigns: every shard has exactly one owner."""

from .client import Client, Owner
from .router import NotOwner, Router, shard_for
from .shard import AsyncShard, Shard
from .throwaway import Throwaway
from .transport import Error
from .warmup import IncomingShard
from .worker import Status, Worker

__all__ = [
    "AsyncShard",
    "Client",
    "Error",
    "IncomingShard",
    "NotOwner",
    "Owner",
    "Router",
    "Shard",
    "Status",
    "Throwaway",
    "Worker",
    "shard_for",
]
