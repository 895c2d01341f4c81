"""A program that calls start(), and ends without close()."""

import contextlib
import os
import signal
import subprocess
import sys
from subprocess import PIPE

import pytest
from support import GROUP, LONG_S, Holder, new_worker, wait_until

from roster._children import is_alive

# The work saves again when it is told to stop, so only an orderly leave stores the offset 11.
PROGRAM = """
import atexit, os, subprocess, sys, threading, time, roster

is_working = threading.Event()
is_open = threading.Event()
is_open.set()
atexit.register(is_open.clear)

def work(shard):
    shard.save(8)
    is_working.set()
    shard.sleep(3600)
    assert is_open.is_set()
    shard.save(11)

def hang(shard):
    is_working.set()
    time.sleep(3600)

def start(work, session_timeout=300):
    client = roster.Client(sys.argv[1])
    worker = roster.Worker(
        client, "night crew", ["bots"], work, session_timeout=session_timeout, drain_timeout=3600
    )
    worker.start()
    is_working.wait()
    return worker
"""


@pytest.fixture
def run(node):
    node.client.create_shards("bots", ["alice"])

    def run(end):
        command = [sys.executable, "-c", PROGRAM + end, node.workers]
        return subprocess.run(command, stderr=PIPE, text=True, timeout=LONG_S)

    return run


def next_offset(node):
    holder = Holder()
    with new_worker(node.client, holder):
        return holder.take("alice").offset


@pytest.mark.parametrize("end, status", [("", 0), ("1 / 0", 1), ("sys.exit(3)", 3)])
def test_the_last_offset_is_stored_without_a_drain(node, run, end, status):
    assert run(f"start(work); {end}").returncode == status
    assert next_offset(node) == 11


def test_the_worker_goes_on_while_another_thread_keeps_the_program_alive(run):
    end = """
def outlive_main_thread():
    threading.main_thread().join()
    os._exit(0 if worker.shards() else 1)

worker = start(work)
threading.Thread(target=outlive_main_thread).start()
"""
    assert run(end).returncode == 0


def test_work_that_hangs_is_awaited_only_for_exit_timeout_s(run):
    result = run("roster._at_exit.EXIT_TIMEOUT_S = 0.1; start(hang); sys.exit(3)")
    assert result.returncode == 3
    assert "has not left within 0.1 s" in result.stderr


def test_the_exit_of_a_fork_leaves_the_worker_alone(node, run):
    end = """
import warnings
warnings.simplefilter("ignore", DeprecationWarning)  # of a fork beside threads
worker = start(work)
child = os.fork()
if child == 0:
    sys.exit(0)
assert os.waitpid(child, 0)[1] == 0
assert worker.shards()
"""
    result = run(end)
    assert (result.returncode, result.stderr) == (0, "")
    assert next_offset(node) == 11


@pytest.mark.parametrize("work", ["loop_in_thread", "save_in_thread"])
def test_async_work_can_use_threads_until_it_has_stopped(node, run, work):
    end = """
import asyncio

async def loop_in_thread(shard):
    def loop():
        is_working.set()
        while shard.is_mine():
            time.sleep(0.01)

    await asyncio.to_thread(loop)
    shard.save(11)

async def save_in_thread(shard):
    is_working.set()
    await shard.sleep(3600)
    await asyncio.to_thread(shard.save, 11)
"""
    result = run(f"{end}\nstart({work})")
    assert (result.returncode, result.stderr) == (0, "")
    assert next_offset(node) == 11


def test_a_call_that_hangs_in_a_thread_does_not_prevent_the_exit(run):
    end = """
import asyncio

async def hang_in_thread(shard):
    await asyncio.to_thread(hang, shard)

roster._at_exit.EXIT_TIMEOUT_S = 0.1
start(hang_in_thread)
"""
    assert "has not left within 0.1 s" in run(end).stderr


# Its last exit handler runs after the library's, and waits until the input is closed.
WITH_TOOL = """
def with_tool(shard):
    print(subprocess.Popen(["sleep", "3600"]).pid, flush=True)
    work(shard)
    while not shard.member.release:  # The heartbeat with the last offset could then release it.
        time.sleep(0.01)
    shard.save(12)

def linger():
    print("stopped", flush=True)
    sys.stdin.read()

atexit.register(linger)
start(with_tool, session_timeout=float(sys.argv[2]))
sys.exit(3)
"""


@contextlib.contextmanager
def exiting_with_tool(node, session_s):
    """Yields the program, whose worker has stopped, and the pid of the tool that it has left."""
    node.client.create_shards("bots", ["alice"])
    command = [sys.executable, "-c", PROGRAM + WITH_TOOL, node.workers, str(session_s)]
    with subprocess.Popen(command, stdin=PIPE, stdout=PIPE, stderr=PIPE, text=True) as program:
        tool = int(program.stdout.readline())
        try:
            assert program.stdout.readline() == "stopped\n"
            yield program, tool
        finally:
            if is_alive(tool):
                os.kill(tool, signal.SIGKILL)


def test_a_tool_that_the_work_has_left_ends_before_its_shard_is_free(node):
    with exiting_with_tool(node, LONG_S) as (program, tool):
        assert is_alive(tool), "an exit handler may still need a child"
        assert next(node.client.watch(GROUP)), "the shard is neither released nor left"
        program.stdin.close()
        assert next_offset(node) == 12
        assert not is_alive(tool)
        assert (program.wait(), program.stderr.read()) == (3, "")


def test_an_exit_that_outlasts_the_lease_ends_only_the_tool(node):
    with exiting_with_tool(node, session_s=10) as (program, tool):
        wait_until(lambda: not is_alive(tool))
        program.stdin.close()
        assert (program.wait(), program.stderr.read()) == (3, "")
