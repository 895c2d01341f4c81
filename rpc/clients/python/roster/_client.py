"""Shard management and owner lookups."""

import dataclasses
import re
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from http import HTTPStatus
from urllib.parse import quote

from ._credentials import Credentials, File
from ._router import Router
from ._topics import ShardList, SyncResult, Topic, encode_requires, name_list
from ._transport import TIMEOUT_S, Json, Transport

DEFAULT_PORT = 9095
WATCH_WAIT_S = 5  # Bounds how long a watch stays at an unresponsive node.


@dataclasses.dataclass(frozen=True)
class Owner:
    """The worker that owns a shard."""

    owner_epoch: int
    """Send it with a routed call, so that the callee can pass it to `Worker.hold`."""
    member_id: str
    """Its member id in the group."""
    name: str | None
    """The worker's `name` option."""
    address: str | None
    """The worker's `address` option."""


class Client:
    """A cluster's addresses and credentials. It connects when needed, and threads may share it.

    Methods block, so call them with `asyncio.to_thread` in a coroutine. They retry for ten seconds
    while no leader responds, and raise `RequestError` if they fail.

    Credentials other than `token` default to the environment: `ca_file` to `$ROSTER_CA_FILE`, and
    so on. Files are read again when they are used, so they can be rotated in place.

    Args:
        nodes: Addresses of the form `[https://]host[:9095]`, in a list or separated by commas.
            With credentials, the default scheme is https.
        token: A bearer token, or a function that returns one. The function is called for each
            request, on another thread. While it is slow, requests use the previous token.
        token_file: A file with a bearer token.
        user: The name for a login with a password.
        password: That user's password.
        password_file: A file with that user's password.
        ca_file: The CAs to trust, in PEM. The default is the system's.
        cert_file: A client certificate, in PEM.
        key_file: That certificate's key, in unencrypted PEM.
    """

    def __init__(
        self,
        nodes: str | Sequence[str],
        *,
        token: str | Callable[[], str] | None = None,
        token_file: File = None,
        user: str | None = None,
        password: str | None = None,
        password_file: File = None,
        ca_file: File = None,
        cert_file: File = None,
        key_file: File = None,
    ) -> None:
        if isinstance(nodes, str):
            nodes = [node.strip() for node in nodes.split(",")]
        if not nodes or not all(nodes):
            raise ValueError('nodes must be addresses like ["roster-1:9095", "roster-2:9095"]')
        credentials = Credentials.resolve(
            token,
            token_file=token_file,
            user=user,
            password=password,
            password_file=password_file,
            ca_file=ca_file,
            cert_file=cert_file,
            key_file=key_file,
        )
        scheme = "https" if credentials.imply_tls() else "http"
        self._transport = Transport([node_url(node, scheme) for node in nodes], credentials)

    def create_shards(
        self, topic: str, names: Iterable[str], *, requires: Iterable[str] | None = None
    ) -> None:
        """Creates the shards that do not exist yet.

        Args:
            topic: Their topic, which is created if needed.
            names: Each has 1 to 249 characters from `a-z A-Z 0-9 ._:@+=~-`.
            requires: The labels that a worker needs for these shards, also for existing ones.
        """
        Topic(self._transport, topic).change("create", name_list(names), encode_requires(requires))

    def delete_shards(
        self, topic: str, names: Iterable[str], *, timeout: float | None = None
    ) -> None:
        """Deletes shards and their offsets, once their owners have released them.

        Args:
            topic: Their topic.
            names: The shards to delete. Unknown ones are ignored.
            timeout: How many seconds to wait for the owners. By default it does not wait.

        Raises:
            TimeoutError: An owner may still be working. The deletion goes on.
        """
        began = time.monotonic()
        names = name_list(names)
        shards = Topic(self._transport, topic)
        shards.change("delete", names, {})
        if timeout is not None:
            for name in names:
                shards.await_deletion(name, began + timeout)

    def list_shards(self, topic: str) -> list[str]:
        """Returns the sorted names of a topic's shards, without deleted and stopped ones.

        Args:
            topic: The topic. An unknown one has no shards.
        """
        return sorted(Topic(self._transport, topic).live_names())

    def sync_shards(self, topic: str, list_shards: Callable[[], ShardList]) -> SyncResult:
        """Makes a topic's shards follow a list, once.

        A shard that leaves the list is unlisted. It stops, and keeps its offsets for a week by
        default. If its name returns in that time, it resumes there, so never give an old name to
        a new tenant. The descendants and the unretired ancestors of a listed shard are kept.

        Any number of processes may do this at the same time: a stale list never unlists a newer
        shard. To repeat the call at an interval, use the option `sync_shards` of `Worker`.

        To set the labels that a shard requires, list a `NamedShard` instead of its name.

        For a stream such as Kinesis, list a `StreamShard` for each of its shards, in any order.
        One that leaves the list is read until every group has finished it.

        Args:
            topic: The topic, which is created if needed.
            list_shards: Returns all names, or all stream shards. It must read them anew, and not
                from a cache. It is called again if the shards change meanwhile. If it raises an
                exception, nothing changes. Invalid names are skipped, with a warning.

        Returns:
            The cluster's response to the last attempt.

        Raises:
            RequestError: With status 400, the list is empty, too long, or an invalid listing of a
                stream. Nothing was changed.
            SyncConflictError: The shards have changed during each of five attempts.
            TypeError: The list mixes names and stream shards.
        """
        if not callable(list_shards):
            raise TypeError("list_shards must be a function that returns the names")
        return Topic(self._transport, topic).sync(list_shards)

    def owner(self, group: str, shard_id: str) -> Owner | None:
        """Returns a shard's owner, or None if it has none.

        Args:
            group: The group of the workers.
            shard_id: The topic and the name, as in `"bots/alice"`.
        """
        path = f"/v1/groups/{quote(group, '')}/owners/{quote(shard_id)}"
        response = self._transport.call("GET", path, required=("owners",))
        return updated_owners({}, response.body).get(shard_id)

    def watch(self, group: str, stop: threading.Event | None = None) -> Iterator[dict[str, Owner]]:
        """Follows the owners of a group's shards. It retries through outages.

        Args:
            group: The group of the workers.
            stop: Once it is set, the iteration ends with the current request.

        Yields:
            All owners by shard id, now and after each change.
        """
        path = f"/v1/groups/{quote(group, '')}/owners?wait_ms={WATCH_WAIT_S * 1000}"
        owners: dict[str, Owner] = {}
        # A version has a meaning only within its cluster.
        cluster = ""
        version = None
        while stop is None or not stop.is_set():
            response = self._transport.attempt(
                "GET",
                f"{path}&cluster={quote(cluster, '')}&version={version or 0}",
                None,
                WATCH_WAIT_S + TIMEOUT_S,
                required=("cluster", "version"),
            )
            if response.status == HTTPStatus.SERVICE_UNAVAILABLE:
                continue
            if response.status != HTTPStatus.OK:
                raise response.error()
            body = response.body
            if body["cluster"] != cluster or body["version"] != version:
                cluster = body["cluster"]
                version = body["version"]
                owners = updated_owners(owners, body)
                yield dict(owners)

    def router(self, group: str) -> Router:
        """Starts a router. Keep it for many calls, and close it.

        Args:
            group: The group of the workers to call.
        """
        return Router(self, group)

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        """Sends any request of the worker protocol, and returns the decoded response.

        Args:
            method: The HTTP method.
            path: The path and the query, as in `"/v1/topics/bots/shards/seal"`.
            body: What to send as JSON.
        """
        return self._transport.call(method, path, body).body


def node_url(node: str, default_scheme: str) -> str:
    url = node.rstrip("/")
    if "://" not in url:
        url = f"{default_scheme}://{url}"
    if not re.search(r":\d+$", url):
        url = f"{url}:{DEFAULT_PORT}"
    # f"{ip}:{port}" gives an IPv6 address without the brackets that a URL needs.
    return re.sub(r"://([0-9a-fA-F.]*:[0-9a-fA-F:.]*):(\d+)$", r"://[\1]:\2", url)


def updated_owners(previous: dict[str, Owner], body: Json) -> dict[str, Owner]:
    """A response with "since" has only the changes, and null for a shard without an owner."""
    owners = dict(previous) if "since" in body else {}
    for shard_id, entry in body["owners"].items():
        if entry is None:
            owners.pop(shard_id, None)
        else:
            owners[shard_id] = Owner(
                entry["owner_epoch"], entry["member_id"], entry.get("name"), entry.get("address")
            )
    return owners
