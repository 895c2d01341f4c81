"""The fake shards of roster.testing."""

import asyncio

import pytest

import roster
from roster.testing import FakeAsyncShard, FakeShard, Throwaway


def test_a_fake_records_saves_and_does_not_sleep():
    shard = FakeShard("bots/alice", offset=7, revoke_after_saves=2)
    assert isinstance(shard, roster.Shard)
    while shard.is_mine():
        shard.save(shard.offset + 1, shard.name)
        shard.sleep(3600)
    assert shard.saves == [roster.Position(8, "alice"), roster.Position(9, "alice")]
    assert shard.sleeps == [3600, 3600]


def test_an_async_fake_is_revoked_after_its_sleeps():
    async def work(shard):
        while await shard.sleep(3600):
            shard.save(shard.offset + 1)
            await shard.flush()

    shard = FakeAsyncShard(revoke_after_sleeps=3)
    assert isinstance(shard, roster.AsyncShard)
    asyncio.run(work(shard))
    assert shard.flushed.offset == 2


def test_a_revoked_fake_flushes_and_a_lost_one_does_not():
    shard = FakeShard()
    shard.revoke()
    assert not shard.is_mine()
    shard.save(1)
    shard.flush()

    shard.lose()
    shard.save(2)
    with pytest.raises(roster.ShardLostError):
        shard.flush()
    assert shard.flushed.offset == 1


def test_a_fake_rejects_what_a_real_shard_does():
    shard = FakeShard(offset=7)
    with pytest.raises(TypeError):
        shard.save("8")
    shard.save(6)
    with pytest.raises(roster.OffsetRejectedError):
        shard.flush()


def test_a_fake_records_reports_and_the_finish():
    shard = FakeShard()
    shard.report_load(1.5)
    shard.report_lag(3)
    shard.finish()
    assert (shard.load, shard.lag, shard.is_finished) == (1.5, 3, True)
    assert not shard.is_mine()


def test_a_fake_has_a_start_time_until_it_has_a_cursor():
    shard = FakeShard(offset=7, timestamp=1700000000)
    with pytest.raises(ValueError):
        shard.save_cursor("")
    assert (shard.cursor, shard.start_timestamp) == (None, 1700000000)
    shard.save_cursor("c", timestamp=1700000001)
    assert (shard.offset, shard.cursor, shard.start_timestamp) == (8, "c", None)


def test_a_fake_records_the_time_lag():
    shard = FakeShard()
    shard.report_time_lag(1.5)
    with pytest.raises(ValueError):
        shard.report_time_lag(float("nan"))
    assert shard.time_lag == 1.5
    shard.report_time_lag(-1)
    assert shard.time_lag == 0


@pytest.mark.parametrize("stop", [FakeShard.revoke, FakeShard.lose])
def test_a_fake_ignores_a_finish_after_the_stop(stop, caplog):
    early, late = FakeShard("bots/early"), FakeShard("bots/late")
    early.finish()
    for shard in early, late:
        stop(shard)
        shard.finish()
    assert (early.is_finished, late.is_finished) == (True, False)
    assert len(caplog.messages) == 1
    assert "the finish of bots/late is ignored" in caplog.text


def test_a_throwaway_node_can_be_closed_early():
    with Throwaway() as node:
        node.close()
