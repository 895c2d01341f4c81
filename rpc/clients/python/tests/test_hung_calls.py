"""No function of the application hangs in silence."""

import json
import threading
from unittest import mock

import pytest
from support import heartbeats, new_worker, spy_on_requests, wait_until

ALICE = "bots/alice"
ANNOUNCED = {"shards": {}, "prepare": {ALICE: {"offset": 5}}}


@pytest.fixture
def script(client):
    """Replaces fields of the responses to heartbeats, which are then not held for long."""
    fields = {}
    attempt = client._transport.attempt

    def edited(method, path, content, *arguments, **options):
        if method == "PUT":
            content = json.dumps(json.loads(content) | {"wait_ms": 20})
        response = attempt(method, path, content, *arguments, **options)
        response.body.update(fields)
        return response

    with mock.patch.object(client._transport, "attempt", edited):
        yield fields


@pytest.mark.parametrize("call", ["prepare", "discard"])
def test_a_shard_that_waits_for_its_copy_is_stalled(client, script, caplog, call):
    prepared, resumed = threading.Event(), threading.Event()

    def prepare(_):
        prepared.set()
        if call == "prepare":
            resumed.wait()
            raise OSError("told to stop")

    def reports():
        return [each["stalled"][ALICE] for each in heartbeats(requests) if "stalled" in each]

    script.update(ANNOUNCED, stall_threshold_ms=1)
    options = {"prepare": prepare, "discard": lambda _: resumed.wait()}
    with spy_on_requests(client) as requests, new_worker(client, **options) as worker:
        try:
            wait_until(prepared.is_set)
            # The offset is below that of the copy, which must thus be discarded first.
            script.update(shards={ALICE: {"owner_epoch": 1, "offset": 0, "text": ""}}, prepare={})
            wait_until(lambda: sum(each["location"] == call for each in reports()) > 2)
            assert worker.status().stalled_shard_count == 1
            script.update(shards={})
            worker.stop()
            wait_until(lambda: f"until prepare or discard returns for {ALICE}" in caplog.text)
        finally:
            resumed.set()
    assert caplog.text.count("stalled for more than") == 1
    assert "failed" not in caplog.text


@pytest.mark.parametrize("subject", ["the sync of bots", "the callback"])
def test_a_hung_sync_or_callback_is_logged_repeatedly(client, caplog, monkeypatch, subject):
    monkeypatch.setattr("roster._slow_calls.WARNING_INTERVAL_S", 0.05)
    caplog.set_level("INFO")
    resumed = threading.Event()

    def hang(*_):
        resumed.wait()
        return ["alice"]

    is_callback = subject == "the callback"
    options = {"on_assigned": hang} if is_callback else {"sync_shards": {"bots": hang}}
    with new_worker(client, **options) as worker:
        try:
            wait_until(lambda: caplog.text.count("has not returned") > 1)
            assert subject in str(worker.status().last_error)
            if is_callback:  # The shutdown waits for it.
                worker.stop()
                wait_until(lambda: "has not returned" in caplog.text.partition("left the")[2])
        finally:
            resumed.set()
