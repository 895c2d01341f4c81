"""Operations on a topic whose shards are those of a stream such as Kinesis: guides/streams.md.

The stream is outside the cluster, so it outlives a restore. Roster learns of its changes only from
listings, which may be incomplete.
"""

import datetime
import itertools

from tests.integration.model.machine import BOOLEANS, GROUPS, NAMED, Machine, operation
from tests.integration.model.model import Bookmark

MAX_OPEN_SHARDS = 3
TIMES_MS = (1_600_000_000_000, 1_700_000_000_000)


class StreamMachine(Machine):
    # These need a writer that reports ends, or a reader that counts records.
    EXCLUDED = (
        *("apply", "create_shard", "delete_shard", "report_end", "seal", "split", "merge"),
        *("start_consumer", "save", "save_end", "seek", "commit_without_member"),
    )
    # These send lists of names.
    EXCLUDED += ("sync_names", "sync_in_turns", "sync_stale_names", "unlist_while_pinned")

    def __init__(self, node):
        super().__init__(node)
        self.parents = {"s0": (), "s1": ()}  # of every shard so far, by name; parents come first
        self.dropped = set()  # the names that the stream will never list again
        self.omitted = set()  # the names that a listing has left out by mistake
        self.cursors = (f"{number:056}" for number in itertools.count(1))
        self.former_names = {}  # by partition number, at the last pass_retention_time()

    def create_topics(self):
        self.sync(omitted=None)

    # Possible arguments

    def listed(self):
        return [name for name in self.parents if name not in self.dropped]

    def is_closed(self, name):
        return any(name in parents for parents in self.parents.values())

    def reshardings(self):
        """(parents, the number of children)"""
        names = [name for name in self.parents if not self.is_closed(name)]
        rollovers = [((name,), 1) for name in names]
        splits = [((name,), 2) for name in names if len(names) < MAX_OPEN_SHARDS]
        merges = [(pair, 1) for pair in itertools.combinations(names, 2)]
        return rollovers + splits + merges

    def droppable(self):
        return [
            name
            for name in self.listed()
            if self.is_closed(name) and self.dropped.issuperset(self.parents[name])
        ]

    def omissions(self):
        """Half of the listings are complete, and none is empty."""
        names = self.listed()
        if len(names) < 2:
            return [None] * len(names)
        return [None] * len(names) + names

    def stored_children(self):
        """Those with a parent that Roster still has, so that it notices a contradiction."""
        return [
            shard.name
            for shard in self.model.shards(NAMED)
            if any(not parent.is_deleted for parent in shard.parents)
        ]

    def running_closed(self):
        return [work for work in self.running() if self.is_closed(self.model.shard(work[1]).name)]

    def seekable(self):
        """(group, shard). Finished shards are listed more often, since a seek reopens them."""
        finished = [
            (group, shard)
            for group in self.groups()
            for shard, bookmark in self.model.bookmarks(group).items()
            if bookmark.is_finished
        ]
        return 4 * finished + list(itertools.product(GROUPS, self.shards()))

    # The stream

    @operation(weight=16, change=reshardings, syncs=BOOLEANS)
    def reshard(self, change, syncs):
        parents, count = change
        for _ in range(count):
            self.parents[f"s{len(self.parents)}"] = parents
        if syncs:
            self.send_listing(self.listed())

    @operation(weight=8, name=droppable)
    def drop(self, name):
        self.dropped.add(name)
        self.send_listing(self.listed())

    @operation(weight=14, omitted=omissions)
    def sync(self, omitted):
        if omitted is not None:
            self.omitted.add(omitted)
        self.send_listing([name for name in self.listed() if name != omitted])

    @operation(weight=2, name=listed)
    def sync_only(self, name):
        self.omitted.update(other for other in self.listed() if other != name)
        self.send_listing([name])

    @operation(weight=2, child=stored_children)
    def sync_other_parents(self, child):
        """The listing is rejected whole: it creates nothing, and unlists nothing."""
        items = [{"name": "new", "parents": []}, {"name": child, "parents": ["new"]}]
        response = self.node.sync(NAMED, stream_shards=items)
        assert response.status == 400, response

    @operation(weight=2, change=reshardings)
    def sync_stale_listing(self, change):
        version, items = self.node.version(NAMED), self.items(self.listed())
        self.reshard(change=change, syncs=True)
        response = self.node.sync(NAMED, version, stream_shards=items)
        assert (response.status, response.json["error"]) == (409, "INVALID_UPDATE_VERSION")

    def items(self, names):
        """Children come first, since the node must sort them."""
        return [{"name": name, "parents": self.parents[name]} for name in reversed(names)]

    def send_listing(self, names):
        if not names:  # pass_retention_time() has dropped even the open shards
            response = self.node.sync(NAMED, stream_shards=[])
            assert response.status == 400, response
            return
        self.model.sync(NAMED, {name: self.parents[name] for name in names})
        response = self.node.sync(NAMED, stream_shards=self.items(names))
        assert response.status == 200, response
        for row in self.node.call("GET", f"/v1/topics/{NAMED}/shards?limit=500")["shards"]:
            name = row.get("name") or row.get("former_name")
            if self.former_names.get(row["partition"], name) != name:
                del self.former_names[row["partition"]]
                self.model.events["number reused"] += 1

    @operation(weight=4)
    def pass_retention_time(self):
        """Roster may now forget the shards that it has deleted, so none of them is listed again."""
        self.dropped |= self.omitted
        super().pass_retention_time()
        if NAMED in self.model.topics:
            rows = self.node.call("GET", f"/v1/topics/{NAMED}/shards?limit=500")["shards"]
            self.former_names = {
                row["partition"]: row["former_name"] for row in rows if "former_name" in row
            }

    # Readers

    @operation(weight=12, work=Machine.running)
    def save_cursor(self, work):
        group, shard = work
        offset, cursor = self.model.running(group)[shard] + 1, next(self.cursors)
        self.model.save_cursor(group, shard, offset, cursor)
        assert self.owner(group, shard).save(shard, offset, cursor)

    @operation(weight=30, work=running_closed, saves=BOOLEANS)
    def read_to_end(self, work, saves):
        """[saves]: the same heartbeat has the last cursor."""
        group, shard = work
        last = None
        if saves:
            last = self.model.running(group)[shard] + 1, next(self.cursors)
            self.model.save_cursor(group, shard, *last)
        self.model.finish(group, shard)
        self.owner(group, shard).finish(shard, last)

    # Seeks

    @operation(weight=5, work=seekable)
    def seek_cursor(self, work):
        cursor = next(self.cursors)
        self.seek_bookmark(work, Bookmark(cursor=cursor), "--cursor", cursor)

    @operation(weight=4, work=seekable, time_ms=TIMES_MS)
    def seek_time(self, work, time_ms):
        time = datetime.datetime.fromtimestamp(time_ms / 1000, datetime.timezone.utc)
        self.seek_bookmark(work, Bookmark(time_ms=time_ms), "--start-timestamp", f"{time:%FT%TZ}")

    def seek_bookmark(self, work, bookmark, *options):
        group, shard = work
        self.model.seek_bookmark(group, shard, bookmark)
        self.set_offsets(True, False, "seek", group, *options, shard)

    @operation(weight=4, work=seekable, discards_cursor=BOOLEANS)
    def seek_oldest(self, work, discards_cursor):
        group, shard = work
        is_accepted = self.model.seek(group, {shard: 0}, False, discards_cursor=discards_cursor)
        options = ["--discard-cursor"] if discards_cursor else []
        self.set_offsets(is_accepted, False, "seek", group, shard, "--to", "earliest", *options)
