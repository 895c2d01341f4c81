"""Where stalled work is reported to be. The conformance suite tests when it is reported."""

import asyncio
import contextlib
import importlib
import json
import queue
import subprocess
import sys
import threading
import unittest
from unittest import mock

if "--gevent" in sys.argv:
    sys.argv.remove("--gevent")
    importlib.import_module("gevent.monkey").patch_all()

from support import wait_until

import roster
from roster._health import MAX_FIELD_BYTES, bounded
from roster._log_queue import queued_log
from roster._transport import Response
from roster.testing import Throwaway


def query(database):
    database.wait()


async def query_async(database):
    await asyncio.to_thread(database.wait)


def body_of(function):
    return f"test_stalls.py:{function.__code__.co_firstlineno + 1} in {function.__name__}"


class Stalls(unittest.TestCase):
    def setUp(self):
        self.database = threading.Event()
        self.heartbeats = queue.Queue()

    @contextlib.contextmanager
    def worker(self, work, count):
        def attempt(method, path, body, *arguments, **options):
            heartbeat = json.loads(body)
            self.heartbeats.put(heartbeat)
            body = json.dumps({**heartbeat, "wait_ms": 50})
            status, result = forward(method, path, body, *arguments, **options)
            return Response(status, {**result, "stall_threshold_ms": 200})

        with Throwaway() as node:
            node.client.create_shards("bots", map(str, range(count)))
            forward = node.client._transport.attempt
            with mock.patch.object(node.client._transport, "attempt", attempt):
                with roster.Worker(node.client, "crew", ["bots"], work, session_timeout=300):
                    try:
                        yield
                    finally:
                        self.database.set()

    def await_locations(self, expected):
        for _ in range(1000):
            stalls = self.heartbeats.get().get("stalled", {})
            locations = [stall.get("location") for stall in stalls.values()]
            if locations == expected:
                break
        self.assertEqual(locations, expected)

    def test_all_threads_hang(self):
        def work(shard):
            shard.is_mine()
            query(self.database)
            shard.sleep(3600)

        with self.assertLogs("roster", "WARNING") as logs, self.worker(work, 240):
            self.await_locations([body_of(query)] * 240)
            wait_until(lambda: not queued_log.records)
            logged = len(logs.output)
            for _ in range(3):
                self.await_locations([body_of(query)] * 240)
            self.assertNotIn("stalled", "".join(logs.output[logged:]))
            self.assertIn("(test_stalls.py:", "".join(logs.output))
            self.database.set()
            self.await_locations([])

    def test_the_location_follows_the_work(self):
        def connect():
            connected.wait()

        def work(shard):
            shard.is_mine()
            connect()
            query(self.database)

        connected = threading.Event()
        with self.worker(work, 1):
            try:
                self.await_locations([body_of(connect)])
            finally:
                connected.set()
            self.await_locations([body_of(query)])

    def test_all_greenlets_hang(self):
        test = "Stalls.test_all_threads_hang"
        subprocess.run([sys.executable, __file__, "--gevent", test], check=True)

    def test_one_task_hangs_while_another_sleeps(self):
        async def work(shard):
            if shard.is_mine() and shard.name == "0":
                await query_async(self.database)
            await shard.sleep(3600)

        with self.worker(work, 2):
            self.await_locations([body_of(query_async)])

    def test_a_blocked_event_loop_stalls_sleeping_tasks(self):
        async def work(shard):
            asyncio.get_running_loop().call_soon(query, self.database)
            await shard.sleep(3600)

        with self.worker(work, 1):
            self.await_locations([body_of(query)])
            self.database.set()
            self.await_locations([])

    def test_a_field_of_the_heartbeat_is_bounded(self):
        field = bounded({f"bots/{n:0200}": n for n in range(5000)})
        self.assertAlmostEqual(len(json.dumps(field)), MAX_FIELD_BYTES, delta=250)


if __name__ == "__main__":
    unittest.main()
