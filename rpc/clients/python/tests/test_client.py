"""Owners, addresses and credentials."""

import resource
import socket
import threading
from unittest import mock

import pytest
from support import GROUP, new_worker, spy_on_requests, wait_until

import roster
from roster._log_queue import MAX_RECORDS, queued_log
from roster._transport import decode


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


def test_an_ipv6_address_gets_its_brackets():
    transport = roster.Client(["fd00::7:9095", "[fd00::8]:9095"])._transport
    assert [transport.dialer(node).host for node in transport.nodes] == ["fd00::7", "fd00::8"]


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


def test_a_change_of_shards_never_goes_to_a_remembered_address(node):
    port = int(node.workers.split(":")[1])
    transport = roster.Client(f"roster:{port}")._transport
    with mock.patch("socket.getaddrinfo", return_value=socket.getaddrinfo("127.0.0.1", None)):
        assert transport.attempt("GET", "/v1/groups/g/owners", None, 60).status == 200
    transport.discard_connections()
    with mock.patch("socket.getaddrinfo", side_effect=socket.gaierror("no such name")):
        assert transport.attempt("GET", "/v1/groups/g/owners", None, 60).status == 200
        assert transport.attempt("PUT", "/v1/topics/bots/shards/erin", None, 60).status == 503
        assert transport.attempt("GET", "/v1/topics/missing/shards", None, 60).status == 503


def test_a_change_without_dns_leaves_the_heartbeats_their_node_and_connection(node):
    port = int(node.workers.split(":")[1])
    transport = roster.Client(f"roster:{port},other:{port}")._transport
    nodes = transport.nodes
    transport.dialer(nodes[0]).addresses = ["127.0.0.1"]
    with mock.patch("socket.getaddrinfo", side_effect=socket.gaierror("no such name")):
        assert transport.attempt("GET", "/v1/groups/g/owners", None, 60).status == 200
        assert transport.attempt("PUT", "/v1/topics/bots/shards/erin", None, 60).status == 503
    assert transport.nodes == nodes
    assert list(transport.idle) == nodes[:1]
    assert transport.node_failures == 0


def test_a_change_skips_a_name_that_does_not_resolve(node):
    transport = roster.Client(f"roster,{node.workers}")._transport
    with mock.patch("socket.getaddrinfo", side_effect=socket.gaierror("no such name")):
        assert transport.attempt("PUT", "/v1/topics/bots/shards/erin", None, 60).status == 201
    assert transport.nodes[0] == f"http://{node.workers}"


def test_a_worker_stops_while_its_join_waits_for_dns():
    def look_up(*_, **__):
        lookups.append(None)
        may_answer.wait()
        raise socket.gaierror("no such name")

    lookups, may_answer = [], threading.Event()
    with mock.patch("socket.getaddrinfo", look_up), new_worker(roster.Client("roster")):
        wait_until(lambda: len(lookups) > 1)  # The first one is that of the start.
    may_answer.set()


def test_a_slow_lookup_confirms_its_connection_later(node):
    def look_up(*_, **__):
        may_answer.wait()
        return answer

    answer, may_answer = socket.getaddrinfo("127.0.0.1", None), threading.Event()
    transport = roster.Client("roster:" + node.workers.split(":")[1])._transport
    transport.dialer(transport.nodes[0]).addresses = ["127.0.0.1"]
    with mock.patch("socket.getaddrinfo", look_up):
        assert transport.attempt("GET", "/v1/groups/g/owners", None, 60).status == 200
        (conn,) = transport.idle.values()
        assert conn.is_remembered()
        may_answer.set()
        wait_until(lambda: not conn.is_remembered())
        assert transport.attempt("GET", "/v1/topics/missing/shards", None, 60).status == 404


def test_a_read_waits_for_a_slow_lookup_before_it_distrusts_a_rejection(node):
    def look_up(*_, **__):
        has_response.wait()
        return answer

    def decode_and_tell(response):
        threading.Timer(0.1, has_response.set).start()
        return decode(response)

    answer, has_response = socket.getaddrinfo("127.0.0.1", None), threading.Event()
    transport = roster.Client("roster:" + node.workers.split(":")[1])._transport
    transport.dialer(transport.nodes[0]).addresses = ["127.0.0.1"]
    with (
        mock.patch("socket.getaddrinfo", look_up),
        mock.patch("roster._transport.decode", decode_and_tell),
        mock.patch("roster._transport.TIMEOUT_S", 60),
    ):
        assert transport.attempt("GET", "/v1/topics/missing/shards", None, 60).status == 404


def test_an_address_from_an_earlier_redirect_is_only_remembered(node):
    transport = roster.Client("127.0.0.1:1")._transport
    learned, path = f"http://{node.workers}", "/v1/topics/bots/shards/erin"
    transport.demote("http://127.0.0.1:1", None, learned)
    assert transport.attempt("PUT", path, None, 60).status == 201
    transport.discard_connections()
    transport.demote("http://127.0.0.1:1", None, None)
    assert transport.attempt("PUT", path, None, 60).status == 503


@pytest.mark.parametrize("failure", [OSError("the vault is down"), ""])
def test_a_failing_token_provider_leaves_the_last_good_token(failure, caplog):
    provider = mock.Mock(side_effect=["old", failure, failure, "new"])
    credentials = roster.Client("unused", token=provider)._transport.credentials
    for expected in "old", "old", "old", "new":
        credentials.refresh_token(60)
        assert credentials.headers() == {"Authorization": f"Bearer {expected}"}
    wait_until(lambda: not queued_log.records)
    assert caplog.text.count("using the last good token") == 1


def test_the_log_drops_what_exceeds_its_queue(caplog):
    may_write = threading.Event()
    wait_until(lambda: not queued_log.records)
    with mock.patch("roster._log_queue.await_writable_streams", may_write.wait):
        queued_log.warning("the blocked line")
        for number in range(1, MAX_RECORDS + 1):
            queued_log.warning("line %d", number)
        may_write.set()
        wait_until(lambda: not queued_log.records)
    assert f"line {MAX_RECORDS - 1}" in caplog.messages
    assert f"line {MAX_RECORDS}" not in caplog.messages
    assert "dropped 1 lines while the log was blocked" in caplog.messages


def test_a_lookup_confirms_an_address_that_the_kernel_rewrites(node):
    client = roster.Client(node.workers.replace("127.0.0.1", "localhost"))
    client.create_shards("bots", ["alice"])
    client._transport.discard_connections()
    with mock.patch.object(socket.socket, "getpeername", return_value=("192.0.2.1", 9095)):
        response = client._transport.attempt("GET", "/v1/topics/missing/shards", None, 300)
    assert response.status == 404
