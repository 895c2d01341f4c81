"""What the comparison measures, and on which systems."""

import dataclasses
import enum
from typing import Any

from tests.benchmarks.compare.systems import MEMBERS_MAX, SHARDS


class Kind(enum.Enum):
    STEADY = enum.auto()  # the generator repeats an operation
    HANDOVER = enum.auto()
    FAILOVER = enum.auto()


@dataclasses.dataclass(frozen=True)
class Workload:
    title: str
    rows: tuple[str, ...]  # the labels of the systems, or of Roster's workers
    flags: dict[str, Any] = dataclasses.field(default_factory=dict)  # of the generator
    figure: str = "p50_ms"  # by which it is compared, if it has no table of its own
    length: float = 1  # of a sample, relative to the option --seconds
    kind: Kind = Kind.STEADY
    is_slow: bool = False


# Lengths of samples. A median settles much sooner than a rate or a 99th percentile.
BRIEF, MEDIUM = 0.2, 0.625

WORKERS = ("Go", "Python", "Java", "Node", "`rosterctl work`")
REPLICATED = ("Roster", "Kafka", "etcd")
GROUPS = ("Roster", "Kafka")
PEERS = ("Kafka", "Kafka, synced", "etcd")
STORES = ("PostgreSQL", "Redis, synced", "Redis, no log")
ALL = ("Roster", "floor", *PEERS, "Roster, 1 node", *STORES)
HEARTBEAT = {"shards": SHARDS, "renew": True}
PACED = {**HEARTBEAT, "clients": 100, "rate": 1000}


def on_groups(title: str, operation: str, clients: int, length: float = BRIEF) -> Workload:
    return Workload(title, GROUPS, {"operation": operation, "clients": clients}, length=length)


# The listings come first, since the groups of workers stay. The memory is read before the large
# loads. The failover comes last, since it leaves Kafka's partitions unevenly spread.
FAST = {
    "list": on_groups("list 100 groups", "list", 100),
    "describe": on_groups("describe 100 groups", "describe", 100),
    "heartbeat": Workload(
        "heartbeat", ("Roster", "Roster, long poll", "Kafka", "etcd", *STORES), PACED, length=MEDIUM
    ),
    "commit-1": Workload("commit, 1 client", ALL, length=MEDIUM),
    "commit-64": Workload("commit, 64 clients", ALL, {"clients": 64}, "rate"),
    "read-1": Workload("read, 1 client", REPLICATED, {"operation": "read"}, length=BRIEF),
    "read-64": Workload(
        "read, 64 clients", REPLICATED, {"operation": "read", "clients": 64}, "rate", MEDIUM
    ),
    # Roster holds a worker's renewals beyond 20 per second, so a closed loop would measure that.
    "renewal": Workload(
        "renewal", ("Roster", "etcd"), {**PACED, "operation": "renew"}, length=BRIEF
    ),
    "rebalance-10": on_groups("rebalance, 10 members", "rebalance", 10),
    "rebalance-1000": on_groups("rebalance, 1,000 members", "rebalance", MEMBERS_MAX, MEDIUM),
    "handover": Workload("handover", (*WORKERS, "etcd"), kind=Kind.HANDOVER),
    "failover": Workload("failover", REPLICATED, figure="seconds", kind=Kind.FAILOVER),
}


def slowed(name: str, **changes: Any) -> tuple[str, Workload]:
    return f"slow-{name}", dataclasses.replace(FAST[name], is_slow=True, length=BRIEF, **changes)


SLOW = dict(
    [
        slowed("list"),
        slowed("describe"),
        slowed("commit-1", rows=("Roster", *PEERS, *STORES)),
        slowed("commit-64", rows=REPLICATED),
        slowed("read-1"),
        slowed("renewal"),
        slowed("rebalance-10"),
        slowed("handover"),
    ]
)
WORKLOADS = FAST | SLOW
