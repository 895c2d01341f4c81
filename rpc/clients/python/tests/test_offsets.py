"""save() and flush()."""

import datetime
import json
import queue
import signal
import threading
from unittest import mock

import pytest
from support import (
    GROUP,
    LONG_S,
    Holder,
    heartbeats,
    idle,
    new_worker,
    save_rejected_offset,
    spy_on_requests,
    wait_until,
)

import roster
from roster._runtime import now
from roster._transport import Response, decode

TEXT = 'page "4"\n\\ é'


@pytest.fixture
def holder(client):
    work = Holder()
    with new_worker(client, work):
        yield work


def test_a_flushed_position_outlasts_the_session(node, holder):
    shard = holder.take("alice")
    assert (shard.offset, shard.text, shard.timestamp) == (0, "", None)
    shard.flush()  # Nothing was saved yet.
    shard.save(7, TEXT, timestamp=1700000000.123)
    shard.report_load(1.5)
    shard.flush()

    node.expire(node.client.owner(GROUP, shard.id).member_id)
    shard = holder.take("alice")
    assert (shard.offset, shard.text, shard.timestamp) == (7, TEXT, 1700000000.123)


def test_a_rejected_offset_fails_only_its_flush(holder, caplog):
    shard = holder.take("alice")
    save_rejected_offset(shard)
    with pytest.raises(roster.OffsetRejectedError, match="bots/alice"):
        shard.flush()
    wait_until(lambda: "was rejected" in caplog.text)
    shard.save(1)
    shard.flush()


def test_a_rejected_offset_does_not_undo_a_finish(client):
    may_go_on = queue.Queue()

    def work(shard):
        shard.finish()
        save_rejected_offset(shard)
        with pytest.raises(roster.OffsetRejectedError):
            shard.flush()
        may_go_on.put(shard.is_mine())

    with new_worker(client, work):
        assert not may_go_on.get()


def test_a_pause_that_the_work_has_not_seen_still_stops_it(holder, caplog):
    shard = holder.take("alice")
    member = shard.member
    with member.changed:
        member.renew_lease(0, 0)
        member.renew_lease(now(), LONG_S)
        assert not shard.is_mine()
        shard.finish()
    assert not shard.shard.is_finished
    assert "the finish of bots/alice is ignored" in caplog.text


def test_a_finish_between_two_calls_is_ignored(client, caplog):
    shards = queue.Queue()
    with new_worker(client, shards.put):
        shard = shards.get()
        with shard.member.changed:
            shard.member.changed.wait_for(lambda: shard.id not in shard.member.running)
            shard.finish()
        assert not shard.shard.is_finished
    assert "is ignored" in caplog.text


def test_a_rejection_does_not_undo_a_finish_that_is_not_sent_yet(client):
    is_in_flight = threading.Event()
    attempts = []
    send = client._transport.attempt

    def work(shard):
        attempts.append(shard)
        if len(attempts) == 1:
            with shard.member.changed:
                save_rejected_offset(shard)
                shard.member.wakeup()
            is_in_flight.wait()
        shard.finish()

    def attempt(method, path, content, *arguments, **options):
        if json.loads(content)["offsets"]:
            is_in_flight.set()
            wait_until(lambda: not worker._member.running)
        return send(method, path, content, *arguments, **options)

    client.create_shards("stream", ["a"])
    worker = new_worker(client, work, "stream")
    with mock.patch.object(client._transport, "attempt", attempt), worker:
        wait_until(lambda: attempts and not worker._member.shards)
    assert len(attempts) == 1


def test_rejected_finishes_add_up_as_failures(client):
    failures = queue.Queue()

    def work(shard):
        failures.put(shard.shard.failures)
        save_rejected_offset(shard)
        shard.finish()

    client.create_shards("stream", ["a"])
    with new_worker(client, work, topic="stream") as worker:
        assert [failures.get() for _ in range(3)] == [0, 1, 2]
        assert "the finish of stream/a was rejected" in str(worker.status().last_error)


def test_a_flush_after_the_release_raises(client, holder):
    alice = holder.take("alice")
    bob = holder.take("bob")
    client.delete_shards("bots", ["bob"], timeout=LONG_S)
    bob.save(1)  # The member may not have seen the response to its release yet.
    with pytest.raises(roster.ShardLostError):
        bob.flush()

    alice.save(1)
    alice.flush()
    bob.save(2)  # Now it has.
    with pytest.raises(roster.ShardLostError):
        bob.flush()


def test_a_flush_raises_when_the_lease_is_not_renewed(node, client):
    holder = Holder()
    with new_worker(client, holder, session_timeout=1, on_lease_expired=print) as worker:
        shard = holder.take("alice")
        node._process.send_signal(signal.SIGSTOP)
        try:
            wait_until(lambda: not worker.status().healthy)
            shard.save(1)
            with pytest.raises(roster.ShardLostError):
                shard.flush()
        finally:
            node._process.send_signal(signal.SIGCONT)


def test_a_bad_value_fails_only_its_call(holder):
    shard = holder.take("alice")
    for error, arguments in (
        (TypeError, {"offset": 1.0}),
        (ValueError, {"offset": -1}),
        (ValueError, {"offset": 2**63}),
        (TypeError, {"text": b"x"}),
        (ValueError, {"text": "\ud83d"}),
        (ValueError, {"text": "\0"}),
        (ValueError, {"text": "é" * 2048 + "x"}),
        (TypeError, {"timestamp": datetime.datetime.now()}),
        (ValueError, {"timestamp": float("nan")}),
        (ValueError, {"timestamp": 2**63 / 1000}),
    ):
        with pytest.raises(error):
            shard.save(**{"offset": 1, **arguments})
    assert shard.offset == 0
    shard.save(2**63 - 1, "é" * 2048)
    shard.flush()


def test_the_text_limit_is_the_clusters(client):
    limits = iter([{"text_max_bytes": 9}])

    def limit_first_response(response):
        return decode(response) | next(limits, {})

    holder = Holder()
    with mock.patch("roster._transport.decode", limit_first_response), new_worker(client, holder):
        shard = holder.take("alice")
        shard.save(1, "x" * 9)
        shard.flush()
        with pytest.raises(ValueError):
            shard.save(1, "x" * 10)
        # The two digits of 17 ms take six bytes.
        shard.save(1, "xxx", timestamp=0.017)
        with pytest.raises(ValueError):
            shard.save(1, "xxxx", timestamp=0.017)


@pytest.mark.parametrize("is_removed", [False, True])
def test_last_offsets_that_need_several_heartbeats_are_committed(client, is_removed):
    names = [f"n{i}" for i in range(60)]
    client.create_shards("big", names)
    starts = queue.Queue()
    send = client._transport.attempt
    failures = [410, 503, 503] if is_removed else []

    def work(shard):
        starts.put(shard.offset)
        idle(shard)
        shard.save(shard.offset + 1, "\1" * 4096)

    def attempt(method, path, content, *arguments, **options):
        if not json.loads(content)["leaving"]:
            return send(method, path, content, *arguments, **options)
        wait_until(lambda: not worker._member.running)
        if failures:
            return Response(failures.pop(0), {})
        response = send(method, path, content, *arguments, **options)
        if is_removed and response.status == 200:
            return Response(410, {})
        return response

    worker = new_worker(client, work, "big")
    with mock.patch.object(client._transport, "attempt", attempt), worker:
        assert {starts.get() for _ in names} == {0}
    with new_worker(client, work, "big"):
        assert {starts.get() for _ in names} == {1}


def test_a_rejected_text_is_not_repeated(client, holder):
    shard = holder.take("alice")
    save_rejected_offset(shard)
    with pytest.raises(roster.OffsetRejectedError):
        shard.flush()
    with spy_on_requests(client) as requests:
        shard.member.wakeup()
        wait_until(lambda: heartbeats(requests))
    assert heartbeats(requests)[0]["offsets"] == {}
