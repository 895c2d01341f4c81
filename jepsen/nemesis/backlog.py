"""A follower has missed many large entries, and catches up over a slow link or with little CPU. The
other follower is down meanwhile, so every commit waits for it. The parameters are fixed, so that
runs can be compared.
"""

import string
import time

from jepsen.nemesis.base import CPU, DISK, NET, NODES, Restarting
from jepsen.nemesis.cpu import Starve
from tests.harness import base
from tests.harness.cluster import ClusterError

TOPIC = GROUP = "backlog"
PARTITIONS = 50
METADATA_BYTES = 4000
ENTRY_BYTES = PARTITIONS * METADATA_BYTES
BACKLOG_BYTES = 16_000_000
# Packet headers, retransmissions and the clients' own commits add to the backlog.
SENT_BYTES_MAX = 2 * BACKLOG_BYTES
MBIT_BYTES = 1_000_000 // 8
COMMIT_S = 60


class Backlog(Restarting):
    """A subclass sets `link`, `cpu_share` or both."""

    claims = frozenset({NET, NODES, DISK, CPU})  # no second fault at the same time
    majority = False
    seconds = (0, 0)  # it ends with play()
    link = {}  # the rule between the follower and its peers (net/link.h)
    cpu_share = None

    def prepare(self):
        self.lab.recovery.wait_whole()
        self.lab.create_topic(TOPIC, PARTITIONS)
        return self.leader() is not None

    def begin(self):
        followers = [i for i in self.lab.ids if i != self.leader()]
        self.rng.shuffle(followers)
        # Just so many go down that a majority needs the lagging follower.
        self.lagging, *others = followers
        self.down = others[: self.minority_size()]
        self.target_ids = [self.lagging, *self.down]
        self.measured = {}
        self.lab.kill(self.lagging)
        return {"targets": self.names(self.target_ids)}

    def play(self, is_timed):
        for _ in range(BACKLOG_BYTES // ENTRY_BYTES):
            self.commit(METADATA_BYTES)

        bytes_before = self.bytes_to_follower()
        term_before = self.highest_term()
        self.start_impaired()
        for i in self.down:
            self.lab.kill(i)
        began_s = time.monotonic()
        try:
            self.commit(metadata_bytes=0)
        finally:
            sent_bytes = self.bytes_to_follower() - bytes_before
            self.measured["waited_s"] = round(time.monotonic() - began_s, 1)
            self.measured["sent_mb"] = round(sent_bytes / 1e6, 1)
            self.measured["elections"] = self.highest_term() - term_before

        if sent_bytes < BACKLOG_BYTES:
            raise ClusterError(f"the follower needed only {sent_bytes} bytes, so it had no backlog")
        if sent_bytes > SENT_BYTES_MAX:
            raise ClusterError(f"{sent_bytes} bytes were sent for a backlog of {BACKLOG_BYTES}")
        if is_timed and self.measured["elections"] > 0:
            raise ClusterError("there was an election while the follower caught up")

    def end(self):
        self.lab.net.clear()
        self.lab.cgroups[self.lagging].heal()
        self.lab.health.relieve(self.lagging, self.name)
        for i in self.target_ids:
            self.lab.run(i)
        return self.measured

    def start_impaired(self):
        """Returns when the leader has reached the follower. Without that contact, the leader would
        rightly step down as soon as the other followers are gone."""
        self.lab.health.impair(self.lagging, self.name)
        if self.link:
            peers = [i for i in self.lab.ids if i != self.lagging]
            self.lab.net.both(self.names([self.lagging]), self.names(peers), **self.link)
        if self.cpu_share is not None:
            self.lab.cgroups[self.lagging].limit(self.cpu_share)
        since = self.lab.log(self.lagging).stat().st_size
        self.lab.run(self.lagging)
        self.lab.logs.wait_line(self.lagging, " leader node=", since)

    def commit(self, metadata_bytes):
        """Commits an offset for each partition, which makes one entry. Waits until it succeeds."""
        offsets = {}
        for partition in range(PARTITIONS):
            # The log compresses its entries, but cannot shrink random text.
            metadata = "".join(self.rng.choices(string.ascii_letters, k=metadata_bytes))
            offsets[TOPIC, partition] = (0, -1, metadata)

        def try_commit():
            leader = self.leader()
            if leader is None:
                return False
            try:
                with self.lab.connect(leader) as client:
                    errors = client.commit(GROUP, offsets)
            except OSError:
                return False
            return set(errors.values()) == {0}

        self.lab.wait_until(try_commit, COMMIT_S, "no commit succeeds")

    def bytes_to_follower(self):
        follower = self.lab.names[self.lagging]
        return sum(
            counters["bytes"]
            for (source, target), counters in self.lab.net.counters().items()
            if source in self.lab.nodes and target == follower
        )

    def highest_term(self):
        return max(int(base.status(self.lab, i)["term"]) for i in self.lab.alive())


class Behind100Mbit(Backlog):
    name = "backlog-100mbit"
    link = {"rate_bytes": 100 * MBIT_BYTES}


class Behind50Mbit(Backlog):
    name = "backlog-50mbit"
    link = {"rate_bytes": 50 * MBIT_BYTES}


class Far(Backlog):
    name = "backlog-far"
    link = {"delay_us": 50_000}  # in each direction


class Starved(Backlog):
    name = "backlog-starved"
    missing = staticmethod(Starve.missing)
    cpu_share = 0.1


FAULTS = [Behind100Mbit, Behind50Mbit, Far, Starved]
