"""What ends a run of failures. The tests move the clock that times a call of the work."""

import itertools
import queue
import threading
from unittest import mock

import pytest
from support import heartbeats, idle, new_worker, save_rejected_offset, spy_on_requests, wait_until

from roster import _execution


@pytest.fixture
def clock():
    with mock.patch.object(_execution, "now", return_value=0) as now:
        yield now


def reported_counts(requests):
    reports = [each["failures"].get("bots/alice") for each in heartbeats(requests)]
    return [report["count"] for report in reports if report]


@pytest.mark.parametrize(
    "advance, lasted_s, count", [(1, 5, 1), (1, 4.9, 2), (0, 59.9, 2), (0, 60, 1)]
)
def test_the_count_after_a_second_failure(node, clock, advance, lasted_s, count):
    node.client.create_shards("bots", ["alice"])
    calls = itertools.count(1)
    has_failed_twice = threading.Event()

    def work(shard):
        call = next(calls)
        if call == 1:
            shard.save(7)
            raise RuntimeError("the first failure")
        if call == 2:
            shard.save(shard.offset + advance)
            clock.return_value += lasted_s
            raise RuntimeError("the second failure")
        has_failed_twice.set()
        idle(shard)

    with spy_on_requests(node.client) as requests, new_worker(node.client, work) as worker:
        has_failed_twice.wait()
        assert reported_counts(requests)[-1] == count
        assert worker.status().failure_count == 2


def test_the_next_heartbeat_reports_the_recovery_of_running_work(node, clock):
    node.client.create_shards("bots", ["alice"])
    counts = []

    def work(shard):
        if shard.offset == 0:
            shard.save(1)
            raise RuntimeError("the first call fails")
        clock.return_value += 5
        shard.save(2)
        shard.flush()
        counts.append(reported_counts(requests)[-1])
        idle(shard)

    with spy_on_requests(node.client) as requests, new_worker(node.client, work) as worker:
        wait_until(lambda: counts)
        assert counts == [0]
        assert worker.status().failing_shard_count == 0


def test_progress_ends_a_run_of_rejected_finishes(client, clock):
    client.create_shards("stream", ["a"])
    calls = itertools.count(1)
    counts = queue.Queue()

    def work(shard):
        counts.put(shard.shard.failures)
        if next(calls) == 2:
            shard.save(shard.offset + 1)
            clock.return_value += 5
        save_rejected_offset(shard)
        shard.finish()

    with new_worker(client, work, topic="stream"):
        assert [counts.get() for _ in range(3)] == [0, 1, 1]
