"""Lists, changes and syncs the named shards of a topic."""

from __future__ import annotations

import dataclasses
import random
import time
from collections.abc import Callable, Iterable, Iterator
from http import HTTPStatus
from urllib.parse import quote

from ._errors import EmptyListError, RequestError, SyncConflictError
from ._events import summary
from ._lineage import Partition, present_names, with_descendants
from ._runtime import log
from ._transport import MAX_WAIT_S, Transport

NAMES_PER_REQUEST = 4000  # This many names of the maximum length fit into a request of 1 MiB.
MAX_SYNC_ATTEMPTS = 5
SYNC_BACKOFF_S = 0.05  # It doubles with each conflict.


@dataclasses.dataclass(frozen=True)
class SyncResult:
    """What `Client.sync_shards` has changed."""

    created: list[str]
    """The names of the new shards."""
    deleted: list[str]
    """The names of the deleted shards. Their owners may still be stopping."""
    deferred: list[str]
    """The names left for a later call, since their previous shards are still being deleted."""


@dataclasses.dataclass
class Listing:
    version: int = 0  # 0: the topic does not exist
    live: set[str] = dataclasses.field(default_factory=set)
    ending: set[str] = dataclasses.field(default_factory=set)
    partitions: list[Partition] = dataclasses.field(default_factory=list)


class Topic:
    def __init__(self, transport: Transport, name: str) -> None:
        self.transport = transport
        self.name = name
        self.path = f"/v1/topics/{quote(name, '')}/shards"

    def read(self) -> Listing:
        try:
            return self.read_pages()
        except RequestError as error:
            if error.code == "UNKNOWN_TOPIC_OR_PARTITION":
                return Listing()
            raise

    def read_pages(self) -> Listing:
        page = self.transport.call("GET", self.path, required=("shards", "version")).body
        # The first page's version also reveals a change while the other pages are read.
        listing = Listing(page["version"])
        while True:
            for shard in page["shards"]:
                number = shard["partition"]
                if "phase" in shard:
                    phase = shard["phase"]
                    name = shard.get("name") or shard.get("former_name", "")
                else:  # The topic's shards are numbered.
                    phase = "live"
                    name = str(number)
                partition = Partition(number, name, phase == "live", shard["parents"])
                listing.partitions.append(partition)
                if phase == "live":
                    listing.live.add(name)
                elif phase == "ending":
                    listing.ending.add(name)
            if page["next"] is None:
                return listing
            path = f"{self.path}?after={quote(page['next'], '')}"
            page = self.transport.call("GET", path, required=("shards",)).body

    def change(self, action: str, names: list[str]) -> None:
        """`action` is "create" or "delete"."""
        for batch in batches(names):
            self.transport.call("POST", self.path, {action: batch})

    def change_if(self, version: int, action: str, batch: list[str]) -> int:
        """Changes the shards if they still have `version`. Returns their new version."""
        request = {action: batch, "if_version": version}
        response = self.transport.call("POST", self.path, request, required=("version",))
        return int(response.body["version"])

    def await_deletion(self, name: str, deadline: float) -> None:
        """`deadline` is a value of time.monotonic()."""
        while time.monotonic() < deadline:
            wait_s = min(max(deadline - time.monotonic(), 0), MAX_WAIT_S)
            path = f"{self.path}/{quote(name, '')}?wait_ms={int(wait_s * 1000)}"
            response = self.transport.call("DELETE", path, wait_s=wait_s)
            if response.status == HTTPStatus.NO_CONTENT:
                return
        raise TimeoutError(f"{self.name}/{name} is deleted, but its owner may still work on it")

    def sync(self, list_names: Callable[[], Iterable[str]]) -> SyncResult:
        result = SyncResult(created=[], deleted=[], deferred=[])
        for attempt in range(1, MAX_SYNC_ATTEMPTS + 1):
            try:
                self.try_sync(list_names, result)
                return result
            except RequestError as error:
                if error.code != "INVALID_UPDATE_VERSION":
                    raise
            # The jitter keeps two workers from conflicting again.
            time.sleep(random.uniform(0, SYNC_BACKOFF_S * 2**attempt))
        raise SyncConflictError(f"the shards of {self.name} changed during each attempt to sync")

    def try_sync(self, list_names: Callable[[], Iterable[str]], result: SyncResult) -> None:
        """Adds each confirmed change to `result`."""
        # The version comes before the names. A shard that is newer than the names has then changed
        # the version, and cannot be deleted for being absent from them.
        listing = self.read()
        wanted = set(name_list(list_names()))
        if not wanted:
            raise EmptyListError(f"the list of shards for {self.name} is empty")

        absent = wanted - present_names(listing.partitions)
        surplus = listing.live - with_descendants(listing.partitions, wanted)
        result.deferred[:] = sorted(absent & listing.ending)

        version = listing.version
        for batch in batches(sorted(absent - listing.ending)):
            version = self.change_if(version, "create", batch)
            result.created.extend(batch)
            log.info("created shards of %s: %s", self.name, summary(batch))
        for batch in batches(sorted(surplus)):
            version = self.change_if(version, "delete", batch)
            result.deleted.extend(batch)
            log.info("deleted shards of %s: %s", self.name, summary(batch))


def batches(names: list[str]) -> Iterator[list[str]]:
    for first in range(0, len(names), NAMES_PER_REQUEST):
        yield names[first : first + NAMES_PER_REQUEST]


def name_list(names: Iterable[str]) -> list[str]:
    """Rejects a single string, whose letters would otherwise become the names."""
    result = list(names)
    if isinstance(names, str) or not all(isinstance(name, str) for name in result):
        raise TypeError(f"expected a list of strings, not {names!r:.80}")
    return result
