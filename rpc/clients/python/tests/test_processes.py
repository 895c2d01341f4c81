"""Work that starts processes. With the arguments `work NODE FUNCTION`, this file is the worker."""

import asyncio
import multiprocessing
import os
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import roster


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
    shell = subprocess.Popen(["/bin/sh", "-c", "sleep 600 & echo $!; wait"], env={},
                             start_new_session=True, stdout=subprocess.PIPE)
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


def leave_shared_call(shard):
    executor.submit(os.system, "echo $$; exec sleep 2")
    shard.sleep(3600)


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes() != b""
    except OSError:
        return False


class Processes(unittest.TestCase):
    def start(self, work):
        node = roster.Throwaway()
        self.addCleanup(node.close)
        self.client = node.client
        self.client.create_shards("bots", ["alice"])
        worker = subprocess.Popen([sys.executable, __file__, "work", node.workers, work.__name__],
                                  stdout=subprocess.PIPE, text=True)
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
        subprocess.run([sys.executable, "-c", "from subprocess import Popen; old = Popen.__init__; "
                        "from roster import Worker; assert Popen.__init__ is old"], check=True)

    def test_indirect_children_end_before_a_handover(self):
        for work in leave_indirect_children, leave_children_of_task, leave_shared_call:
            with self.subTest(work.__name__):
                worker = self.start(work)
                pids = worker.stdout.readline().split()
                self.assertTrue(pids)
                self.assertTrue(self.client.delete_shards("bots", ["alice"], wait_ms=300000))
                self.assertEqual(list(filter(is_running, pids)), [])

    def test_children_end_before_the_shard_is_freed(self):
        for number in signal.SIGTERM, signal.SIGKILL:
            worker = self.start(leave_children)
            pids = worker.stdout.readline().split()
            worker.send_signal(number)
            next(owners for owners in self.client.watch("crew") if not owners)
            self.assertEqual(list(map(is_running, pids)), [False] * 3, number)


if __name__ == "__main__" and sys.argv[1:2] == ["work"]:
    with ProcessPoolExecutor(1) as executor:
        roster.Worker(roster.Client([sys.argv[2]]), "crew", ["bots"], globals()[sys.argv[3]],
                      session_ms=300000).run()
elif __name__ == "__main__":
    unittest.main()
