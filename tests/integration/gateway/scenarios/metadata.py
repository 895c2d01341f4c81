"""Roster follows Kafka's topics and brokers, and asks the brokers for offsets.

One broker is stopped while topics are made, deleted and made again, so that its metadata is old
when it goes on. No offset may be lost for that, and none may outlive its topic.
"""

import datetime
import json
import signal
import time
import urllib.request

from tests.harness import groups
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
KAFKA = {"n": 3, "has_own_controller": True, "settings": {"broker.session.timeout.ms": 12_000}}
SETTINGS = {
    "gateway.refresh.interval.ms": 200,
    "gateway.topic.drop.delay.ms": 2000,
    "gateway.log.ends.interval.ms": 200,
    "gateway.offsets.import": "false",
    "gateway.offsets.mirror": "false",
}
STOPPED, ADDED = 3, 4


class MetadataSync:
    def __init__(self, testbed):
        self.testbed, self.kafka, self.group = testbed, testbed.kafka, testbed.name("readers")
        self.first = testbed.upstream.split(",")[0]

    def shown(self, *args):
        return json.loads(self.testbed.rosterctl("-o", "json", *args))

    def ids(self):
        return {row["topic"]: row["id"] for row in self.shown("topic", "list")["topics"]}

    def offsets(self, member="committed"):
        return {
            row["topic"]: row[member]
            for row in self.shown("group", "describe", self.group)["offsets"]
        }

    def create(self, topic):
        """Its one partition is on the first broker."""

        def is_made():
            (made,) = self.testbed.request(
                "CreateTopics",
                7,
                {
                    "Topics": [
                        {
                            "Name": topic,
                            "NumPartitions": -1,
                            "ReplicationFactor": -1,
                            "Assignments": [{"PartitionIndex": 0, "BrokerIds": [1]}],
                        }
                    ]
                },
                self.first,
            )["Topics"]
            return made["ErrorCode"] == 0

        self.testbed.until(is_made, f"{topic} is made")

    def delete(self, topic):
        self.testbed.request(
            "DeleteTopics", 5, {"TopicNames": [topic], "TimeoutMs": 60_000}, self.first
        )

    def commit(self, topic, offset):
        with groups.Coordinator(self.testbed.roster) as coordinator:
            self.testbed.until(
                lambda: (
                    set(
                        coordinator.request(
                            lambda client: client.commit(self.group, {(topic, 0): offset})
                        ).values()
                    )
                    == {0}
                ),
                f"{topic} takes a commit",
            )

    def broker_stopped(self):
        testbed = self.testbed
        for topic in "kept", "gone", "again":
            self.create(topic)
            self.commit(topic, 5)
        before = self.ids()
        self.kafka.kill(STOPPED, signal.SIGSTOP)
        self.create("new")
        self.delete("gone")
        self.delete("again")
        self.create("again")
        self.commit("new", 6)
        testbed.until(
            lambda: self.ids().get("again") not in (None, before["again"]),
            "the name has its new id",
        )
        expect("again" not in self.offsets(), "An offset has outlived its topic.")
        self.commit("again", 7)
        self.kafka.kill(STOPPED, signal.SIGCONT)
        testbed.until(lambda: self.brokers()[STOPPED] == (2, True), "the broker is back")
        self.delete("kept")
        testbed.until(lambda: not {"gone", "kept"} & set(self.ids()), "deleted topics are dropped")
        expect(self.offsets() == {"new": 6, "again": 7}, f"The offsets are {self.offsets()}.")

    def brokers(self):
        """rosterctl would fail after a refresh at the stopped broker."""
        port = self.testbed.roster.admin_ports[self.testbed.roster.wait_leader()]
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/v1/gateway") as response:
            return {
                row["id"]: (row["slot"], row["listed"]) for row in json.load(response)["brokers"]
            }

    def broker_added_and_removed(self):
        self.kafka.start(ADDED)
        self.testbed.until(lambda: self.brokers().get(ADDED) == (3, True), "it has the next slot")
        self.kafka.kill(ADDED, signal.SIGTERM)
        wanted = {1: (0, True), 2: (1, True), 3: (2, True), ADDED: (3, False)}
        self.testbed.until(lambda: self.brokers() == wanted, "it is unlisted, and keeps its slot")

    def seek(self):
        """rosterctl takes whole minutes, so records are written before and after one begins."""
        self.create("timed")
        self.testbed.produce("timed", [("k", i) for i in range(3)])
        time.sleep(61 - time.time() % 60)
        minute = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%MZ")
        self.testbed.produce("timed", [("k", i) for i in range(2)])
        self.testbed.request(
            "DeleteRecords",
            2,
            {
                "TimeoutMs": 60_000,
                "Topics": [{"Name": "timed", "Partitions": [{"PartitionIndex": 0, "Offset": 1}]}],
            },
            self.first,
        )
        for to, wanted in ("end", 5), ("earliest", 1), (minute, 3):
            self.testbed.rosterctl("group", "seek", self.group, "--to", to, "timed", "--execute")
            expect(self.offsets()["timed"] == wanted, f"A seek to {to} gives {self.offsets()}.")
        self.testbed.until(lambda: self.offsets("lag")["timed"] == 2, "the lag is shown")


def play(testbed):
    learning = MetadataSync(testbed)
    for event in learning.broker_stopped, learning.broker_added_and_removed, learning.seek:
        event()
        testbed.log_progress(event.__name__.replace("_", " ") + ": all is well")
