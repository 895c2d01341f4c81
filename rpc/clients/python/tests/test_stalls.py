"""Where stalled work is reported to be. The conformance suite tests when it is reported."""

import asyncio
import contextlib
import contextvars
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
from roster import _callers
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


async def in_task_group(first, second):
    async with asyncio.TaskGroup() as group:
        group.create_task(first)
        group.create_task(second)


async def one_by_one(*coroutines):
    for task in list(map(asyncio.create_task, coroutines)):
        await task


JOINS = [
    asyncio.gather,
    one_by_one,
    lambda *both: asyncio.wait(list(map(asyncio.create_task, both))),
    lambda *both: asyncio.wait_for(asyncio.gather(*both), 3600),
    lambda *both: asyncio.create_task(one_by_one(*both)),
    in_task_group,
]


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

    def assert_no_stall(self):
        """The heartbeats that it looks at span several thresholds."""
        self.heartbeats = queue.Queue()
        for _ in range(20):
            self.assertNotIn("stalled", self.heartbeats.get())

    def test_only_the_wait_for_a_change_is_idle(self):
        async def work(shard):
            await shard.wait_for(asyncio.to_thread(change.wait))
            await query_async(self.database)

        change = threading.Event()
        with self.worker(work, 1):
            try:
                self.assert_no_stall()
            finally:
                change.set()
            self.await_locations([body_of(query_async)])

    def check_hang_beside_sleeps(self, seconds, in_child):
        async def keep_sleeping(shard):
            while shard.is_mine():
                await shard.sleep(seconds)

        async def hang(shard):
            if in_child:
                shard.is_mine()
            await query_async(self.database)

        async def work(shard):
            sleeper = asyncio.create_task(keep_sleeping(shard))
            await (asyncio.create_task(hang(shard)) if in_child else hang(shard))
            await sleeper

        with self.worker(work, 1):
            self.await_locations([body_of(query_async)])
            self.database.set()
            self.await_locations([])

    def test_a_long_sleep_hides_no_other_task(self):
        self.check_hang_beside_sleeps(3600, in_child=False)

    def test_short_sleeps_hide_no_other_task(self):
        self.check_hang_beside_sleeps(0.01, in_child=True)

    def test_a_task_that_waits_for_idle_tasks_is_not_stalled(self):
        async def work(shard):
            shard.is_mine()
            await JOINS[int(shard.name)](shard.sleep(3600), shard.sleep(3600))

        with self.worker(work, len(JOINS)):
            self.assert_no_stall()

    def test_a_wait_with_a_timeout_is_idle_between_calls(self):
        async def sleep():
            with callers.waiting():
                await asyncio.Event().wait()

        async def work():
            callers.begin()
            sleeper = asyncio.create_task(sleep())
            change = asyncio.create_task(asyncio.Event().wait())
            for now.return_value in 10, 20, 30:
                callers.note_call(is_save=False)
                asyncio.get_running_loop().call_soon(look)
                await asyncio.wait({change}, timeout=0)
            sleeper.cancel()

        def look():
            silent_since.append(callers.silent_since(callers.longest_silent()))

        callers, silent_since = _callers.Callers(), []
        with mock.patch.object(_callers, "now") as now:
            asyncio.run(work())
        self.assertEqual(silent_since, [10, 20, 30])

    def test_a_join_with_a_sleep_hides_no_task_that_never_calls_the_shard(self):
        async def hang():
            while not self.database.is_set():
                await asyncio.sleep(0.01)

        async def work(shard):
            await JOINS[int(shard.name)](hang(), shard.sleep(3600))

        location = f"test_stalls.py:{hang.__code__.co_firstlineno + 2} in hang"
        with self.worker(work, len(JOINS)):
            self.await_locations([location] * len(JOINS))
            self.database.set()
            self.await_locations([])

    def test_a_join_with_a_sleep_hides_no_future(self):
        async def hang(shard):
            await asyncio.gather(in_thread(None, self.database.wait), shard.sleep(3600))

        def in_thread(*arguments):
            return asyncio.get_running_loop().run_in_executor(*arguments)

        with self.worker(hang, 1):
            self.await_locations([body_of(hang)])

    def test_an_idle_child_hides_no_hang_in_the_body_of_its_task_group(self):
        async def work(shard):
            async with asyncio.TaskGroup() as group:
                group.create_task(shard.sleep(3600))
                await query_async(self.database)

        with self.worker(work, 1):
            self.await_locations([body_of(query_async)])

    def test_a_task_outside_the_work_is_not_stalled(self):
        async def dispatch(shard):
            shard.save(1)
            await query_async(self.database)

        async def work(shard):
            dispatcher = contextvars.Context().run(asyncio.create_task, dispatch(shard))
            await shard.sleep(3600)
            await dispatcher

        with self.worker(work, 1):
            self.assert_no_stall()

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
