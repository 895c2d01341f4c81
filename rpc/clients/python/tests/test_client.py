"""Owners, addresses and credentials."""

import resource
import socket
from unittest import mock

import pytest
from support import GROUP, new_worker, spy_on_requests

import roster


def test_owners_are_looked_up_and_watched(client):
    watch = client.watch(GROUP)

    def await_owners(count):
        return next(owners for owners in watch if len(owners) == count)

    assert next(watch) == {}
    with new_worker(client, address="here:80"):
        assert await_owners(2) == next(client.watch(GROUP))
        client.delete_shards("bots", ["bob"])
        assert list(await_owners(1)) == ["bots/alice"]
        assert client.owner(GROUP, "bots/alice").address == "here:80"
    assert client.owner(GROUP, "bots/alice") is None


def test_a_watch_leaves_a_silent_node_after_8_seconds(client):
    with spy_on_requests(client) as requests:
        next(client.watch(GROUP))
    *_, timeout_s = requests.call_args.args
    assert timeout_s == 8


def test_a_silent_first_address_of_a_name_is_skipped(node):
    port = int(node.workers.split(":")[1])
    silent = "127.0.0.2"
    closed = "127.0.0.3"
    addresses = [socket.getaddrinfo(host, None)[0] for host in (silent, closed, "127.0.0.1")]
    transport = roster.Client(f"roster:{port}")._transport
    with socket.create_server((silent, port)):
        with mock.patch("socket.getaddrinfo", return_value=addresses):
            assert transport.attempt("GET", "/v1/groups/g/owners", None, 0.1).status == 503
            assert transport.attempt("GET", "/v1/groups/g/owners", None, 60).status == 200


@pytest.mark.parametrize(
    "nodes, urls",
    [
        (["https://b/"], ["https://b:9095"]),
        (["[::1]", "http://[::1]:80/"], ["http://[::1]:9095", "http://[::1]:80"]),
        ("a, b:80", ["http://a:9095", "http://b:80"]),
    ],
)
def test_the_port_is_9095_unless_one_is_named(nodes, urls):
    assert roster.Client(nodes)._transport.nodes == urls


def test_credential_arguments_override_the_environment(tmp_path, monkeypatch):
    def header(**arguments):
        credentials = roster.Client("unused", **arguments)._transport.credentials
        credentials.refresh_token(60)
        return credentials.headers()["Authorization"]

    token_file = tmp_path / "token"
    token_file.write_text("file \r\n", encoding="utf-8-sig")
    monkeypatch.setenv("ROSTER_TOKEN_FILE", str(token_file))
    assert header() == "Bearer file"
    assert header(token=lambda: "new\n") == "Bearer new"
    assert header(user="a", password="b") == "Basic YTpi"


def test_a_lack_of_open_files_is_temporary():
    transport = roster.Client("unused", token_file=__file__)._transport
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (0, hard))
    try:
        response = transport.attempt("GET", "/leaderz", None, 1)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    assert response.status == 503
    assert __file__ in response.body["message"]
