"""Listing, deleting and syncing shards."""

import threading
from unittest import mock

import pytest
from support import LONG_S, new_worker, wait_until

import roster
from roster import StreamShard
from roster._topics import MAX_SYNC_ATTEMPTS


def test_a_sync_creates_the_topic(client):
    assert client.list_shards("new") == []
    client.sync_shards("new", lambda: ["a"])
    assert client.list_shards("new") == ["a"]


def test_a_sync_reports_and_logs_its_changes(client, caplog):
    caplog.set_level("INFO", "roster")
    client.sync_shards("bots", lambda: ["bob"])
    result = client.sync_shards("bots", lambda: ["alice", "eve", "no name"])
    assert result == roster.SyncResult(["eve"], ["alice"], ["bob"], [], ["no name"])
    assert client.list_shards("bots") == ["alice", "eve"]
    assert [(each.levelname, each.message) for each in caplog.records][-4:] == [
        ("INFO", "created shards of bots: eve"),
        ("INFO", "relisted shards of bots: alice"),
        ("INFO", "unlisted shards of bots: bob"),
        ("WARNING", "skipped invalid shard names for bots: 'no name'"),
    ]


def test_a_name_that_is_null_or_not_unicode_is_only_invalid(client):
    result = client.sync_shards("bots", lambda: ["eve", "a\udce9", None])
    assert (result.created, result.invalid) == (["eve"], ["a?", ""])


def test_a_worker_does_not_warn_before_its_first_sync(client, caplog):
    def list_shards():
        wait_until(lambda: caplog.records)
        return ["eve"]

    caplog.set_level("INFO", "roster")
    with new_worker(client, topic="new", sync_shards={"new": list_shards}) as worker:
        wait_until(lambda: worker.shards() == ["new/eve"])
        assert {each.levelname for each in caplog.records} == {"INFO"}


def test_a_stale_list_does_not_unlist_a_new_shard(client):
    tenants = ["alice"]

    def list_tenants():
        names = tenants.copy()
        if "carol" not in tenants:
            # A faster worker sees a new tenant, while this list is on its way.
            tenants.append("carol")
            client.create_shards("bots", ["carol"])
        return names

    spy = mock.Mock(wraps=list_tenants)
    assert client.sync_shards("bots", spy).unlisted == ["bob"]
    assert client.list_shards("bots") == ["alice", "carol"]
    assert spy.call_count == 2


def test_a_sync_gives_up_after_repeated_conflicts(client):
    def interfere():
        client.create_shards("bots", [f"n{spy.call_count}"])
        return ["alice"]

    spy = mock.Mock(wraps=interfere)
    with pytest.raises(roster.SyncConflictError):
        client.sync_shards("bots", spy)
    assert spy.call_count == MAX_SYNC_ATTEMPTS
    assert "bob" in client.list_shards("bots")


def test_an_error_or_an_empty_list_changes_nothing(client):
    def interrupted_query():
        yield "alice"
        raise ConnectionError

    with pytest.raises(ConnectionError):
        client.sync_shards("bots", interrupted_query)
    with pytest.raises(TypeError):
        client.sync_shards("bots", lambda: "bob")
    with pytest.raises(roster.RequestError, match="empty"):
        client.sync_shards("bots", lambda: [])
    assert client.list_shards("bots") == ["alice", "bob"]


def test_a_deleted_name_is_not_free_while_its_work_runs(node):
    client = node.client
    client.create_shards("bots", ["bob"])
    has_started = threading.Event()
    may_end = threading.Event()

    def work(_shard):
        has_started.set()
        may_end.wait()

    with new_worker(client, work):
        has_started.wait()
        try:
            with pytest.raises(TimeoutError):
                client.delete_shards("bots", ["bob"], timeout=0.2)
            assert client.list_shards("bots") == []
            result = client.sync_shards("bots", lambda: ["bob", "carol"])
            assert (result.created, result.deferred) == (["carol"], ["bob"])
        finally:
            may_end.set()
        client.delete_shards("bots", ["bob"], timeout=LONG_S)
        assert client.sync_shards("bots", lambda: ["bob", "carol"]).created == ["bob"]


@pytest.mark.parametrize("kind", [mock.Mock, mock.AsyncMock])
def test_workers_follow_a_list_that_changes(client, kind):
    list_tenants = kind(side_effect=ConnectionError)
    options = {"topic": "tenants", "sync_shards": {"tenants": list_tenants}, "sync_interval": 0.05}
    with new_worker(client, **options) as first, new_worker(client, **options) as second:
        wait_until(lambda: isinstance(first.status().last_error, ConnectionError))

        list_tenants.return_value = ["a", "b"]
        list_tenants.side_effect = None
        wait_until(lambda: len(first.shards() + second.shards()) == 2)

        list_tenants.return_value = ["c"]
        wait_until(lambda: first.shards() + second.shards() == ["tenants/c"])
    wait_until(lambda: all(each.name != "roster-sync-tenants" for each in threading.enumerate()))


def test_a_failed_sync_is_retried_before_the_interval(client):
    lists = {"new": mock.Mock(side_effect=[ConnectionError, ["eve"]])}
    with new_worker(client, topic="new", sync_shards=lists, sync_interval=86400) as worker:
        wait_until(lambda: worker.shards() == ["new/eve"])


def test_a_listing_is_sent_without_its_absent_parents(client):
    listing = [StreamShard("b", ["a", None]), StreamShard("a", [""])]
    assert client.sync_shards("stream", lambda: listing).created == ["a", "b"]
    shards = client.call("GET", "/v1/topics/stream/shards")["shards"]
    assert [shard["parents"] for shard in shards] == [[], [0]]


@pytest.mark.parametrize(
    "shards, error",
    [
        ([StreamShard("a"), "b"], TypeError),
        ([StreamShard("a", "parent")], TypeError),
        ([StreamShard("a", ["b"]), StreamShard("b", ["a"])], roster.RequestError),
    ],
)
def test_an_invalid_listing_changes_nothing(client, shards, error):
    with pytest.raises(error):
        client.sync_shards("bots", lambda: shards)
    assert client.list_shards("bots") == ["alice", "bob"]
