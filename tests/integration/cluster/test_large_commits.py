"""Commits and deletions of many offsets."""

import signal
import socket
import struct

from tests.harness import base, groups
from tests.harness.wire import array, int32, string

PARTITIONS = 20_000  # LIMIT_COMMIT_PARTITIONS
UNKNOWN_TOPIC_OR_PARTITION, OFFSET_METADATA_TOO_LARGE, GROUP_ID_NOT_FOUND = 3, 12, 69
INVALID_COMMIT_OFFSET_SIZE, INVALID_REQUEST = 28, 42


def offsets(topic, count, offset):
    return {(topic, p): offset + p for p in range(count)}


class LargeCommits(base.ClusterTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(
            1, {"raft.election.timeout.ms": 10_000, "group.min.session.timeout.ms": 40_000}
        )
        self.cluster.create_topic("a", 3000)
        self.cluster.create_topic("b", 20_000)
        self.client = self.enterContext(groups.connect(self.cluster, 1, timeout_s=120))

    def metric(self, name):
        return int(base.status(self.cluster, 1)[name])

    def test_the_limit_of_partitions(self):
        most = offsets("b", PARTITIONS, 1)
        more = most | {("a", 0): 1}
        self.assertEqual(set(self.client.commit("g", more).values()), {INVALID_COMMIT_OFFSET_SIZE})
        self.assertEqual(self.metric("offsets"), 0)
        self.assertEqual(set(self.client.commit("g", most).values()), {0})
        for named, error, left in (more, INVALID_REQUEST, PARTITIONS), (most, 0, 0):
            self.client.delete_offsets_begin("g", named)
            self.assertEqual(self.client.delete_offsets_end()[0], error)
            self.assertEqual(self.metric("offsets"), left)

    def test_a_commit_with_more_metadata_than_an_entry_holds(self):
        commit = {(topic, p): (p + 1, -1, "x" * 4000) for topic in "ab" for p in range(500)}
        self.assertEqual(
            self.client.commit("g", commit), dict.fromkeys(commit, INVALID_COMMIT_OFFSET_SIZE)
        )
        self.assertEqual(self.metric("offsets"), 0)

    def test_each_partition_has_its_response(self):
        commit = offsets("a", 3001, 10) | offsets("absent", 999, 0) | offsets("b", 2500, 20)
        commit["b", 2000] = (1, -1, "x" * 5000)
        rejected = dict.fromkeys(
            [("a", 3000), *offsets("absent", 999, 0)], UNKNOWN_TOPIC_OR_PARTITION
        )
        errors = {key: rejected.get(key, 0) for key in commit}
        self.assertEqual(
            self.client.commit("g", commit), errors | {("b", 2000): OFFSET_METADATA_TOO_LARGE}
        )
        stored = {key: commit[key] for key in commit.keys() - rejected.keys() - {("b", 2000)}}
        self.assertEqual(self.client.fetch("g"), (0, stored))

        self.client.delete_offsets_begin("nobody", commit)
        self.assertEqual(self.client.delete_offsets_end(), (GROUP_ID_NOT_FOUND, []))
        del errors["a", 7]
        self.client.delete_offsets_begin("g", errors)
        self.assertEqual(
            self.client.delete_offsets_end(), (0, [(*key, error) for key, error in errors.items()])
        )
        self.assertEqual(self.client.fetch("g"), (0, {("a", 7): 17}))

    def test_topics_without_partitions(self):
        self.client.commit("g", {("a", 0): 1})
        self.client.send(
            groups.OFFSET_DELETE, 0, string("g") + array([string("a") + int32(0)] * 1000)
        )
        self.assertEqual(self.client.delete_offsets_end(), (0, []))

    def test_a_later_commit_does_not_overtake_a_large_one(self):
        self.client.commit_begin("g", offsets("b", 20_000, 1))
        self.client.commit_begin("g", {("b", 19_999): 5})
        for _ in range(2):
            self.assertEqual(set(self.client.commit_end().values()), {0})
        self.assertEqual(self.client.fetch("g")[1]["b", 19_999], 5)

    def test_small_commits_keep_their_order_while_they_are_deferred(self):
        clients = {
            f"g{i}": self.enterContext(groups.connect(self.cluster, 1, timeout_s=120))
            for i in range(60)
        }
        for group, client in clients.items():
            client.commit(group, {("a", 0): 0})
        self.cluster.kill(1, signal.SIGSTOP)  # so that all come at once, and fill the log's queue
        for group, client in clients.items():
            for i in range(1, 9):  # each overwrites one offset of the commit before it
                client.commit_begin(group, {("a", i - 1): (i, -1, "x" * 3500), ("a", i): 0})
        self.cluster.kill(1, signal.SIGCONT)
        for group, client in clients.items():
            for _ in range(8):
                self.assertEqual(set(client.commit_end().values()), {0})
            stored = client.fetch(group)[1]
            self.assertEqual([stored["a", p] for p in range(9)], [*range(1, 9), 0])

    def test_a_client_leaves_without_reading_the_response(self):
        for i in range(5):
            with groups.connect(self.cluster, 1, timeout_s=120) as client:
                client.socket.setsockopt(
                    socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
                )
                client.commit_begin(f"g{i}", offsets("b", 20_000, 1))
                self.wait(lambda: self.metric("groups") > i, 20, "the commit is not applied")
        self.wait(lambda: self.metric("requests_in_use") == 0, 20, "requests are left over")
