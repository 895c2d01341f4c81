"""Shard management and owner lookups."""

from __future__ import annotations

import re
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TypedDict
from urllib.parse import quote

from .credentials import Credentials, File
from .router import Router
from .transport import MAX_WAIT_S, TIMEOUT_S, Error, Json, Transport

NAMES_PER_REQUEST = 4000  # This many names of the maximum length fit into a request of 1 MiB.
WATCH_WAIT_S = 5  # Bounds how long a watch stays at an unresponsive node.


class Owner(TypedDict):
    owner_epoch: int
    member: str
    name: str | None
    address: str | None


class Client:
    """`nodes` is a list of "[https://]host[:9095]". Threads may share a client.

    `token` is a bearer token, or a function that returns one and is called for each request.
    It runs on another thread. While it is slow, requests use the previous token.
    The other credentials default to the environment: `ca_file` to $ROSTER_CA_FILE, and so on.
    Methods block, and raise Error. In a coroutine, call them with asyncio.to_thread().
    """

    def __init__(
        self,
        nodes: Sequence[str],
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
        if isinstance(nodes, str) or not nodes:
            raise ValueError('nodes must be a list like ["roster-1:9095", "roster-2:9095"]')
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
        scheme = "https://" if credentials.imply_tls() else "http://"
        urls = [(node if "://" in node else scheme + node).rstrip("/") for node in nodes]
        self._transport = Transport(
            [url if re.search(r":\d+$", url) else url + ":9095" for url in urls], credentials
        )

    def create_shards(self, topic: str, names: Iterable[str]) -> None:
        """Creates the shards, and the topic, unless they exist."""
        self._change_shards(topic, "create", name_list(names))

    def delete_shards(self, topic: str, names: Iterable[str], wait_ms: int = 0) -> bool:
        """Deletes the shards and their offsets, once their owners have released them.

        Waits up to `wait_ms` for that, and returns whether it was confirmed.
        """
        pending, deadline = name_list(names), time.monotonic() + wait_ms / 1000
        self._change_shards(topic, "delete", pending)
        while pending and (wait_s := min(deadline - time.monotonic(), MAX_WAIT_S)) > 0:
            path = f"{shards_path(topic)}/{quote(pending[-1], '')}?wait_ms={int(wait_s * 1000)}"
            if self._transport.call("DELETE", path, wait_s=wait_s)[0] == 204:
                pending.pop()
        return not pending

    def list_shards(self, topic: str) -> list[str]:
        """Returns the sorted names, without shards being deleted. An unknown topic has none."""
        names: set[str] = set()
        query = ""
        while True:
            try:
                _, page = self._transport.call(
                    "GET", shards_path(topic) + query, required=("shards",)
                )
            except Error as error:
                if error.error == "UNKNOWN_TOPIC_OR_PARTITION":
                    return []
                raise
            names.update(
                shard.get("name", str(shard["partition"]))
                for shard in page["shards"]
                if shard.get("phase", "live") == "live"
            )
            if page["next"] is None:
                return sorted(names)
            query = "?after=" + quote(page["next"], "")

    def sync_shards(
        self, topic: str, names: Iterable[str], allow_empty: bool = False
    ) -> tuple[list[str], list[str]]:
        """Makes the topic's shards equal to `names`. Returns the created and the deleted names.

        It is not atomic, and can be retried. Deleted shards lose their offsets.
        """
        wanted = set(name_list(names))
        if not wanted and not allow_empty:
            raise ValueError(
                f"an empty list would delete all shards of {topic} and their offsets; "
                "pass allow_empty=True if that is intended"
            )
        existing = set(self.list_shards(topic))
        created, deleted = sorted(wanted - existing), sorted(existing - wanted)
        self.create_shards(topic, created)
        self.delete_shards(topic, deleted)
        return created, deleted

    def owner(self, group: str, shard: str) -> Owner | None:
        """Returns the owner of "topic/name"."""
        path = f"/v1/groups/{quote(group, '')}/owners/{quote(shard)}"
        _, result = self._transport.call("GET", path, required=("owners",))
        owners: dict[str, Owner] = result["owners"]
        return owners.get(shard)

    def watch(self, group: str, stop: threading.Event | None = None) -> Iterator[dict[str, Owner]]:
        """Yields all owners, now and after each change, until `stop`. Retries through outages."""
        path = f"/v1/groups/{quote(group, '')}/owners?wait_ms={WATCH_WAIT_S * 1000}"
        owners: dict[str, Owner] = {}
        cluster, version = "", None  # A version has a meaning only within its cluster.
        while not (stop and stop.is_set()):
            status, result = self._transport.attempt(
                "GET",
                f"{path}&cluster={quote(cluster, '')}&version={version or 0}",
                None,
                WATCH_WAIT_S + TIMEOUT_S,
                required=("cluster", "version"),
            )
            if status not in (200, 503):
                raise Error(status, result)
            if status == 200 and (result["cluster"], result["version"]) != (cluster, version):
                merged = {**owners, **result["owners"]} if "since" in result else result["owners"]
                owners = {shard: owner for shard, owner in merged.items() if owner}
                cluster, version = result["cluster"], result["version"]
                yield dict(owners)

    def router(self, group: str) -> Router:
        """Starts a router for the group. Keep it for many calls, and close it."""
        return Router(self, group)

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        """Sends any request of the worker protocol, with failover, and returns the response."""
        return self._transport.call(method, path, body)[1]

    def _change_shards(self, topic: str, change: str, names: list[str]) -> None:
        for at in range(0, len(names), NAMES_PER_REQUEST):
            self.call("POST", shards_path(topic), {change: names[at : at + NAMES_PER_REQUEST]})


def shards_path(topic: str) -> str:
    return f"/v1/topics/{quote(topic, '')}/shards"


def name_list(names: Iterable[str]) -> list[str]:
    result = list(names)
    if isinstance(names, str) or not all(isinstance(name, str) for name in result):
        raise TypeError(f"expected a list of strings, not {names!r:.80}")
    return result
