"""What the conformance suite does not reach."""

import asyncio
import datetime
import json
import multiprocessing
import queue
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from unittest import mock

import roster

GROUP, TEXT = "night crew", 'page "4"\n\\ é'


def wait_until(condition):
    while not condition():
        time.sleep(0.01)


def save_rejected_offset(shard):
    """As if the cluster's limit had been lowered since the join."""
    with shard._member.changed, mock.patch.object(shard._member, "max_text_bytes", 5000):
        shard.save(shard.offset, "x" * 5000)


class Library(unittest.TestCase):
    def setUp(self):
        self.node = roster.Throwaway()
        self.addCleanup(self.node.close)
        self.client = self.node.client
        self.transport = self.client._transport
        self.client.create_shards("bots", ["alice", "bob"])

    def test_owners_are_seen_and_flushed_offset_outlasts_a_session(self):
        client, starts = self.client, queue.Queue()

        def work(shard):
            if shard.name == "alice":
                start = shard.offset, shard.text, shard.time_ms
                is_right = shard.flush()
                save_rejected_offset(shard)
                is_right &= not shard.flush()
                shard.save(7, TEXT, 1700)
                shard.report_load(1.5)
                starts.put((*start, is_right and shard.flush()))
            shard.sleep(3600)

        watch = client.watch(GROUP)
        self.assertEqual(next(watch), {})
        with roster.Worker(client, GROUP, ["bots"], work, address="here:80", session_ms=300000):
            self.assertEqual(starts.get(), (0, "", None, True))
            self.assertEqual(next(o for o in watch if len(o) == 2), next(client.watch(GROUP)))
            client.delete_shards("bots", ["bob"])
            self.assertEqual(list(next(o for o in watch if len(o) < 2)), ["bots/alice"])
            owner = client.owner(GROUP, "bots/alice")
            self.assertEqual(owner["address"], "here:80")
            self.node.expire(owner["member"])
            self.assertEqual(starts.get(), (7, TEXT, 1700, True))
        self.assertIsNone(client.owner(GROUP, "bots/alice"))

    def test_shards_wait_for_the_next_worker_of_a_name(self):
        starts = queue.Queue()

        def worker(name):
            def work(shard):
                starts.put(name)
                shard.sleep(3600)

            return roster.Worker(
                self.client, GROUP, ["bots"], work, name=name, session_ms=300000, back_ms=300000
            )

        with worker("a"):
            self.assertEqual([starts.get(), starts.get()], ["a", "a"])
            for _ in range(2):
                with worker("b"):
                    self.assertEqual(starts.get(), "b")

    def test_work_that_fails_or_finishes_an_open_shard_is_called_again(self):
        calls = {"alice": queue.Queue(), "bob": queue.Queue()}

        def work(shard):
            if shard.name == "carol":
                while shard.sleep(0.1):
                    shard.flush()  # Work is called again with a response, which must not be held.
                return
            calls[shard.name].put(time.monotonic())
            if shard.name == "alice":
                shard.save("no number")
            shard.finish()

        self.client.create_shards("bots", ["carol"])
        worker = roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000)
        with self.assertLogs("roster"), worker:
            for times in calls.values():
                first, second = times.get(), times.get()
                self.assertGreater(second - first, 0.9)

    def test_a_worker_leaves_although_a_fork_still_runs(self):
        starts = queue.Queue()
        with roster.Worker(self.client, GROUP, ["bots"], starts.put, session_ms=1800000):
            starts.get()
            fork = multiprocessing.get_context("fork").Process(target=signal.pause, daemon=True)
            fork.start()
            self.addCleanup(fork.kill)
        self.assertEqual(next(self.client.watch(GROUP)), {})

    def test_a_worker_ends_with_its_watchdog_although_no_thread_can_start(self):
        program = (
            "import roster, threading; watchdog = roster.watchdog.Watchdog(''); "
            "threading.Thread.start = None; watchdog.process.kill(); watchdog.join()"
        )
        ended = subprocess.run([sys.executable, "-c", program], capture_output=True)
        self.assertEqual((ended.returncode, ended.stderr), (1, b""))

    def test_a_heartbeat_names_no_empty_load_and_times_out_before_a_release_is_overdue(self):
        def work(shard):
            shard.save(1)
            shard.flush()
            worker.stop()

        worker = roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000)
        with mock.patch.object(self.transport, "attempt", wraps=self.transport.attempt) as attempt:
            worker.run()
        for call in attempt.call_args_list:
            self.assertIn('"load": {}', call.args[2])
            self.assertLess(call.args[3], 38)

    def test_the_end_of_stopped_work_is_told_at_once(self):
        starts = queue.Queue()

        def work(shard):
            starts.put(None)
            shard.sleep(3600)

        with mock.patch.object(self.transport, "attempt", wraps=self.transport.attempt) as attempt:
            with roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000):
                starts.get()
                starts.get()
                self.client.call("DELETE", "/v1/topics/bots/shards/bob?wait_ms=0")
                next(o for o in self.client.watch(GROUP) if "bots/bob" not in o)
        sent_seq = [call.args[2] for call in attempt.call_args_list if call.args[0] == "PUT"]
        self.assertIn('"wait_ms": 0,', next(b for b in sent_seq if '"released": {"bots/bob"' in b))

    def test_what_is_saved_after_a_release_is_not_flushed(self):
        shards = {"alice": queue.Queue(), "bob": queue.Queue()}

        def work(shard):
            shards[shard.name].put(shard)
            shard.sleep(3600)

        with roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000):
            alice, bob = shards["alice"].get(), shards["bob"].get()
            self.client.delete_shards("bots", ["bob"])
            next(o for o in self.client.watch(GROUP) if "bots/bob" not in o)
            for shard, is_stored in (alice, True), (bob, False):
                shard.save(1)
                self.assertEqual(shard.flush(), is_stored)

    def test_rejected_offset_does_not_undo_a_finish(self):
        said = queue.Queue()

        def work(shard):
            shard.finish()
            save_rejected_offset(shard)
            said.put(shard.flush() or shard.is_mine())

        worker = roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000)
        with self.assertLogs("roster"), worker:
            self.assertFalse(said.get())

    def test_an_unknown_option_is_an_error_at_once(self):
        for option in "adress", "delta":
            with self.assertRaisesRegex(TypeError, option):
                roster.Worker(self.client, GROUP, ["bots"], print, **{option: True})

    def test_a_bad_value_fails_only_its_call(self):
        shards = queue.Queue()
        with roster.Worker(self.client, GROUP, ["bots"], shards.put, session_ms=300000):
            shard = shards.get()
            for values in (
                (1, datetime.datetime.now()),
                (1, b"x"),
                (1, "\ud83d"),
                (1, "\0"),
                (1, "é" * 2048 + "x"),
                (1, "", 1.5),
                (-1,),
                (2**63,),
                (1.0,),
            ):
                self.assertRaises((TypeError, ValueError), shard.save, *values)
            self.assertEqual(shard.offset, 0)
            with self.assertLogs("roster"):
                save_rejected_offset(shard)
                self.assertFalse(shard.flush())
            shard.save(2**63 - 1, "é" * 2048)
            self.assertTrue(shard.flush())

    def test_the_text_limit_is_the_clusters(self):
        shards, decode, limits = queue.Queue(), roster.transport.decode, [{"max_text_bytes": 9}]
        worker = roster.Worker(self.client, GROUP, ["bots"], shards.put, session_ms=300000)
        with (
            mock.patch(
                "roster.transport.decode",
                lambda response: decode(response) | (limits.pop() if limits else {}),
            ),
            worker,
        ):
            shard = shards.get()
            shard.save(1, "x" * 9)
            self.assertTrue(shard.flush())
            self.assertRaises(ValueError, shard.save, 1, "x" * 10)
            shard.save(1, "xxx", 17)
            self.assertRaises(ValueError, shard.save, 1, "xxxx", 17)

    def test_large_last_offsets_survive_a_leave_and_failures_after_410(self):
        shards, send, text = queue.Queue(), self.transport.attempt, "\1" * 4096
        self.client.create_shards("big", [f"n{i}" for i in range(60)])

        def work(shard):
            shards.put(shard)
            shard.sleep(3600)
            shard.save(shard.offset + 1, text)

        def attempt(method, path, content, *arguments, **options):
            if json.loads(content)["leaving"]:
                wait_until(lambda: not worker._member.running)
            if statuses:
                return statuses.pop(0), {}
            status, result = send(method, path, content, *arguments, **options)
            return (410, {}) if is_gone and status == 200 else (status, result)

        for offset in range(3):
            statuses, is_gone = [], False
            worker = roster.Worker(self.client, GROUP, ["big"], work, session_ms=300000)
            with mock.patch.object(self.transport, "attempt", attempt), worker:
                self.assertEqual([shards.get().offset for _ in range(60)], [offset] * 60)
                if offset == 1:
                    statuses, is_gone = [410, 503, 503], True

    def test_a_hung_token_provider_does_not_stall_heartbeats(self):
        shards, tokens = queue.Queue(), queue.Queue()
        tokens.put("only")
        self.transport.credentials.provider = tokens.get
        with roster.Worker(self.client, GROUP, ["bots"], shards.put, session_ms=300000):
            shard = shards.get()
            shard.save(1)
            self.assertTrue(shard.flush())

    def test_a_proxys_200_is_no_response(self):
        worker = roster.Worker(self.client, GROUP, ["bots"], print, session_ms=300000)
        with mock.patch("roster.transport.decode", return_value={"ok": True}), worker:
            wait_until(lambda: worker.status().last_error)
            self.assertEqual(worker.status().state, "joining")

    def test_a_watch_leaves_a_silent_node_after_8_seconds(self):
        with mock.patch.object(self.transport, "attempt", wraps=self.transport.attempt) as attempt:
            next(self.client.watch(GROUP))
        self.assertEqual(attempt.call_args.args[3], 8)

    def test_async_work_runs_on_the_callers_loop_or_on_its_own(self):
        starts = queue.Queue()

        async def work(shard):
            shard.save(shard.offset + 1)
            starts.put((shard.offset, await shard.flush(), asyncio.get_running_loop()))
            await shard.sleep(3600)
            await asyncio.sleep(0.05)
            shard.save(shard.offset + 9)

        async def main():
            async with roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000):
                for _ in range(2):
                    self.assertEqual(
                        await asyncio.to_thread(starts.get), (1, True, asyncio.get_running_loop())
                    )

        asyncio.run(main())
        with roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000):
            self.assertEqual(starts.get()[:2], (11, True))

    def test_a_coroutine_is_never_dropped_silently(self):
        worker = roster.Worker(
            self.client, GROUP, ["bots"], lambda _: asyncio.sleep(1), session_ms=300000
        )
        with self.assertLogs("roster"), worker:
            wait_until(lambda: "functools.partial" in str(worker.status().last_error))

    def test_events_reach_the_log_the_callbacks_and_the_status(self):
        events, both = queue.Queue(), ["bots/alice", "bots/bob"]

        async def on_revoked(ids):
            events.put(("revoked", ids))

        worker = roster.Worker(
            self.client,
            GROUP,
            ["bots"],
            lambda shard: shard.sleep(3600),
            session_ms=300000,
            on_assigned=events.put,
            on_revoked=on_revoked,
        )
        with self.assertLogs("roster") as logs, worker:
            self.assertEqual((events.get(), worker.shards()), (both, both))
            self.assertTrue(worker.status().healthy)
            self.assertTrue(self.client.delete_shards("bots", ["bob"], wait_ms=300000))
            self.assertEqual((events.get(), worker.shards()), (("revoked", both[1:]), both[:1]))
        self.assertEqual(events.get_nowait(), ("revoked", both[:1]))
        self.assertEqual(worker.status().state, "stopped")
        self.assertRegex(str(logs.output), "joined.*assigned: bots/alice.*revoked: bots/bob.*left")

    def test_hung_work_is_named_and_a_callback_replaces_the_kill(self):
        def hung(_shard):
            events.put("started")
            may_end.wait()

        async def hung_task(shard):
            await asyncio.to_thread(hung, shard)

        async def blocked_loop(shard):
            hung(shard)

        self.client.create_shards("one", ["a"])
        for work, line in (hung, "may_end"), (hung_task, "to_thread"), (blocked_loop, "may_end"):
            events, may_end, lost = queue.Queue(), threading.Event(), threading.Event()
            worker = roster.Worker(
                self.client,
                GROUP,
                ["one"],
                work,
                session_ms=1000,
                on_leader_lost=lost.set,
                on_lease_expired=events.put,
            )
            with self.assertLogs("roster") as logs, worker:
                events.get()
                self.node._process.send_signal(signal.SIGSTOP)
                expired = events.get()
                lost.wait()
                wait_until(lambda worker=worker: not worker.status().healthy)
                wait_until(lambda logs=logs: "Its stack" in str(logs.output))
                self.node._process.send_signal(signal.SIGCONT)
                may_end.set()
            self.assertEqual(expired, ["one/a"])
            self.assertRegex(str(logs.output), f"one/a was asked to stop.*{work.__name__}.*{line}")

    def test_a_deletion_is_not_confirmed_while_work_runs(self):
        barrier = threading.Barrier(3)

        def work(shard):
            barrier.wait()
            barrier.wait()
            shard.sleep(3600)

        with roster.Worker(self.client, GROUP, ["bots"], work, session_ms=300000):
            barrier.wait()
            is_deleted = self.client.delete_shards("bots", ["bob"], wait_ms=200)
            names = self.client.list_shards("bots")
            barrier.wait()
        self.assertEqual((is_deleted, names), (False, ["alice"]))

    def test_shards_are_listed_and_synchronized(self):
        client, many = self.client, [f"n{i:04}" for i in range(4001)]
        self.assertEqual(client.list_shards("unknown"), [])
        self.assertEqual(client.sync_shards("bots", ["bob", *many]), (many, ["alice"]))
        self.assertRaises(ValueError, client.sync_shards, "bots", iter([]))
        self.assertRaises(TypeError, client.sync_shards, "bots", "bob")
        self.assertEqual(client.list_shards("bots"), ["bob", *many])
        client.sync_shards("bots", [], allow_empty=True)
        self.assertEqual(client.list_shards("bots"), [])

    def test_a_silent_first_address_of_a_name_is_skipped(self):
        port, resolve = int(self.node.workers.split(":")[1]), socket.getaddrinfo

        def addresses(host, *arguments, **options):
            hosts = ["127.0.0.2", "127.0.0.3", "127.0.0.1"] if host == "roster" else [host]
            return [resolve(each, *arguments, **options)[0] for each in hosts]

        with socket.create_server(("127.0.0.2", port)), mock.patch("socket.getaddrinfo", addresses):
            transport = roster.Client([f"roster:{port}"])._transport
            self.assertEqual(
                [
                    transport.attempt("GET", "/v1/groups/g/owners", None, timeout_s)[0]
                    for timeout_s in (0.1, 60)
                ],
                [503, 200],
            )

    def test_credential_arguments_override_the_environment(self):
        def header(**arguments):
            client = roster.Client(["a"], **arguments)
            client._transport.credentials.refresh_token(60)
            return client._transport.credentials.headers()["Authorization"]

        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(b"\xef\xbb\xbffile \r\n")
            with mock.patch.dict("os.environ", ROSTER_TOKEN_FILE=file.name):
                self.assertEqual(header(), "Bearer file")
                self.assertEqual(header(token=lambda: "new\n"), "Bearer new")
                self.assertEqual(header(user="a", password="b"), "Basic YTpi")

    def test_the_port_is_9095_unless_one_is_named(self):
        self.assertEqual(
            roster.Client(["a", "https://b/", "[::1]", "http://[::1]:80/"])._transport.nodes,
            ["http://a:9095", "https://b:9095", "http://[::1]:9095", "http://[::1]:80"],
        )

    def test_a_lack_of_open_files_passes(self):
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (0, limits[1]))
        with mock.patch.dict("os.environ", ROSTER_TOKEN_FILE=__file__):
            transport = roster.Client(["a"])._transport
        status, result = transport.attempt("GET", "/leaderz", None, 1)
        self.assertEqual(status, 503)
        self.assertIn(__file__, result["message"])

    def test_a_mistake_ends_the_worker(self):
        with self.assertLogs("roster"), self.assertRaisesRegex(roster.Error, "^400: .*session"):
            roster.Worker(self.client, GROUP, ["bots"], print, session_ms=1).run()


if __name__ == "__main__":
    unittest.main()
