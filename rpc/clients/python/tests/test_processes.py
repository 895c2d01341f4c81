"""Work that starts processes. With the arguments `work FUNCTION NODE`, this file is the worker."""

import asyncio
import errno
import multiprocessing
import os
import resource
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ProcessPoolExecutor
from multiprocessing.process import BaseProcess
from pathlib import Path
from unittest import mock

import roster
from roster import _children
from roster.testing import Throwaway

RLIMIT_LOCKS = 10


def use_pools(shard):
    for method in "fork", "spawn", "forkserver":
        with multiprocessing.get_context(method).Pool(2) as pool:
            pool.apply_async(time.sleep, [600])
            assert pool.map(abs, [-1]) == [1]
    print("done", flush=True)
    shard.sleep(3600)


def use_shared_executor(_shard):
    print(executor.submit(os.getpid).result(), flush=True)
    raise RuntimeError("this failure is intended, so that the work is called again")


def leave_children(shard):
    fork = multiprocessing.get_context("fork").Process(target=time.sleep, args=[600])
    fork.start()
    shell = subprocess.Popen(
        ["/bin/sh", "-c", "sleep 600 & echo $!; wait"],
        env={},
        start_new_session=True,
        stdout=subprocess.PIPE,
    )
    print(fork.pid, shell.pid, int(shell.stdout.readline()), flush=True)
    shard.sleep(3600)


def start_indirect_children():
    served = multiprocessing.get_context("forkserver").Process(target=time.sleep, args=[600])
    served.start()
    pool = ProcessPoolExecutor(1)
    pooled = pool.submit(os.getpid).result()
    pool.submit(time.sleep, 600)
    return served.pid, pooled


def leave_indirect_children(shard):
    print(*start_indirect_children(), flush=True)
    shard.sleep(3600)


async def leave_children_of_task(shard):
    child = await asyncio.create_subprocess_exec("sleep", "600")
    print(child.pid, *await asyncio.to_thread(start_indirect_children), flush=True)
    await shard.sleep(3600)


def use_older_fork_server(shard):
    later = multiprocessing.get_context("forkserver").Process(target=time.sleep, args=[600])
    later.start()
    print(earlier.pid, later.pid, flush=True)
    shard.sleep(3600)


def leave_children_without_locks_limit(shard):
    leave_children(shard)


def forbid_limits(*limits):
    """gVisor rejects a change of RLIMIT_LOCKS in this way."""
    prlimit = resource.prlimit

    def restricted(pid, limit, *values):
        if values and limit in limits:
            raise PermissionError(errno.EPERM, "Operation not permitted")
        return prlimit(pid, limit, *values)

    return mock.patch("resource.prlimit", restricted)


def list_patches(shard):
    print(
        [key for key, value in standard_functions().items() if original.get(key, value) != value],
        flush=True,
    )
    shard.sleep(3600)


def standard_functions():
    owners = os, signal, subprocess, subprocess.Popen, BaseProcess, ProcessPoolExecutor
    return {
        (owner.__name__, name): value
        for owner in owners
        for name, value in vars(owner).items()
        if callable(value)
    }


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][:1] not in b"ZX"
    except OSError:
        return False


class Processes(unittest.TestCase):
    def start(self, work):
        return self.start_program(__file__, "work", work.__name__)

    def start_program(self, *arguments):
        node = Throwaway()
        self.addCleanup(node.close)
        self.client = node.client
        self.client.create_shards("bots", ["alice"])
        worker = subprocess.Popen(
            [sys.executable, *arguments, node.workers], stdout=subprocess.PIPE, text=True
        )
        for cleanup in worker.stdout.close, worker.wait, worker.terminate:
            self.addCleanup(cleanup)
        return worker

    def test_pools_terminate(self):
        worker = self.start(use_pools)
        self.assertEqual(worker.stdout.readline(), "done\n")
        worker.terminate()
        self.assertEqual(worker.wait(), 0)

    def test_a_shared_executor_outlives_the_work_that_started_it(self):
        worker = self.start(use_shared_executor)
        self.assertEqual(int(worker.stdout.readline()), int(worker.stdout.readline()))

    def test_an_import_wraps_nothing(self):
        subprocess.run(
            [
                sys.executable,
                "-c",
                "from subprocess import Popen; old = Popen.__init__; "
                "from roster import Worker; assert Popen.__init__ is old",
            ],
            check=True,
        )

    def test_a_worker_wraps_nothing(self):
        self.assertEqual(self.start(list_patches).stdout.readline(), "[]\n")

    def check_crash_kills(self, worker, pids):
        self.assertTrue(pids)
        self.assertEqual(list(filter(is_running, pids)), pids)
        worker.kill()
        next(owners for owners in self.client.watch("crew") if not owners)
        self.assertEqual(list(filter(is_running, pids)), [])

    def test_children_of_a_crashed_worker_end_before_the_shard_is_freed(self):
        for work in leave_children, leave_indirect_children, leave_children_of_task:
            with self.subTest(work.__name__):
                worker = self.start(work)
                self.check_crash_kills(worker, worker.stdout.readline().split())

    def test_so_do_those_of_a_fork_server_that_is_older_than_the_worker(self):
        worker = self.start(use_older_fork_server)
        self.check_crash_kills(worker, worker.stdout.readline().split())

    def test_so_do_they_where_the_first_limit_cannot_be_set(self):
        worker = self.start(leave_children_without_locks_limit)
        self.check_crash_kills(worker, worker.stdout.readline().split())

    def test_a_worker_warns_once_if_no_limit_can_be_set(self):
        with (
            Throwaway() as node,
            forbid_limits(RLIMIT_LOCKS, resource.RLIMIT_RSS),
            mock.patch.dict(_children.tags, clear=True),
            self.assertLogs("roster", "WARNING") as logs,
        ):
            node.client.create_shards("bots", ["alice"])
            with roster.Worker(node.client, "crew", ["bots"], session_timeout=300):
                next(owners for owners in node.client.watch("crew") if owners)
        self.assertEqual(sum("would survive a crash" in line for line in logs.output), 1)

    def test_a_worker_in_a_fork_leaves_the_processes_of_its_parent_alone(self):
        program = """if True:
            import multiprocessing, os, time
            from roster import _children
            child = multiprocessing.get_context("forkserver").Process(target=time.sleep, args=[600])
            child.start()
            if os.fork() == 0:
                os._exit(len(_children.find_tagged(_children.tag_descendants())))
            print(os.wait()[1])
            child.kill()
        """
        self.assertEqual(subprocess.check_output([sys.executable, "-c", program]), b"0\n")

    def test_under_gevent_only_a_crash_kills(self):
        worker = self.start_program(Path(__file__).with_name("gevent_worker.py"))
        pids = worker.stdout.readline().split()
        self.client.create_shards("bots", ["bob"])
        self.assertTrue(worker.stdout.readline(), "the work was not called again")
        self.check_crash_kills(worker, pids)

    def test_under_gevent_a_worker_leaves_in_order(self):
        worker = self.start_program(Path(__file__).with_name("gevent_worker.py"), "terminate")
        self.assertEqual(worker.wait(), 0)
        next(owners for owners in self.client.watch("crew") if not owners)


if __name__ == "__main__" and sys.argv[1:2] == ["work"]:
    original = standard_functions()
    if sys.argv[2] == use_older_fork_server.__name__:
        earlier = multiprocessing.get_context("forkserver").Process(target=time.sleep, args=[600])
        earlier.start()
    if sys.argv[2] == leave_children_without_locks_limit.__name__:
        forbid_limits(RLIMIT_LOCKS).start()
    with ProcessPoolExecutor(1) as executor:
        roster.Worker(
            roster.Client([sys.argv[3]]),
            "crew",
            ["bots"],
            globals()[sys.argv[2]],
            session_timeout=300,
        ).run()
elif __name__ == "__main__":
    unittest.main()
