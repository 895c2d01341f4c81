"""What a worker reports about itself: its status, and the same values as metrics."""

import dataclasses
from typing import Literal

State = Literal["joining", "active", "paused", "leaving", "stopped", "failed"]
MetricType = Literal["gauge", "counter"]

ONLY_FAILED = (
    "the worker is not ready, because its work has only ever failed. It becomes ready when work on "
    "a shard succeeds. If it has no shard left, fix the cause and restart it"
)


@dataclasses.dataclass(frozen=True)
class Status:
    """The result of `Worker.status`. Its counters begin when the worker is created."""

    healthy: bool
    """The worker has a lease, with or without shards. An outage makes it false on all workers."""
    ready: bool
    """The worker has joined and not failed, and its work has not only ever failed."""
    state: State
    """It is `"paused"` while the lease is not renewed, and `"failed"` after a fatal error."""
    last_error: BaseException | None
    """The latest error of a heartbeat, a sync or the work. It is kept after recovery."""
    lease_valid: bool = False
    """The lease permits work. Unlike `healthy`, it is also true while the worker leaves."""
    shard_count: int = 0
    """The number of shards that the worker holds, without those that it only warms up."""
    failing_shard_count: int = 0
    """The number of shards whose work has failed, and has not recovered since."""
    stalled_shard_count: int = 0
    """The number of shards whose work is stalled."""
    start_count: int = 0
    """How often work on a shard was started."""
    failure_count: int = 0
    """How often work on a shard has failed."""
    heartbeat_count: int = 0
    """How many heartbeats the cluster has accepted."""
    request_failure_count: int = 0
    """How many heartbeats got no successful response."""
    contact_loss_count: int = 0
    """How often the lease was not renewed in time, so that the work had to pause."""


@dataclasses.dataclass(frozen=True)
class Metric:
    """An entry in the result of `Worker.metrics`."""

    name: str
    """Its name in Prometheus, such as `"roster_work_starts_total"`."""
    type: MetricType
    """Either `"gauge"` or `"counter"`."""
    help: str
    """What it measures, in one sentence."""
    labels: dict[str, str]
    """The one label `group`, which tells the workers of a process apart."""
    value: int
    """Its current value."""


@dataclasses.dataclass
class Counters:
    """The fields of `Status` that only grow."""

    start_count: int = 0
    failure_count: int = 0
    heartbeat_count: int = 0
    request_failure_count: int = 0
    contact_loss_count: int = 0


def to_metrics(status: Status, group: str) -> list[Metric]:
    """The names, help texts and order are those of `rosterctl work`."""

    def gauge(name: str, value: int, text: str) -> Metric:
        return Metric(f"roster_work_{name}", "gauge", text, {"group": group}, int(value))

    def counter(name: str, value: int, text: str) -> Metric:
        return Metric(f"roster_work_{name}_total", "counter", text, {"group": group}, value)

    return [
        gauge("ready", status.ready, "1 if /readyz succeeds."),
        gauge("lease_valid", status.lease_valid, "1 if the lease permits work."),
        gauge("shards", status.shard_count, "Shards that the worker holds."),
        gauge("failing_shards", status.failing_shard_count, "Shards whose work is failing."),
        gauge("stalled_shards", status.stalled_shard_count, "Shards whose work is stalled."),
        counter("starts", status.start_count, "Times that work on a shard was started."),
        counter("failures", status.failure_count, "Times that work on a shard failed."),
        counter("heartbeats", status.heartbeat_count, "Accepted heartbeats."),
        counter(
            "request_failures",
            status.request_failure_count,
            "Heartbeats without a successful response.",
        ),
        counter(
            "contact_losses",
            status.contact_loss_count,
            "Times that the lease was not renewed in time.",
        ),
    ]
