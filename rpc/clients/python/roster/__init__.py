"""Works on shards that Roster assigns: every shard has exactly one owner.

```python
import roster

def work(shard: roster.Shard) -> None:
    while shard.is_mine():
        print(shard.name, shard.offset)
        shard.save(shard.offset + 1)
        shard.sleep(1)

client = roster.Client("localhost:9095")
client.create_shards("bots", ["alice", "bob"])
roster.Worker(client, "crew", ["bots"], work).run()
```

Begin with `Worker` and `Shard`. `roster.probes` serves health checks and metrics, and
`roster.testing` has fake shards and a real server for tests. All durations and times are in
seconds.
"""

from . import _watchdog
from ._client import Client, Owner
from ._errors import (
    AuthenticationError,
    AuthorizationError,
    NameTakenError,
    NotOwnerError,
    OffsetRejectedError,
    RequestError,
    RosterError,
    ShardLostError,
    SyncConflictError,
    UnavailableError,
)
from ._hold import Hold, Holder
from ._router import Router, shard_for
from ._shard import AsyncShard, BaseShard, Position, Shard
from ._status import Metric, Status
from ._topics import NamedShard, StreamShard, SyncResult
from ._warmup import IncomingShard
from ._worker import Worker

_watchdog.replace_frozen_program()

# The API reference has this order.
__all__ = [
    "Worker",
    "Status",
    "Metric",
    "BaseShard",
    "Shard",
    "AsyncShard",
    "Hold",
    "Holder",
    "IncomingShard",
    "Position",
    "Client",
    "NamedShard",
    "StreamShard",
    "SyncResult",
    "Owner",
    "Router",
    "shard_for",
    "RosterError",
    "RequestError",
    "UnavailableError",
    "AuthenticationError",
    "AuthorizationError",
    "NameTakenError",
    "SyncConflictError",
    "ShardLostError",
    "OffsetRejectedError",
    "NotOwnerError",
]
