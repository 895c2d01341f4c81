"""No function of the application ends in silence, whatever it raises."""

import asyncio
import sys
import threading

import pytest
from support import LONG_S, heartbeats, new_worker, spy_on_requests, wait_until

import roster


async def await_cancelled_task():
    task = asyncio.create_task(asyncio.sleep(LONG_S))
    task.cancel()
    await task


async def exit_now():
    sys.exit(3)


async def exit_in_a_task():
    await asyncio.create_task(exit_now())


async def interrupt():
    raise KeyboardInterrupt


async def claim_a_loss():
    raise roster.ShardLostError("of another shard")


@pytest.mark.parametrize("end", [await_cancelled_task, exit_in_a_task, interrupt, claim_a_loss])
def test_async_work_is_logged_reported_and_retried(client, caplog, end):
    calls = []

    async def work(shard):
        if shard.name == "alice":
            calls.append(shard)
            await end()
        while await shard.sleep(0.1):
            await shard.flush()  # Work is called again only with a response.

    with spy_on_requests(client) as requests, new_worker(client, work) as worker:
        wait_until(lambda: len(calls) > 1 or worker.status().state == "stopped")
    assert len(calls) > 1
    assert "the work on bots/alice failed" in caplog.text
    assert {shard for each in heartbeats(requests) for shard in each["failures"]} == {"bots/alice"}


def test_a_cancellation_after_the_request_to_stop_is_no_failure(client):
    started = threading.Event()

    async def work(shard):
        started.set()
        await shard.sleep(LONG_S)
        await await_cancelled_task()

    with new_worker(client, work) as worker:
        assert started.wait(LONG_S)
    assert worker.status().failure_count == 0


@pytest.mark.parametrize("end", [sys.exit, exit_now, await_cancelled_task, interrupt])
def test_a_sync_is_logged_and_retried(client, caplog, end):
    rounds = iter([end])

    def list_tenants():
        return next(rounds, lambda: ["eve"])()

    syncs = {"tenants": list_tenants}
    with new_worker(client, topic="tenants", sync_shards=syncs, sync_interval=0.05) as worker:
        wait_until(worker.shards)
    assert "could not sync the shards of tenants" in caplog.text


def test_a_callback_does_not_stop_the_loop_of_the_application(client, caplog):
    async def main():
        async with new_worker(client, on_assigned=lambda _: exit_now()):
            await asyncio.to_thread(wait_until, lambda: "the callback" in caplog.text)

    asyncio.run(main())
    assert "sys.exit(3)" in caplog.text


def test_an_exit_in_wait_for_does_not_stop_the_loop_of_the_application(client, caplog):
    async def work(shard):
        await shard.wait_for(exit_now())

    async def main():
        async with new_worker(client, work) as worker:
            await asyncio.to_thread(wait_until, lambda: worker.status().failure_count)

    asyncio.run(main())
    assert "sys.exit(3)" in caplog.text


def test_work_that_cancels_all_tasks_does_not_end_the_worker(client):
    calls = []

    async def work(shard):
        if shard.name == "alice":
            calls.append(shard)
            if len(calls) == 1:
                for task in asyncio.all_tasks():
                    task.cancel()
        while await shard.sleep(0.1):
            await shard.flush()

    with new_worker(client, work) as worker:
        wait_until(lambda: len(calls) > 1 or worker.status().state == "stopped")
    assert len(calls) > 1
