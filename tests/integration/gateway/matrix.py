"""Puts the applications of many libraries through one fault after the other, and measures how long
each of them pauses. The scenarios node_loss, load_balancer and load_balancer_tls use it."""

import collections
import contextlib
import signal
import time

from tests.harness import timing
from tests.harness.timing import WaitTimeout, wait_until
from tests.integration.gateway import advice, applications, firewall, readers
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

# Kafka and Roster detect failures with their default timeouts.
KAFKA = {
    "n": 3,
    "has_own_controller": True,
    "settings": {"broker.session.timeout.ms": 9_000, "leader.imbalance.check.interval.seconds": 5},
}
SETTINGS = {
    "gateway.groups": "Roster-*",
    "raft.election.timeout.ms": timing.SHIPPED_ELECTION_MS,
    "gateway.pause.max.ms": None,
    "shutdown.linger.ms": None,
}
SIGNALS = {"stop": signal.SIGTERM, "kill": signal.SIGKILL, "freeze": signal.SIGSTOP}
STUCK_S = 240  # an application that has not resumed by then is taken to need the lost server
RESUME_S = 15  # after a stop or a kill

Outcome = collections.namedtuple("Outcome", "pause_s remarks")
LEGEND = (
    "r: rebalanced, a: aborted, d: inserted rows twice, x: the program ended,"
    " !: stuck until the fault ended"
)


def must_resume(application, fault):
    if fault == "freeze":
        # These hardly give up a server that accepts connections, be it a node or a broker.
        return application.client.name not in ("kafkajs", "sarama")
    if fault == "alone":
        return not application.role.startswith("Roster")
    return True


def default_arguments(client):
    """Clients keep their default timeouts, unless the guide says that they cannot."""
    return advised_arguments(client) if client.name == "kafkajs" else {}


def advised_arguments(client):
    return advice.arguments(advice.GATEWAY, client)


@contextlib.contextmanager
def signalled(servers, ids, number):
    for i in ids:
        servers.kill(i, number)
    yield
    if number == signal.SIGSTOP:
        for i in ids:
            servers.kill(i, signal.SIGCONT)
    servers.start()
    expect(all(map(servers.is_alive, servers.ids)), "A server has not started again.")


class Matrix(contextlib.ExitStack):
    """The applications of some clients, and the servers that they use: nodes or brokers.

    arguments_of(client) gives the further arguments of its programs. A fault lasts for [absent_s],
    and then until the applications have worked again.
    """

    def __init__(self, testbed, name, clients, arguments_of, absent_s, is_direct=False):
        super().__init__()
        self.name, self.clients, self.arguments_of = name, clients, arguments_of
        self.testbed, self.absent_s, self.is_direct = testbed, absent_s, is_direct
        self.servers = testbed.kafka if is_direct else testbed.roster
        self.kills_broker = False
        self.applications = []
        self.outcomes = {}  # by fault and server, then by application

    def measure(self, faults):
        """Takes pairs of a fault and a server, and returns the outcomes."""
        faults = list(faults)
        self.kills_broker = any(fault == "broker" for fault, _ in faults)
        with self:
            self.start()
            self.callback(self.report)
            for fault, server in faults:
                self.lose(fault, server)
        return self.outcomes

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
        for client in self.clients:
            args = self.arguments_of(client)
            if client is readers.RENAMED:
                args = args | readers.RENAMED_ARGS
            kind = applications.ClickHouse if client.name == "clickhouse" else applications.Consumer
            for role in roles:
                self.applications.append(kind(self, testbed, client, role, feed, args))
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
        if client.name == "clickhouse":
            return {}
        # A failed write refreshes the metadata. With one partition, there may be no such write.
        producers = {"transactions": {}, "one partition": {"partitions": 1}}
        if client.name == "confluent-kafka" and not self.is_direct:
            # It commits to a group of Roster's, and is mostly idle when that loses its leader. The
            # guide advises the idle timeout, which it needs with Kafka alone too.
            producers["Roster offsets"] = {"idle_s": 5} | advice.IDLE_PRODUCER
        if advice.library_of(client) == "librdkafka" and self.kills_broker:
            # A coordinator of Kafka's is lost too, so the other producers need the same advice.
            return {role: args | advice.IDLE_PRODUCER for role, args in producers.items()}
        return producers

    def wait_working(self):
        now = time.monotonic()
        for application in self.applications:
            self.testbed.until(lambda it=application: it.has_worked(now), f"{application} works")

    def find_stuck(self, fault, lost_at):
        """Returns the applications that do not work while the fault lasts."""
        time.sleep(self.absent_s)
        since = time.monotonic()
        stuck = []

        def have_resumed():
            stuck[:] = [it for it in self.applications if not it.has_worked(since)]
            return not any(must_resume(it, fault) for it in stuck)

        remaining_s = lost_at + STUCK_S - since
        with contextlib.suppress(WaitTimeout):  # the caller judges those that are stuck
            wait_until(have_resumed, remaining_s, "stuck", interval_s=applications.STEP_S, factor=1)
        return stuck

    def inject(self, fault, server):
        """Returns the context within which the fault lasts."""
        if fault == "cut":
            return self.cut(server)
        if fault == "alone":
            others = [i for i in self.servers.ids if i != server]
            return signalled(self.servers, others, signal.SIGKILL)
        if fault == "broker":
            return signalled(self.testbed.kafka, [server], signal.SIGKILL)
        return signalled(self.servers, [server], SIGNALS[fault])

    def cut(self, node):
        """Drops the node's packets to the broker with the same id."""
        kafka = self.testbed.kafka
        ports = ", ".join(str(kafka.port(node, listener)) for listener in kafka.listeners)
        rule = f"ip daddr {kafka.host} tcp dport {{ {ports} }} drop"
        return firewall.Rule(self.servers.ports[node], rule)

    def is_balanced(self):
        """Otherwise the next broker to fail might lead nothing, or everything."""
        response = self.testbed.request("Metadata", 12, {"Topics": None}, self.testbed.upstream)
        rows = [row for topic in response["Topics"] for row in topic["Partitions"]]
        return all(row["LeaderId"] == row["ReplicaNodes"][0] for row in rows)

    def lose(self, fault, server):
        self.testbed.log_progress(f"{time.strftime('%T')} {fault} {server}")
        lost_at = time.monotonic()
        with self.inject(fault, server):
            stuck = self.find_stuck(fault, lost_at)
        self.testbed.until(self.is_balanced, "each partition has its preferred leader")
        self.wait_working()
        self.outcomes[fault, server] = {
            it: Outcome(it.longest_pause_s(lost_at), "!" if it in stuck else it.remarks(lost_at))
            for it in self.applications
        }
        slowest, outcome = max(self.outcomes[fault, server].items(), key=lambda pair: pair[1])
        self.testbed.log_progress(f"the longest pause was {outcome.pause_s:.0f} s: {slowest}")

    def report(self):
        heads = "".join(f"{fault:>7} {server} " for fault, server in self.outcomes)
        lines = [f"longest pauses in seconds ({LEGEND})", f"{self.name:36}{heads}"]
        for application in self.applications:
            row = [column[application] for column in self.outcomes.values()]
            cells = "".join(f"{cell.pause_s:9.0f}{cell.remarks:1}" for cell in row)
            lines.append(f"{application!s:36}{cells}")
        self.testbed.log_progress("\n".join(lines))


def check(testbed, outcomes, limit_s_of):
    """limit_s_of(application, fault) is the longest pause that is allowed."""
    stuck, late = [], []
    for (fault, server), column in outcomes.items():
        for application, outcome in column.items():
            if not must_resume(application, fault):
                continue
            case = f"{application}, {fault} {server}"
            limit_s = limit_s_of(application, fault)
            if outcome.remarks == "!":
                stuck.append(case)
            elif outcome.pause_s > limit_s:
                late.append(f"{case}: {outcome.pause_s:.0f} s (limit {limit_s:.0f} s)")
    testbed.log_progress("\n".join([f"{len(late)} pauses are over their limit", *late]))
    expect(not stuck, f"These have waited for the end of the fault: {stuck}")
    if timing.CHECKS_TIMES:
        expect(not late, f"These have resumed too late: {late}")
