"""Runs the router's example of reference/libraries.md against an owner that misbehaves."""

import contextlib
import http.client
import http.server
import re
import threading
import urllib.error
import urllib.request

import pytest
import roster
from roster.testing import Throwaway

from tests.harness.programs import ROOT, ROSTERD
from tests.harness.timing import wait_until

PAGE = (ROOT / "docs/reference/libraries.md").read_text()
EXAMPLE = re.search(r"### Routing\n.*?```python\n(.*?)```", PAGE, re.S)[1]
PATIENT_EXAMPLE = re.sub(r"timeout=\d+", "timeout=300", EXAMPLE)


class Callee(http.server.BaseHTTPRequestHandler):
    """Each POST has an effect. The status None stands for a crash before the response."""

    def do_POST(self):
        self.server.effects += 1
        if self.server.status is not None:
            self.send_response(self.server.status)
            self.send_header("Location", "http://127.0.0.1:1")
            self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def callee():
    """It refuses connections until serve()."""
    with http.server.HTTPServer(("127.0.0.1", 0), Callee, bind_and_activate=False) as server:
        server.server_bind()
        server.effects, server.status = 0, 200
        yield server


@pytest.fixture
def client(callee):
    address = f"127.0.0.1:{callee.server_port}"
    with Throwaway(ROSTERD) as node:
        node.client.create_shards("users", [roster.shard_for("users", "alice", 1024).split("/")[1]])
        options = {"address": address, "session_timeout": 300}
        with roster.Worker(node.client, "crew", ["users"], **options):
            wait_until(lambda: next(node.client.watch("crew")), 20, "the shard has no owner")
            yield node.client


@contextlib.contextmanager
def serving(callee):
    callee.server_activate()
    threading.Thread(target=callee.serve_forever).start()
    try:
        yield
    finally:
        callee.shutdown()


@contextlib.contextmanager
def example_scope(client):
    scope = {"roster": roster, "client": client}
    try:
        yield scope
    finally:
        scope["router"].close()


def test_the_example_retries_a_refusal(client, callee, monkeypatch):
    connect = http.client.HTTPConnection.connect
    with contextlib.ExitStack() as stack, example_scope(client) as scope:

        def serve_after_a_refusal(connection):
            try:
                connect(connection)
            except ConnectionRefusedError:
                stack.enter_context(serving(callee))
                raise

        monkeypatch.setattr(http.client.HTTPConnection, "connect", serve_after_a_refusal)
        exec(PATIENT_EXAMPLE, scope)
    assert (scope["status"], callee.effects) == (200, 1)


def test_the_example_follows_no_redirect(client, callee):
    callee.status = 303
    with serving(callee), example_scope(client) as scope:
        exec(PATIENT_EXAMPLE, scope)
    assert (scope["status"], callee.effects) == (303, 1)


def test_the_example_does_not_repeat_a_call_after_a_crash(client, callee):
    callee.status = None
    with serving(callee), example_scope(client) as scope, pytest.raises(ConnectionResetError):
        exec(PATIENT_EXAMPLE, scope)
    assert callee.effects == 1


def test_a_refusal_after_a_redirect_is_not_retried(client, callee):
    def send(owner):
        assert callee.effects == 0, "the call is repeated"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(f"http://{owner.address}", data=b"")

    callee.status = 303
    shard = roster.shard_for("users", "alice", 1024)
    with serving(callee), client.router("crew") as router:
        with pytest.raises(urllib.error.URLError, match="refused"):
            router.call(shard, send, timeout=300)
    assert callee.effects == 1
