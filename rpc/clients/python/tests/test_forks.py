"""A worker in a program that forks, such as one with a process pool, or Gunicorn with --preload."""

import contextlib
import multiprocessing
import os
import signal
import socket
import subprocess
import sys
import threading
from pathlib import Path
from unittest import mock

import pytest
from support import GROUP, LONG_S, Holder, new_worker, wait_until

import roster
from roster import probes
from roster.testing import Throwaway


def run_in_fork(check):
    child = multiprocessing.get_context("fork").Process(target=check)
    child.start()
    child.join(LONG_S)
    child.kill()
    assert child.exitcode == 0


@pytest.mark.parametrize("method", ["status", "shards", "stop", "close"])
def test_a_fork_of_a_started_worker_warns_once(client, caplog, method):
    def check():
        getattr(worker, method)()
        assert f"started in process {os.getppid()}" in caplog.text
        assert not worker.status().ready
        assert worker.shards() == []
        assert caplog.text.count("--preload") == 1

    with new_worker(client) as worker:
        wait_until(worker.shards)
        run_in_fork(check)
        assert worker.status().healthy


@pytest.mark.usefixtures("client")
def test_a_worker_may_be_started_after_the_fork(node, caplog):
    holder = Holder()
    worker = new_worker(roster.Client(node.workers), holder)

    def check():
        with worker:
            shard = holder.take("alice")
            shard.save(1)
            shard.flush()
            assert worker.status().healthy
        assert "--preload" not in caplog.text

    run_in_fork(check)


class Forker:
    """Replaces os.pipe(). After each new pipe, another thread starts a fork that lives on."""

    def __init__(self):
        self.open_pipe = os.pipe
        self.pipes = set()  # as /proc names them
        self.threads = []
        self.pids = []

    def __call__(self):
        reading, writing = self.open_pipe()
        self.pipes.add(os.readlink(f"/proc/self/fd/{writing}"))
        thread = threading.Thread(target=self.fork)
        self.threads.append(thread)
        thread.start()
        thread.join(0.3)  # It ends in time only if nothing holds the fork back.
        return reading, writing

    def fork(self):
        pid = os.fork()
        while pid == 0:
            signal.pause()
        self.pids.append(pid)

    def inherited_write_ends(self):
        for thread in self.threads:
            thread.join()
        found = []
        for pid in self.pids:
            for link in Path(f"/proc/{pid}/fd").iterdir():
                with contextlib.suppress(FileNotFoundError):
                    if os.readlink(link) in self.pipes and link.lstat().st_mode & 0o200:
                        found.append(link)
        return found


@pytest.fixture
def forker():
    forker = Forker()
    with mock.patch("os.pipe", forker):
        yield forker
    for thread in forker.threads:
        thread.join()
    for pid in forker.pids:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)


def test_forks_during_the_start_keep_no_pipe_of_the_watchdog_open(client, forker):
    with new_worker(client) as worker:
        wait_until(worker.shards)
        assert forker.pipes
        wait_until(lambda: not forker.inherited_write_ends())


def test_forks_do_not_keep_a_throwaway_node_alive(forker):
    with Throwaway():
        wait_until(lambda: not forker.inherited_write_ends())


def run_program(program, node):
    command = [sys.executable, "-c", program, node.workers]
    subprocess.run(command, check=True, timeout=LONG_S)


@pytest.mark.usefixtures("client")
def test_the_workers_threads_import_nothing(node):
    """A fork during an import inherits the module's lock, and hangs when it needs that module."""
    program = """
import sys, time, roster

worker = roster.Worker(roster.Client(sys.argv[1]), "crew", ["bots"], print, session_timeout=300)
before = set(sys.modules)
with worker:
    while not worker.shards():
        time.sleep(0.01)
assert set(sys.modules) == before, set(sys.modules) - before
"""
    run_program(program, node)


def test_a_process_that_follows_start_is_known_to_the_watchdog(node):
    program = """
import os, sys, threading, roster
from roster import _children

threading.Thread.start = lambda _: None  # The worker's thread has not had its turn yet.
roster.Worker(roster.Client(sys.argv[1]), "crew", ["bots"], print).start()
assert _children.tags[os.getpid()] in _children.get_tags(os.getpid())
"""
    run_program(program, node)


def test_a_fork_does_not_use_the_connections_of_its_parent(client):
    def local_addresses():
        client.list_shards("bots")
        return [conn.client.sock.getsockname() for conn in client._transport.idle.values()]

    def check():
        assert local_addresses() != of_parent

    of_parent = local_addresses()
    run_in_fork(check)
    assert local_addresses() == of_parent


def test_a_fork_does_not_wait_for_its_parents_call_of_the_token_provider(client):
    parent = os.getpid()
    may_return = threading.Event()

    def provide():
        if os.getpid() == parent:
            may_return.wait()
        return "token"

    def check():
        credentials.refresh_token(LONG_S)
        assert credentials.headers() == {"Authorization": "Bearer token"}

    credentials = client._transport.credentials
    credentials.provider = provide
    credentials.start_call(provide)
    run_in_fork(check)
    may_return.set()


def test_a_router_follows_the_owners_in_a_fork(client):
    def check():
        with new_worker(client, name="forked"):
            assert router.call("bots/alice", lambda owner: owner.name, timeout=LONG_S) == "forked"

    with client.router(GROUP) as router:
        run_in_fork(check)


@pytest.mark.parametrize(
    "method, arguments",
    [("save", [1]), ("save_cursor", ["a"]), ("finish", []), ("flush", []), ("sleep", [0])],
)
def test_a_shard_rejects_calls_in_a_fork(client, method, arguments):
    def check():
        with pytest.raises(RuntimeError, match="fork"):
            getattr(shard, method)(*arguments)

    holder = Holder()
    with new_worker(client, holder):
        shard = holder.take("alice")
        run_in_fork(check)


def test_is_mine_works_in_a_fork_although_another_thread_held_its_locks(client):
    is_holding = threading.Event()
    may_release = threading.Event()

    def hold_locks():
        with shard.member.changed, shard.member.priority.sent, shard.stopped._condition:
            is_holding.set()
            may_release.wait()

    def check():
        shard.member.priority.claim()
        assert shard.is_mine()

    holder = Holder()
    with new_worker(client, holder):
        shard = holder.take("alice")
        threading.Thread(target=hold_locks).start()
        is_holding.wait()
        try:
            run_in_fork(check)
        finally:
            may_release.set()


def test_a_fork_does_not_keep_the_port_of_the_probes_open(client):
    def check():
        assert server.socket.fileno() == -1

    with probes.start_http_server(new_worker(client), 0) as server:
        run_in_fork(check)
        socket.create_connection(("127.0.0.1", server.server_port)).close()
        server.shutdown()
