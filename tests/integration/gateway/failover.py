"""Kills, restarts and freezes the coordinator of a working group, on Kafka alone and with Roster.

Kafka has three brokers and a controller of its own, and everything has three replicas. Kafka,
Roster and the clients have their default timeouts. Each client has two groups, one that works
directly and one through Roster. Their members commit synchronously ten times a second, and records
arrive as often, from a Java producer that takes the same way. Each fault hits the broker that
coordinates the direct groups, and then Roster's leader. The tables have medians and ranges. Run it
on a machine that does nothing else.

    ROSTER_BUILD=.build/release deploy/python -m tests.integration.gateway.failover
"""

import argparse
import collections
import contextlib
import itertools
import signal
import statistics
import sys
import threading
import time

from tests.harness import timing
from tests.integration.gateway import advice, matrix, readers
from tests.integration.gateway import testbed as testbeds

KAFKA = {
    "n": 3,
    "has_own_controller": True,
    "is_patient": False,
    # With one partition of offsets, the same broker coordinates all direct groups.
    "settings": {"min.insync.replicas": 2, "offsets.topic.num.partitions": 1},
}
SETTINGS = {
    "raft.election.timeout.ms": timing.SHIPPED_ELECTION_MS,
    "gateway.pause.max.ms": None,
    "shutdown.linger.ms": None,
}
CLIENTS = ["java", "confluent-kafka", "confluent-kafka-new"]
TICK_S, CALM_S, FREEZE_S = 0.1, 3, 100
FAULTS = {"kill": "`kill -9`", "stop": "graceful restart", "freeze": f"frozen for {FREEZE_S} s"}
ROWS = {
    ("broker", "direct"): "Kafka alone: the broker that coordinates",
    ("broker", "through"): "with Roster: the same broker",
    ("leader", "through"): "with Roster: its leader, which coordinates",
}

Outcome = collections.namedtuple("Outcome", "commit_pause_s rebalanced read_pause_s read_twice")


def repeat(step, *arguments):
    def loop():
        with contextlib.suppress(BrokenPipeError):  # at the end of the run
            while True:
                step(*arguments)
                time.sleep(TICK_S)

    threading.Thread(target=loop, daemon=True).start()


def longest_pause_s(start, times):
    return max(later - earlier for earlier, later in itertools.pairwise([start, *times]))


class Application:
    """One group, which never rests."""

    def __init__(self, testbed, client, way, feed):
        self.client, self.way, self.feed = client, way, feed
        self.group = readers.Group(testbed, client, feed, heartbeat_ms=3000)
        if testbed.options.advised:
            self.group.args |= advice.arguments(advice.GATEWAY, client)
        self.commits = collections.defaultdict(list)  # by member: times of request and response
        for i in range(testbed.options.members):
            self.group.join(f"member{i}")

    def start_committing(self):
        for member in self.group.members:
            repeat(self._commit, member)

    def _commit(self, member):
        requested = time.monotonic()
        if self.group.commit_one(member):
            self.commits[member].append((requested, time.monotonic()))

    def mark(self):
        return Mark(self)


class Mark:
    """A moment in the work of an application. What was in flight then does not count as later."""

    def __init__(self, application):
        self.application, self.group = application, application.group
        self.time, self.next_value = time.monotonic(), application.feed.count
        self.next_event, self.read_twice = len(self.group.events), self._count_read_twice()

    def _count_read_twice(self):
        with self.group.lock:
            return self.group.twice()

    def _commit_times(self):
        """Returns a list for each member."""
        commits = self.application.commits
        return [
            [done for requested, done in commits[member] if requested > self.time]
            for member in self.group.members
        ]

    def _read_times(self):
        """Returns a list for each partition that was read."""
        times = collections.defaultdict(list)
        for event in self.group.events[self.next_event :]:
            if event["event"] == "read" and int(event["value"]) >= self.next_value:
                times[event["partition"]].append(event["t"])
        return list(times.values())

    def has_worked(self):
        return all(self._commit_times()) and len(self._read_times()) == readers.PARTITIONS

    def outcome(self):
        return Outcome(
            max(longest_pause_s(self.time, times) for times in self._commit_times()),
            len(self.group.rebalanced(self.time)),
            max(longest_pause_s(self.time, times) for times in self._read_times()),
            self._count_read_twice() - self.read_twice,
        )


def start_applications(testbed, clients):
    feeds = {
        "direct": readers.Feed(testbed, "direct", 3, testbed.upstream, is_guarded=False),
        "through": readers.Feed(testbed, "through", 3),
    }
    applications = []
    for way, feed in feeds.items():
        started = [Application(testbed, client, way, feed) for client in clients]
        readers.work(feed, [application.group for application in started])
        applications += started
    for feed in feeds.values():
        repeat(feed.write)
    for application in applications:
        application.start_committing()
    return applications


def wait_working(testbed, applications):
    for mark in [application.mark() for application in applications]:
        testbed.until(mark.has_worked, f"{mark.group.name} commits and reads")
    time.sleep(CALM_S)


def heal(testbed, applications):
    """Waits until every replica is in sync, every broker leads its share, and all members work."""

    def is_whole():
        testbed.request("ElectLeaders", 2, {"TopicPartitions": None}, testbed.upstream)
        topics = testbed.request("Metadata", 12, {"Topics": None}, testbed.upstream)["Topics"]
        return all(
            len(row["IsrNodes"]) == 3 and row["LeaderId"] == row["ReplicaNodes"][0]
            for topic in topics
            for row in topic["Partitions"]
        )

    testbed.until(is_whole, "Kafka is whole")
    wait_working(testbed, applications)


def find_coordinator(testbed, target, applications):
    """Returns the servers among which [target] is, and its id."""
    if target == "leader":
        return testbed.roster, testbed.roster.wait_leader()
    keys = {"CoordinatorKeys": [applications[0].group.name]}
    (found,) = testbed.request("FindCoordinator", 4, keys, testbed.upstream)["Coordinators"]
    return testbed.kafka, found["NodeId"]


def inject(testbed, fault, target, applications):
    """Returns the outcome for each application."""
    servers, server = find_coordinator(testbed, target, applications)
    testbed.log_progress(f"{time.strftime('%T')} {fault} {target} {server}")
    marks = [application.mark() for application in applications]
    with matrix.signalled(servers, [server], matrix.SIGNALS[fault]):
        if fault == "kill":
            wait_working(testbed, applications)
        elif fault == "freeze":
            time.sleep(FREEZE_S)
    wait_working(testbed, applications)
    return {mark.application: mark.outcome() for mark in marks}


def measure(testbed, clients):
    """Returns lists of outcomes by the client's name, then by the fault and the row's title."""
    options = testbed.options
    applications = start_applications(testbed, clients)
    tables = collections.defaultdict(lambda: collections.defaultdict(list))
    for _, fault, target in itertools.product(range(options.runs), options.faults, options.targets):
        heal(testbed, applications)
        affected = [it for it in applications if (target, it.way) in ROWS]
        for application, outcome in inject(testbed, fault, target, affected).items():
            name, title = application.client.name, ROWS[target, application.way]
            tables[name][fault, title].append(outcome)
            testbed.log_progress(f"{name}, {fault}, {title}: " + describe(outcome))
    return tables


def describe(outcome):
    return (
        f"commits paused {outcome.commit_pause_s:.1f} s, reads {outcome.read_pause_s:.1f} s,"
        f" {outcome.rebalanced} rebalanced, {outcome.read_twice} read twice"
    )


def spread(seconds):
    return f"{statistics.median(seconds):.1f} s ({min(seconds):.1f} to {max(seconds):.1f})"


def print_table(name, rows, members):
    print(
        f"\n{name}\n\n| fault | server | longest pause of commits | members that rebalanced |"
        " longest pause of reads |\n|---|---|---|---|---|"
    )
    for (fault, title), outcomes in rows.items():
        commits, rebalanced, reads, _ = zip(*outcomes)
        print(
            f"| {FAULTS[fault]} | {title} | {spread(commits)}"
            f" | {sum(rebalanced)} of {len(outcomes) * members} | {spread(reads)} |"
        )


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--clients", nargs="+", default=CLIENTS, help="those of reference/clients.md, except kcat"
    )
    parser.add_argument("--faults", nargs="+", default=list(FAULTS), choices=FAULTS)
    targets = ["broker", "leader"]
    parser.add_argument("--targets", nargs="+", default=targets, choices=targets)
    parser.add_argument(
        "--advised", action="store_true", help="give the consumers the guide's client timeouts"
    )
    parser.add_argument("--members", type=int, default=3, choices=range(1, readers.PARTITIONS + 1))
    parser.add_argument("--runs", type=int, default=3)
    parser.set_defaults(direct=False)
    return parser.parse_args()


def main():
    options = parse_options()
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    testbeds.install()
    clients = readers.install(options.clients)
    with testbeds.Testbed("failover", options, KAFKA, SETTINGS) as testbed:
        tables = measure(testbed, clients)
    for name, rows in tables.items():
        print_table(name, rows, options.members)


if __name__ == "__main__":
    main()
