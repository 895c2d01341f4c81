"""Losing one node stops no client.

Each library reads in a group of Kafka's and in one of Roster's, and writes in transactions, all at
the same time. Each node in turn is stopped, killed and frozen, for longer than a session. Every
application must resume before the node returns, except kafkajs from a freeze. For the stops and
kills, clients keep their default timeouts, unless the guide says that they cannot.

The scenario prints each application's longest pause, which includes the node's return. For
comparison it then freezes each broker under applications that have neither the gateway nor the
settings that its guide advises. With --direct, the brokers get all three faults.
"""

import collections
import contextlib
import signal
import time

from tests.harness import timing
from tests.integration.gateway import applications, readers
from tests.integration.gateway.testbed import expect

CLIENTS = [
    "java",
    "java-new",
    "confluent-kafka",
    "confluent-kafka-new",
    "franz-go",
    "franz-go-new",
    "sarama",
    "kafkajs",
    "aiokafka",
]
# What docs/guides/gateway.md advises, under "Client timeouts".
ADVISED = {
    "java": {"set.request.timeout.ms": 10_000},
    "confluent-kafka": {"set.socket.timeout.ms": 10_000},
    "franz-go": {"request_ms": 3000},
    "sarama": {"request_ms": 10_000},
    "kafkajs": {
        "request_ms": 5000,
        "metadata_ms": 10_000,
        "session_ms": 10_000,
        "fetch_wait_ms": 500,
        "max_retry_ms": 500,
    },
    "aiokafka": {"request_ms": 10_000},
}

# Kafka and Roster detect failures with their default timeouts.
KAFKA = {
    "n": 3,
    "has_own_controller": True,
    "settings": {"broker.session.timeout.ms": 9_000, "leader.imbalance.check.interval.seconds": 5},
}
SETTINGS = {
    "gateway.groups": "Roster-*",
    "raft.election.timeout.ms": timing.SHIPPED_ELECTION_MS,
    "gateway.max.pause.ms": None,
    "shutdown.linger.ms": None,
}
SIGNALS = {"stop": signal.SIGTERM, "kill": signal.SIGKILL, "freeze": signal.SIGSTOP}
ABSENT_S = applications.SESSION_S + 5
STUCK_S = 240  # an application that has not resumed by then is taken to need the lost server
RESUME_S = 15  # after a stop or a kill

Outcome = collections.namedtuple("Outcome", "pause_s remarks")
LEGEND = "r: rebalanced, a: aborted, x: the program ended, !: stuck until the server returned"


def install(options):
    return readers.install(options.clients or CLIENTS)


def must_resume(application, fault):
    """kafkajs never gives up a server that accepts connections, be it a node or a broker."""
    return fault != "freeze" or application.client.name != "kafkajs"


class Matrix(contextlib.ExitStack):
    """The applications of all libraries, and the servers that they use: nodes or brokers."""

    def __init__(self, testbed, name, advised, is_direct):
        super().__init__()
        self.name, self.advised = name, advised
        self.testbed, self.is_direct = testbed, is_direct
        self.servers = testbed.kafka if is_direct else testbed.roster
        self.kind = "broker" if is_direct else "node"
        self.applications = []
        self.outcomes = {}  # by fault and server, then by application

    def start(self):
        testbed = self.testbed
        # The records go straight to Kafka, so that a consumer's pause is not that of its feed.
        feed = readers.Feed(testbed, self.name, 3, testbed.upstream, is_guarded=False)
        applications.repeat(self, feed.write)
        roles = ["Kafka group"]
        if not self.is_direct:
            feed.bootstrap, feed.spawn = testbed.bootstrap, testbed.spawn
            roles.append("Roster group")
        output = testbed.create_topic(f"{self.name}-output", readers.PARTITIONS, 3)
        for client in install(testbed.options):
            args = self.advised.get(client.name.removesuffix("-new"), {})
            for role in roles:
                consumer = applications.Consumer(self, testbed, client, role, feed, args)
                self.applications.append(consumer)
            for role, more in self.producers_of(client).items():
                producer = applications.Producer(
                    self, testbed, client, feed, output, args | more, role
                )
                self.applications.append(producer)
        self.wait_working()

    def producers_of(self, client):
        """The arguments of its transactional producers, by role."""
        if client.protocol != "classic":  # a producer has no group protocol
            return {}
        # A failed write refreshes the metadata. With one partition, there may be no such write.
        producers = {"transactions": {}, "one partition": {"partitions": 1}}
        if client.name == "confluent-kafka" and not self.is_direct:
            # It commits to a group of Roster's, and is mostly idle when that loses its leader. The
            # guide advises the idle timeout, which it needs with Kafka alone too.
            producers["Roster offsets"] = {"idle_s": 5, "set.connections.max.idle.ms": 10_000}
        return producers

    def wait_working(self):
        now = time.monotonic()
        for application in self.applications:
            self.testbed.until(lambda it=application: it.has_worked(now), f"{application} works")

    def find_stuck(self, fault, lost_at):
        """Waits for longer than a session, and returns the applications that do not work then."""
        time.sleep(ABSENT_S)
        while True:
            stuck = [it for it in self.applications if not it.has_worked(lost_at + ABSENT_S)]
            is_waiting = any(must_resume(it, fault) for it in stuck)
            if not is_waiting or time.monotonic() > lost_at + STUCK_S:
                return stuck
            time.sleep(applications.STEP_S)

    def bring_back(self, fault, server):
        if fault == "freeze":
            self.servers.kill(server, signal.SIGCONT)
        self.servers.start()
        self.testbed.until(self.is_balanced, "each partition has its preferred leader")

    def is_balanced(self):
        """Otherwise the next broker to fail might lead nothing, or everything."""
        response = self.testbed.request("Metadata", 12, {"Topics": None}, self.testbed.upstream)
        rows = [row for topic in response["Topics"] for row in topic["Partitions"]]
        return all(row["LeaderId"] == row["ReplicaNodes"][0] for row in rows)

    def lose(self, fault, server):
        self.testbed.log_progress(f"{time.strftime('%T')} {fault} of {self.kind} {server}")
        lost_at = time.monotonic()
        self.servers.kill(server, SIGNALS[fault])
        stuck = self.find_stuck(fault, lost_at)
        self.bring_back(fault, server)
        self.wait_working()
        self.outcomes[fault, server] = {
            it: Outcome(it.longest_pause_s(lost_at), "!" if it in stuck else it.remarks(lost_at))
            for it in self.applications
        }

    def report(self):
        heads = "".join(f"{fault:>7} {server} " for fault, server in self.outcomes)
        lines = [f"longest pauses in seconds ({LEGEND})", f"{'lost ' + self.kind:34}{heads}"]
        for application in self.applications:
            row = [column[application] for column in self.outcomes.values()]
            cells = "".join(f"{cell.pause_s:9.0f}{cell.remarks:1}" for cell in row)
            lines.append(f"{application!s:34}{cells}")
        self.testbed.log_progress("\n".join(lines))


def measure(testbed, name, faults, advised, is_direct=False):
    with Matrix(testbed, name, advised, is_direct) as matrix:
        matrix.start()
        matrix.callback(matrix.report)
        for fault in faults:
            for server in matrix.servers.ids:
                matrix.lose(fault, server)
    return matrix.outcomes


def freeze_limit_s(baseline, application):
    """The longest pause that a frozen broker has caused the same kind of application."""
    return max(
        outcome.pause_s
        for column in baseline.values()
        for other, outcome in column.items()
        if other.client is application.client and type(other) is type(application)
    )


def play(testbed):
    if testbed.options.direct:
        measure(testbed, "direct", SIGNALS, {}, is_direct=True)
        return
    outcomes = measure(testbed, "defaults", ["stop", "kill"], {"kafkajs": ADVISED["kafkajs"]})
    outcomes |= measure(testbed, "advised", ["freeze"], ADVISED)
    baseline = measure(testbed, "direct", ["freeze"], {}, is_direct=True)

    stuck, late = [], []
    for (fault, node), column in outcomes.items():
        for application, outcome in column.items():
            if not must_resume(application, fault):
                continue
            case = f"{application}, {fault} of node {node}"
            limit_s = freeze_limit_s(baseline, application) if fault == "freeze" else RESUME_S
            if outcome.remarks == "!":
                stuck.append(case)
            elif outcome.pause_s > limit_s:
                late.append(f"{case}: {outcome.pause_s:.0f} s (limit {limit_s:.0f} s)")
    testbed.log_progress("\n".join([f"{len(late)} pauses are over their limit", *late]))
    expect(not stuck, f"These have waited for the node's return: {stuck}")
    if timing.CHECKS_TIMES:
        expect(not late, f"These have resumed too late: {late}")
