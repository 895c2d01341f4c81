"""Lists, changes and syncs the named shards of a topic."""

import dataclasses
import random
import time
from collections.abc import Callable, Iterable, Sequence
from http import HTTPStatus
from urllib.parse import quote

from ._errors import RequestError, SyncConflictError
from ._events import summary
from ._runtime import log
from ._transport import MAX_WAIT_S, Json, Transport

NAMES_PER_REQUEST = 4000  # This many names of the maximum length fit into a request of 1 MiB.
MAX_SYNC_ATTEMPTS = 5
SYNC_BACKOFF_S = 0.05  # It doubles with each conflict.


@dataclasses.dataclass(frozen=True)
class NamedShard:
    """A name with its requirements, for `Client.sync_shards`."""

    name: str
    """The shard's name in the topic."""
    requires: Sequence[str] | None = None
    """The labels that its worker must have. None keeps the present ones, and `[]` clears them."""


@dataclasses.dataclass(frozen=True)
class StreamShard:
    """A shard as a stream such as Kinesis lists it, for `Client.sync_shards`."""

    name: str
    """The shard's name in the topic. The stream must never use it for another shard."""
    parents: Sequence[str | None] = ()
    """The names of at most two shards that must be finished first. None and "" are left out."""
    requires: Sequence[str] | None = None
    """Like `NamedShard.requires`."""


ShardList = Iterable[str | NamedShard] | Iterable[StreamShard]


@dataclasses.dataclass(frozen=True)
class SyncResult:
    """The cluster's response to the last attempt of `Client.sync_shards`."""

    created: list[str]
    """The names of the new shards."""
    relisted: list[str]
    """The names that have returned to the list. Their shards resume at their offsets."""
    unlisted: list[str]
    """The names that have left the list. Their shards keep their offsets for now."""
    deferred: list[str]
    """The names left for a later call, since their previous shards are still being deleted."""
    invalid: list[str]
    """The entries that were skipped, since they are not valid names."""


class Topic:
    def __init__(self, transport: Transport, name: str) -> None:
        self.transport = transport
        self.name = name
        self.path = f"/v1/topics/{quote(name, '')}/shards"

    def read_page(self, query: str) -> Json:
        """A missing topic has version 0 and no shards."""
        try:
            path = self.path + query
            return self.transport.call("GET", path, required=("shards", "version")).body
        except RequestError as error:
            if error.error_name == "UNKNOWN_TOPIC_OR_PARTITION":
                return {"version": 0, "shards": [], "next": None}
            raise

    def live_names(self) -> set[str]:
        names = set()
        page = self.read_page("")
        while True:
            for shard in page["shards"]:
                if "phase" not in shard:  # The topic's shards are numbered.
                    names.add(str(shard["partition"]))
                elif shard["phase"] == "live":
                    names.add(shard["name"])
            if page["next"] is None:
                return names
            page = self.read_page(f"?after={quote(page['next'], '')}")

    def change(self, action: str, names: list[str], fields: Json) -> None:
        """`action` is "create" or "delete". Each request also has `fields`."""
        for first in range(0, len(names), NAMES_PER_REQUEST):
            body = {action: names[first : first + NAMES_PER_REQUEST], **fields}
            self.transport.call("POST", self.path, body, required=("created_count",))

    def await_deletion(self, name: str, deadline: float) -> None:
        """`deadline` is a value of time.monotonic()."""
        while time.monotonic() < deadline:
            wait_s = min(max(deadline - time.monotonic(), 0), MAX_WAIT_S)
            path = f"{self.path}/{quote(name, '')}?wait_ms={int(wait_s * 1000)}"
            response = self.transport.call("DELETE", path, wait_s=wait_s)
            if response.status == HTTPStatus.NO_CONTENT:
                return
        raise TimeoutError(f"{self.name}/{name} is deleted, but its owner may still work on it")

    def sync(self, list_shards: Callable[[], ShardList]) -> SyncResult:
        for attempt in range(1, MAX_SYNC_ATTEMPTS):
            try:
                return self.try_sync(list_shards)
            except SyncConflictError:
                # The jitter keeps two workers from conflicting again.
                time.sleep(random.uniform(0, SYNC_BACKOFF_S * 2**attempt))
        return self.try_sync(list_shards)

    def try_sync(self, list_shards: Callable[[], ShardList]) -> SyncResult:
        # The version comes before the names. A shard that is newer than the names has then changed
        # the version, and cannot be unlisted for being absent from them.
        version = self.read_page("?limit=1")["version"]
        request = {"if_version": version, **encode_list(list_shards())}
        fields = tuple(field.name for field in dataclasses.fields(SyncResult))
        body = self.transport.call("PUT", self.path, request, MAX_WAIT_S, required=fields).body

        for change in "created", "relisted", "unlisted":
            if body[change]:
                log.info("%s shards of %s: %s", change, self.name, summary(body[change]))
        if body["invalid"]:
            names = summary([repr(name) for name in body["invalid"]])
            log.warning("skipped invalid shard names for %s: %s", self.name, names)
        return SyncResult(*(body[field] for field in fields))


def encode_list(shards: ShardList) -> Json:
    """Checks only the types. The cluster judges the list, so that its doctor can report it."""
    # A NULL in a table of tenants is one invalid name, which must not block the others.
    items: list[object] = ["" if item is None else item for item in shards]
    names = [item for item in items if isinstance(item, (str, NamedShard))]
    stream = [item for item in items if isinstance(item, StreamShard)]
    is_of_one_kind = len(items) in (len(names), len(stream))
    if isinstance(shards, str) or not is_of_one_kind:
        raise TypeError(f"expected a list of strings or a list of StreamShard, not {shards!r:.80}")
    if stream:
        return {"stream_shards": [encode_stream_shard(shard) for shard in stream]}
    return {"names": [encode_name(name) for name in names]}


def encode_name(item: str | NamedShard) -> str | Json:
    if isinstance(item, NamedShard):
        name = encode_name(item.name or "")
        return name if item.requires is None else {"name": name, **encode_requires(item.requires)}
    # A lone surrogate, as from os.listdir(), would make the whole request invalid JSON.
    return item.encode(errors="replace").decode()


def encode_requires(requires: Iterable[str] | None) -> Json:
    return {} if requires is None else {"requires": name_list(requires)}


def encode_stream_shard(shard: StreamShard) -> Json:
    if isinstance(shard.parents, str):
        raise TypeError(f"the parents of {shard.name} must be a list, not a string")
    parents = [parent for parent in shard.parents if parent]
    return {"name": shard.name, "parents": parents, **encode_requires(shard.requires)}


def name_list(names: Iterable[str]) -> list[str]:
    """Rejects a single string, whose letters would otherwise become the names."""
    result = list(names)
    if isinstance(names, str) or not all(isinstance(name, str) for name in result):
        raise TypeError(f"expected a list of strings, not {names!r:.80}")
    return result
