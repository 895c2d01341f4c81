"""The router, and a rolling deploy with drain and warm-up under routed calls."""

import asyncio
import collections
import contextlib
import csv
import threading
import time
import unittest
import uuid
from concurrent import futures
from pathlib import Path
from unittest import mock

import pytest
from support import LONG_S, new_worker, wait_until

import roster
from roster.testing import Throwaway

GROUP = "crew"
WORKERS = 3
SHARDS = 12
LOAD_S = 2


class Service:
    """Counts the calls of each shard in its offset. A shard's state takes LOAD_S to load."""

    def __init__(self, client, address):
        self.loaded = set()
        self.cold_starts = []
        self.worker = roster.Worker(
            client,
            GROUP,
            ["users"],
            self.work,
            address=address,
            session_timeout=LONG_S,
            drain_timeout=LONG_S,
            prepare_timeout=LONG_S,
            prepare=self.prepare,
            discard=lambda shard: self.loaded.remove(shard.id),
        )

    async def prepare(self, shard):
        await asyncio.sleep(LOAD_S)
        self.loaded.add(shard.id)

    async def work(self, shard):
        if shard.id not in self.loaded:
            self.cold_starts.append(shard.id)
            await self.prepare(shard)
        await shard.sleep(3600)
        self.loaded.remove(shard.id)

    def handle(self, shard_id, owner_epoch):
        with self.worker.hold(shard_id, owner_epoch) as shard:
            if shard_id not in self.loaded:
                raise roster.NotOwnerError
            shard.save(shard.offset + 1)
            return shard.offset


class Routing(unittest.TestCase):
    def setUp(self):
        self.services = {}
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        node = self.stack.enter_context(Throwaway())
        self.client = node.client
        self.admin = roster.Client(node.admin)
        self.admin.call("POST", "/v1/topics", {"topic": "users", "partition_count": SHARDS})
        self.router = self.stack.enter_context(self.client.router(GROUP))

    def test_keys_are_hashed_as_by_kafka(self):
        vectors = Path(__file__).resolve().parents[2] / "conformance/shard_for.csv"
        for row in csv.DictReader(vectors.read_text("utf-8").splitlines()):
            for key in row["key"], row["key"].encode():
                self.assertEqual(
                    roster.shard_for("t", key, int(row["count"])), "t/" + row["partition"]
                )
        self.assertRaises(ValueError, roster.shard_for, "t", "key", 0)
        self.assertRaises(TypeError, roster.shard_for, "t", 7, 1)

    def test_a_watch_follows_its_group_to_a_cluster_with_lower_versions(self):
        def join(node, address):
            node.client.create_shards("bots", ["alice"])
            heartbeat = {"version": 0, "topics": ["bots"], "session_timeout_ms": LONG_S * 1000}
            path = f"/v1/groups/{GROUP}/members/{uuid.uuid4()}"
            node.client.call("PUT", path, {**heartbeat, "address": address})

        older = self.stack.enter_context(Throwaway())
        join(older, "to:80")
        with Throwaway() as newer:
            join(newer, "from:80")
            watch = roster.Client([newer.workers, older.workers]).watch(GROUP)
            self.assertEqual(next(watch)["bots/alice"].address, "from:80")
        self.assertEqual(next(watch)["bots/alice"].address, "to:80")

    def test_only_a_missing_or_wrong_owner_is_retried(self):
        self.assertRaises(roster.NotOwnerError, self.router.call, "users/0", self.fail, timeout=0)
        with roster.Worker(self.client, GROUP, ["users"], session_timeout=LONG_S):
            send = mock.Mock(side_effect=[roster.NotOwnerError, OSError])
            self.assertRaises(OSError, self.router.call, "users/0", send, timeout=LONG_S)
            send = mock.AsyncMock(side_effect=[roster.NotOwnerError, "done"])
            self.assertEqual(
                asyncio.run(self.router.call_async("users/0", send, timeout=LONG_S)), "done"
            )
            self.router.close()
            self.assertRaises(roster.NotOwnerError, self.router.call, "users/0", self.fail)
            with self.assertRaises(roster.NotOwnerError):
                asyncio.run(self.router.call_async("users/0", self.fail))

    def start_service(self):
        address = f"service-{len(self.services)}"
        service = self.services[address] = Service(self.client, address)
        self.stack.enter_context(service.worker)
        self.stack.callback(lambda: service.worker._member.leave())  # Nobody would take over.
        wait_until(lambda: service.worker.status().healthy)
        return service

    def call(self, shard):
        return self.router.call(
            shard,
            lambda owner: self.services[owner.address].handle(shard, owner.owner_epoch),
            timeout=LONG_S,
        )

    def call_until(self, is_over):
        """Checks that each call takes effect exactly once. Returns the calls' durations."""
        counts = collections.Counter()
        durations = []
        while not is_over.wait(0.002):
            key = str(len(durations))
            shard = roster.shard_for("users", key, SHARDS)
            began = time.monotonic()
            counts[shard] += 1
            self.assertEqual(self.call(shard), counts[shard])
            durations.append(time.monotonic() - began)
        return durations

    def test_a_rolling_deploy_loses_no_call(self):
        old = [self.start_service() for _ in range(WORKERS)]
        new = []
        is_over = threading.Event()
        wait_until(
            lambda: all(len(s.loaded) == len(s.worker.shards()) == SHARDS // WORKERS for s in old)
        )
        self.admin.call("PATCH", f"/v1/groups/{GROUP}/settings", {"rebalance_delay_ms": 30000})
        executor = self.stack.enter_context(futures.ThreadPoolExecutor())
        calls = executor.submit(self.call_until, is_over)
        try:
            for service in old:
                service.worker.stop()
                new.append(self.start_service())
                service.worker.close()
            wait_until(lambda: sum(len(s.worker.shards()) for s in new) == SHARDS)
        finally:
            is_over.set()
        durations = calls.result()
        print(f"{len(durations)} calls, the slowest took {max(durations) * 1000:.0f} ms")
        self.assertEqual([s.cold_starts for s in new], [[]] * WORKERS)


@pytest.mark.parametrize(
    "options, lingers",
    [
        ({"address": "here:80"}, True),
        ({"address": "here:80", "capacity": 0}, False),
        ({}, False),
    ],
)
def test_a_worker_with_an_address_outlasts_its_last_shard(client, options, lingers):
    states = []
    worker = new_worker(client, **options)
    with mock.patch("roster._worker.time") as clock, mock.patch("roster._worker.LINGER_S", 9000):
        clock.sleep.side_effect = lambda _: states.append(worker.status().state)
        with worker:
            wait_until(lambda: worker.status().ready)
            if "capacity" not in options:
                wait_until(worker.shards)
    if lingers:
        assert states == ["leaving"]
        assert 8000 < clock.sleep.call_args.args[0] <= 9000
    else:
        assert states == []
