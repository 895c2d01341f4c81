"""AsyncShard.wait_for, of a real shard and of a fake. test_stalls.py tests when it is idle."""

import asyncio
import contextlib

import pytest
from support import LONG_S, new_worker, wait_until

import roster
from roster.testing import FakeAsyncShard


@pytest.fixture(params=["real", "fake"])
def run(request):
    """Calls `scenario(shard, stop)` as the work on a shard."""

    async def with_fake(scenario):
        shard = FakeAsyncShard()
        await scenario(shard, shard.revoke)

    async def with_worker(scenario):
        outcome = asyncio.get_running_loop().create_future()

        async def work(shard):
            def stop():
                worker.stop()
                wait_until(lambda: not shard.is_mine())

            try:
                outcome.set_result(await scenario(shard, stop))
            except BaseException as error:
                outcome.set_exception(error)

        client = request.getfixturevalue("node").client
        client.create_shards("one", ["a"])
        async with new_worker(client, work, "one") as worker:
            await outcome

    wrapper = with_worker if request.param == "real" else with_fake
    return lambda scenario: asyncio.run(asyncio.wait_for(wrapper(scenario), LONG_S))


async def clean_up_slowly(begun, events):
    try:
        begun()
        await asyncio.Event().wait()
    finally:
        await asyncio.sleep(0.05)
        events.append("cleaned up")


def test_it_passes_on_results_and_errors(run):
    async def changes():
        yield 7

    async def scenario(shard, _):
        feed = changes()
        assert await shard.wait_for(feed.__anext__()) == 7
        with pytest.raises(StopAsyncIteration):
            await shard.wait_for(feed.__anext__())
        with pytest.raises(TimeoutError):
            await shard.wait_for(asyncio.wait_for(asyncio.Event().wait(), 0.01))

    run(scenario)


def test_a_stop_cancels_it_and_waits_for_its_cleanup(run):
    async def scenario(shard, stop):
        events = []
        with pytest.raises(roster.ShardLostError):
            await shard.wait_for(clean_up_slowly(stop, events))
        assert events == ["cleaned up"]

    run(scenario)


def test_nothing_begins_after_a_stop(run):
    async def scenario(shard, stop):
        ready = asyncio.Queue()
        ready.put_nowait("change")
        stop()
        with pytest.raises(roster.ShardLostError):
            await shard.wait_for(ready.get())
        assert ready.qsize() == 1

    run(scenario)


def test_a_result_that_comes_with_the_stop_is_not_lost(run):
    async def scenario(shard, stop):
        async def connect():
            stop()
            return "connection"

        assert await shard.wait_for(connect()) == "connection"

    run(scenario)


def test_cancelling_the_caller_cancels_it(run):
    async def scenario(shard, _):
        events = []
        begun = asyncio.Event()
        caller = asyncio.create_task(shard.wait_for(clean_up_slowly(begun.set, events)))
        await begun.wait()
        caller.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await caller
        assert (caller.cancelled(), events) == (True, ["cleaned up"])

    run(scenario)


def test_an_outage_ends_it_and_is_no_failure(node, client):
    async def main():
        begun = asyncio.Event()
        ended = asyncio.Event()

        async def work(shard):
            try:
                await shard.wait_for(clean_up_slowly(begun.set, []))
            finally:
                ended.set()

        async with new_worker(client, work, session_timeout=10) as worker:
            await begun.wait()
            node.close()
            await asyncio.wait_for(ended.wait(), LONG_S)
        assert worker.status().failure_count == 0

    asyncio.run(main())
