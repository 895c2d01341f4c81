"""Groups move while one member is busy with a record, and such moves are cancelled.

No other member reads the busy member's partition, and no application gets an error. After a
cancelled move, the KIP-848 members get their partitions back while that member is still busy. Every
group also subscribes to an empty topic, in which most clients never commit.
"""

import concurrent.futures
import threading
import time

from tests.harness import http_api
from tests.integration.gateway import readers
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
SINCE_RELEASE = "4.0"
KAFKA = {"n": 1, "settings": {"auto.create.topics.enable": "false"}}
SETTINGS = {"gateway.groups": "", "gateway.move.timeout.ms": 300_000}
# The clients of each group's members. The first is the busy one.
GROUPS = [
    ["java-new", "java-new", "confluent-kafka-new", "franz-go-new"],
    ["confluent-kafka-new", "confluent-kafka-new"],
    ["sarama", "sarama"],
    ["kafkajs", "kafkajs"],
]
BUSY_S = 25  # longer than the retries of sarama and kafkajs, and than one delayed join
WRITE_S = 1
OPPOSITE = {"roster": "kafka", "kafka": "roster"}


def install(_):
    names = sorted({name for group in GROUPS for name in group})
    return {client.name: client for client in readers.install(names)}


class Group(readers.SlowGroup):
    def __init__(self, testbed, clients, feed, empty_topic):
        super().__init__(testbed, clients[0], feed, session_ms=120_000)
        self.is_classic = clients[0].protocol == "classic"
        self.args.update(topics=f"{feed.topic},{empty_topic}", strict="true")
        # Without a listener, a fenced Java client rejoins while the application is still busy.
        self.args.update(listener="false")
        self.args["set.group.remote.assignor"] = "range"  # gives each member a part of the feed
        self.join_as("busy", clients[0], busy_file=self.busy_file)
        for client in clients[1:]:
            self.join_as(client.name, client, instance=client.name)
        self.readers = set(self.members)
        if not self.is_classic:
            self.join_as("idle", clients[0], topics=testbed.name("missing"))

    def join_as(self, member, client, **args):
        if client.name.startswith("java"):  # it then also commits in the empty topic
            args["auto_commit"] = "true"
        super().join_as(member, client, **args)

    def begin_move(self, to):
        roster = self.testbed.roster
        path = f"/v1/gateway/groups/{self.name}/move"

        def count_routes():
            words = f"group_routed group={self.name} route=leaving_{OPPOSITE[to]}"
            return sum(len(roster.logged(i, words)) for i in roster.ids)

        def has_begun():
            http_api.post(roster, roster.wait_leader(), path, {"to": to, "start_from": "earliest"})
            return count_routes() > before

        before = count_routes()
        self._until(has_begun, f"is moving to {to}")

    def move(self, to):
        self.testbed.rosterctl("gateway", "move", self.name, "--to", to, "--execute")


def check_no_errors(group, since):
    """The idle member may be told that its topic does not exist."""
    errors = [e for e in group.reported("error", since) if e["member"] != "idle"]
    expect(not errors, f"{group}: an application got {errors}")
    lost = [event for event in group.reported("lost", since) if event["partitions"]]
    expect(not lost, f"{group} has lost partitions instead of revoking them: {lost}")


def move_slowly(group, to):
    since = time.time()
    with group.busy():
        group.begin_move(to)
        time.sleep(BUSY_S)
    released = time.monotonic()
    group.move(to)
    group.await_all()
    seconds = time.monotonic() - released
    group.testbed.log_progress(f"{group} reads in {to} {seconds:.1f} s after the slow record")
    check_no_errors(group, since)


def cancel(group, to):
    since = time.time()
    with group.busy():
        group.begin_move(to)
        time.sleep(BUSY_S / 2)
        group.move(OPPOSITE[to])
        # A classic rebalance waits for the busy member, also without a move.
        if not group.is_classic:
            group.await_readers(group.readers - {"busy"})
    group.await_all()
    check_no_errors(group, since)
    group.testbed.log_progress(f"{group} has resumed after a cancelled move to {to}")


def play_group(group):
    group.await_all()
    for to in OPPOSITE:
        cancel(group, to)
        move_slowly(group, to)


def play(testbed):
    feed = readers.Feed(testbed)
    empty_topic = testbed.create_topic("empty", 1)
    clients = install(testbed.options)
    groups = [Group(testbed, [clients[n] for n in names], feed, empty_topic) for names in GROUPS]
    is_over = threading.Event()

    def write():
        while not is_over.wait(WRITE_S):
            feed.write()

    with concurrent.futures.ThreadPoolExecutor(len(groups) + 1) as pool:
        pool.submit(write)
        played = [pool.submit(play_group, group) for group in groups]
        failures = [error for future in played if (error := future.exception())]
        is_over.set()
    expect(not failures, failures)
    for group in groups:
        group.catch_up()
