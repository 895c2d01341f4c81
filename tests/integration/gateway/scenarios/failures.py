"""Each failure around the gateway has the outcome that docs/reference/gateway.md promises.

A producer and three groups work all the time. After each event every record must arrive once, the
groups must commit, and no member may have rebalanced.
"""

import contextlib
import signal
import time

from tests.integration.gateway import firewall, readers
from tests.integration.gateway.testbed import expect

CLIENTS = ["java", "confluent-kafka", "confluent-kafka-new"]
KAFKA = {
    "n": 3,
    "has_own_controller": True,
    "settings": {"broker.session.timeout.ms": 12_000, "auto.leader.rebalance.enable": "false"},
}
ADDED, GONE_S = 4, 60  # which is longer than the members' sessions


def install(options):
    return readers.install(options.clients or CLIENTS)


class Failures:
    def __init__(self, testbed):
        self.testbed, self.kafka = testbed, testbed.kafka
        self.feed = readers.Feed(testbed, replicas=2)
        self.groups = [
            readers.Group(testbed, client, self.feed) for client in install(testbed.options)
        ]
        for group in self.groups:
            group.join("a")
        self.work()

    def work(self):
        readers.work(self.feed, self.groups)

    def place(self, *brokers):
        """Gives the partitions to these brokers, two for each, and makes the first one lead."""
        wanted = [
            [brokers[(p + k) % len(brokers)] for k in (0, 1)] for p in range(readers.PARTITIONS)
        ]

        def is_placed():
            self.feed.write()
            rows = sorted(
                self.testbed.partitions(self.feed.topic), key=lambda r: r["PartitionIndex"]
            )
            if [row["ReplicaNodes"] for row in rows] != wanted:
                self.testbed.request(
                    "AlterPartitionReassignments",
                    0,
                    {
                        "Topics": [
                            {
                                "Name": self.feed.topic,
                                "Partitions": [
                                    {"PartitionIndex": p, "Replicas": ids}
                                    for p, ids in enumerate(wanted)
                                ],
                            }
                        ]
                    },
                )
            self.testbed.request("ElectLeaders", 2, {"TopicPartitions": None})
            time.sleep(0.5)
            return [(row["LeaderId"], len(row["IsrNodes"])) for row in rows] == [
                (ids[0], 2) for ids in wanted
            ]

        self.testbed.until(is_placed, f"the partitions are on {brokers}")

    def endpoints(self, node):
        """Maps brokers to the nodes that this node names for them."""
        with self.testbed.roster.connect(node) as connection:
            brokers = connection.metadata([])["brokers"]
        firsts = self.testbed.roster.first_ports
        return {
            broker: max(i for i, first in firsts.items() if first <= port)
            for broker, (_, port) in brokers.items()
            if broker in self.kafka.ids
        }

    def leaders_moved(self):
        self.place(2, 3, 1)

    def broker_added(self):
        self.kafka.start(ADDED)
        self.place(ADDED, 1, 2, 3)

    def broker_removed(self):
        self.place(1, 2, 3)
        self.kafka.kill(ADDED, signal.SIGTERM)
        self.kafka.ids.remove(ADDED)
        self.testbed.request("UnregisterBroker", 0, {"BrokerId": ADDED})

    def broker_killed(self):
        self.kafka.kill(2)
        self.work()
        self.kafka.start(2)
        self.place(1, 2, 3)

    def node_killed(self):
        roster = self.testbed.roster
        leader = roster.wait_leader()
        victim = next(node for node in self.endpoints(leader).values() if node != leader)
        self.feed.write()
        roster.kill(victim)
        self.work()
        roster.restart(victim)

    def nodes_restarted(self):
        roster = self.testbed.roster
        for node in roster.ids:
            self.feed.write()
            roster.kill(node, signal.SIGTERM)
            self.work()
            roster.restart(node)

    def majority_killed(self):
        """Records pass through the last node, although nobody can commit."""
        roster = self.testbed.roster
        victims = sorted(roster.ids, key=roster.wait_leader().__ne__)[:2]
        for node in victims:
            roster.kill(node)
        self.feed.write()
        self.testbed.until(
            lambda: len(self.testbed.read(self.feed.topic)) == self.feed.count,
            "all records are written and can be read",
        )
        roster.start()

    def broker_out_of_reach(self):
        """The packets from one node to the broker that it serves vanish."""
        roster = self.testbed.roster
        node = self.endpoints(roster.wait_leader())[1]
        with firewall.Rule(roster.ports[node], f"tcp dport {self.kafka.port(1)} drop"):
            self.feed.write()
            self.testbed.until(
                lambda: all(self.endpoints(i).get(1) not in (node, None) for i in roster.ids),
                "another node serves the broker",
            )
            self.work()

    def kafka_gone(self):
        """Groups commit meanwhile, also through a change of Roster's leader."""
        for i in self.kafka.processes:
            self.kafka.kill(i)
        over = time.monotonic() + GONE_S
        self.feed.write()
        for fault in contextlib.nullcontext, self.testbed.leader_killed:
            with fault():
                for group in self.groups:
                    group.commit()
        time.sleep(max(0, over - time.monotonic()))
        self.kafka.start()


def play(testbed):
    ends = Failures(testbed)
    ends.place(1, 2, 3)
    events = (
        [
            ends.broker_out_of_reach,
            ends.majority_killed,
            ends.kafka_gone,
            ends.node_killed,
            ends.nodes_restarted,
        ]
        if testbed.roster
        else []
    )
    events += [ends.leaders_moved, ends.broker_added, ends.broker_removed, ends.broker_killed]
    for event in events:
        began, what = time.monotonic(), event.__name__.replace("_", " ")
        event()
        ends.work()
        for group in ends.groups:
            expect(not group.twice(), f"{what}: {group} has read {group.twice()} records twice.")
            expect(not group.rebalanced(began), f"{what}: {group} has rebalanced.")
        testbed.log_progress(f"{what}: all is well after {time.monotonic() - began:.0f} s")
