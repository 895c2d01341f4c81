"""A worker in a server that forks, such as Gunicorn with --preload."""

import multiprocessing
import os

import pytest
from support import new_worker, wait_until

import roster


def run_in_fork(check):
    child = multiprocessing.get_context("fork").Process(target=check)
    child.start()
    child.join()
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
    worker = new_worker(roster.Client(node.workers))

    def check():
        with worker:
            wait_until(worker.shards)
            assert worker.status().healthy
        assert "--preload" not in caplog.text

    run_in_fork(check)
