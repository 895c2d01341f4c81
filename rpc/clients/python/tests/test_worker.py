"""A worker's options, life cycle, events and heartbeats."""

import asyncio
import http.server
import json
import logging
import multiprocessing
import queue
import re
import signal
import subprocess
import sys
import threading
import time
from unittest import mock

import pytest
from support import GROUP, LONG_S, Holder, heartbeats, idle, new_worker, spy_on_requests, wait_until

import roster
from roster._errors import is_shard_lost


def test_durations_are_in_seconds(client):
    worker = new_worker(client, release_timeout=90.5, prepare=print, prepare_timeout=7)
    with spy_on_requests(client) as requests:
        worker.start()
        wait_until(worker.shards)
        worker.close()
    join = heartbeats(requests)[0]
    assert (join["session_timeout_ms"], join["release_timeout_ms"], join["prepare_timeout_ms"]) == (
        300000,
        90500,
        7000,
    )


@pytest.mark.parametrize(
    "option, value",
    [
        ("adress", "here:80"),
        ("session_timeout", "10s"),
        ("drain_timeout", -1),
        ("sync_interval", 0),
        ("sync_shards", {"bots": ["alice"]}),
    ],
)
def test_a_bad_option_is_an_error_at_once(option, value):
    with pytest.raises((TypeError, ValueError), match=option):
        new_worker(roster.Client("unused"), **{option: value})


def test_a_rejected_join_ends_the_worker(client, caplog):
    with pytest.raises(roster.RequestError, match="^400: .*session"):
        new_worker(client, session_timeout=0.001).run()
    assert "the worker has failed" in caplog.text


def test_shards_wait_for_the_next_worker_of_a_name(client):
    starts = queue.Queue()

    def named_worker(name):
        def work(shard):
            starts.put(name)
            idle(shard)

        return new_worker(client, work, name=name, restart_timeout=LONG_S)

    with named_worker("a"):
        assert [starts.get(), starts.get()] == ["a", "a"]
        for _ in range(2):
            with named_worker("b"):
                assert starts.get() == "b"


def test_work_that_fails_or_returns_is_called_again(client, caplog):
    call_times = {"alice": queue.Queue(), "bob": queue.Queue()}

    def work(shard):
        if shard.name == "carol":
            while shard.sleep(0.1):
                shard.flush()  # Work is called again with a response, which must not be held.
            return
        call_times[shard.name].put(time.monotonic())
        if shard.name == "alice":
            raise RuntimeError("this work fails")

    client.create_shards("bots", ["carol"])
    with new_worker(client, work):
        for times in call_times.values():
            first = times.get()
            assert times.get() - first > 0.9
    assert "the work on bots/alice failed" in caplog.text


@pytest.mark.parametrize("is_wrapped", [False, True])
def test_a_lost_shard_is_not_failing_work(client, is_wrapped):
    started = threading.Event()

    def work(shard):
        started.set()
        idle(shard)
        if is_wrapped:
            raise RuntimeError("could not save the batch") from roster.ShardLostError()
        raise roster.ShardLostError()

    with spy_on_requests(client) as requests, new_worker(client, work) as worker:
        assert started.wait(LONG_S)
    assert worker.status().ready
    assert worker.status().last_error is None
    assert not any(heartbeat["failures"] for heartbeat in heartbeats(requests))


def test_a_lost_shard_does_not_hide_the_failure_of_another_task():
    lost = roster.ShardLostError()
    assert is_shard_lost(ExceptionGroup("tasks", [lost, lost]))
    assert not is_shard_lost(ExceptionGroup("tasks", [lost, OSError()]))


def test_a_lost_shard_does_not_hide_a_failed_cleanup():
    with pytest.raises(OSError) as raised:
        try:
            raise roster.ShardLostError()
        finally:
            raise OSError("the disk is full")
    assert not is_shard_lost(raised.value)


def test_a_worker_leaves_although_a_fork_still_runs(client, request):
    with new_worker(client, session_timeout=1800) as worker:
        wait_until(worker.shards)
        fork = multiprocessing.get_context("fork").Process(target=signal.pause, daemon=True)
        fork.start()
        request.addfinalizer(fork.kill)
    assert next(client.watch(GROUP)) == {}


def test_a_worker_ends_with_its_watchdog_although_no_thread_can_start():
    program = """
import threading
from roster._watchdog import Watchdog

watchdog = Watchdog("")
watchdog.await_ready(lambda: False)
threading.Thread.start = None
watchdog.process.kill()
watchdog.join()
"""
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True)
    assert (ended.returncode, ended.stderr) == (1, b"")


def test_a_heartbeat_names_no_empty_load_and_times_out_before_a_release_is_overdue(client):
    def work(shard):
        shard.save(1)
        shard.flush()
        worker.stop()

    worker = new_worker(client, work)
    with spy_on_requests(client) as requests:
        worker.run()
    for call in requests.call_args_list:
        _, _, content, timeout_s = call.args
        assert json.loads(content)["load"] == {}
        assert timeout_s < 38


def test_the_end_of_stopped_work_is_reported_at_once(client):
    holder = Holder()
    with spy_on_requests(client) as requests, new_worker(client, holder):
        holder.take("bob")
        client.delete_shards("bots", ["bob"], timeout=LONG_S)
    releases = [each for each in heartbeats(requests) if "bots/bob" in each["released"]]
    assert releases[0]["wait_ms"] == 0


def test_a_hung_token_provider_does_not_stall_heartbeats(client):
    tokens = queue.Queue()
    tokens.put("only")
    client._transport.credentials.provider = tokens.get
    holder = Holder()
    with new_worker(client, holder):
        shard = holder.take("alice")
        shard.save(1)
        shard.flush()


def test_a_proxys_200_is_no_response(client):
    worker = new_worker(client)
    with mock.patch("roster._transport.decode", return_value={"ok": True}), worker:
        wait_until(lambda: worker.status().last_error)
        assert worker.status().state == "joining"


def test_a_proxys_200_does_not_confirm_new_shards(client):
    with (
        mock.patch("roster._transport.decode", return_value={}),
        mock.patch("roster._transport.RETRY_S", 0),
        pytest.raises(roster.UnavailableError),
    ):
        client.create_shards("bots", ["alice"])


class AgreeingProxy(http.server.BaseHTTPRequestHandler):
    def do_DELETE(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"{}")


def test_a_proxys_200_does_not_confirm_a_deletion():
    with http.server.HTTPServer(("127.0.0.1", 0), AgreeingProxy) as proxy:
        threading.Thread(target=proxy.handle_request, daemon=True).start()
        client = roster.Client([f"127.0.0.1:{proxy.server_port}"])
        with mock.patch("roster._transport.RETRY_S", 0), pytest.raises(roster.UnavailableError):
            client.call("DELETE", "/v1/topics/bots/shards/alice")


def test_async_work_runs_on_the_callers_loop_or_on_its_own(client):
    starts = queue.Queue()

    async def work(shard):
        shard.save(shard.offset + 1)
        await shard.flush()
        starts.put((shard.offset, asyncio.get_running_loop()))
        await shard.sleep(3600)
        await asyncio.sleep(0.05)  # The handover must wait for this task.
        shard.save(shard.offset + 9)

    async def main():
        async with new_worker(client, work):
            for _ in range(2):
                assert await asyncio.to_thread(starts.get) == (1, asyncio.get_running_loop())

    asyncio.run(main())
    with new_worker(client, work):
        offset, _ = starts.get()
        assert offset == 11


def test_a_coroutine_is_never_dropped_silently(client):
    with new_worker(client, lambda _: asyncio.sleep(1)) as worker:
        wait_until(lambda: "functools.partial" in str(worker.status().last_error))


def test_events_reach_the_log_the_callbacks_and_the_status(client, caplog):
    caplog.set_level(logging.INFO, "roster")
    events = queue.Queue()

    async def on_revoked(ids):
        events.put(("revoked", ids))

    with new_worker(client, on_assigned=events.put, on_revoked=on_revoked) as worker:
        assert events.get() == worker.shards() == ["bots/alice", "bots/bob"]
        assert worker.status().healthy

        client.delete_shards("bots", ["bob"], timeout=LONG_S)
        assert events.get() == ("revoked", ["bots/bob"])
        assert worker.shards() == ["bots/alice"]
    assert events.get_nowait() == ("revoked", ["bots/alice"])
    assert worker.status().state == "stopped"
    assert re.search("joined.*assigned: bots/alice.*revoked: bots/bob.*left", caplog.text, re.S)


class HungWork:
    def __init__(self):
        self.has_started = threading.Event()
        self.may_end = threading.Event()

    def in_thread(self, _shard):
        self.has_started.set()
        self.may_end.wait()

    async def in_task(self, shard):
        await asyncio.to_thread(self.in_thread, shard)

    async def in_loop(self, shard):
        self.in_thread(shard)


@pytest.mark.parametrize(
    "function, line", [("in_thread", "may_end"), ("in_task", "to_thread"), ("in_loop", "may_end")]
)
def test_hung_work_is_named_and_a_callback_replaces_the_kill(node, caplog, function, line):
    node.client.create_shards("bots", ["alice"])
    hung = HungWork()
    has_lost_leader = threading.Event()
    expired = queue.Queue()
    worker = new_worker(
        node.client,
        getattr(hung, function),
        session_timeout=1,
        on_leader_lost=has_lost_leader.set,
        on_lease_expired=expired.put,
    )
    with worker:
        hung.has_started.wait()
        node._process.send_signal(signal.SIGSTOP)
        try:
            assert expired.get() == ["bots/alice"]
            has_lost_leader.wait()
            wait_until(lambda: not worker.status().healthy)
            wait_until(lambda: "Its stack" in caplog.text)
        finally:
            node._process.send_signal(signal.SIGCONT)
            hung.may_end.set()
    assert re.search(f"bots/alice was asked to stop.*{function}.*{line}", caplog.text, re.S)


def test_heartbeats_go_on_at_the_limit_of_threads(client):
    with new_worker(client, None) as worker:
        wait_until(worker.shards)
        with mock.patch("threading.Thread.start", side_effect=RuntimeError("no new thread")):
            client.create_shards("bots", ["erin"])
            wait_until(lambda: "bots/erin" in worker.shards())
            client.create_shards("bots", ["frank"])
            wait_until(lambda: "bots/frank" in worker.shards())
