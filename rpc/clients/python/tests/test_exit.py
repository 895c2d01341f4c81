"""A program that calls start(), and ends without close()."""

import subprocess
import sys

import pytest
from support import LONG_S, Holder, new_worker

# The work saves again when it is told to stop, so only an orderly leave stores the offset 11.
PROGRAM = """
import atexit, os, sys, threading, time, roster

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

def start(work):
    client = roster.Client(sys.argv[1])
    worker = roster.Worker(
        client, "night crew", ["bots"], work, session_timeout=300, drain_timeout=3600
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
        return subprocess.run(command, stderr=subprocess.PIPE, text=True, timeout=LONG_S)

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
