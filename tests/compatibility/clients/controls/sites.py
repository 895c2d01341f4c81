"""The servers that one group runs on. All methods block.

Each group has three nodes of its own. So its changes of leader are its own steps, and it can be
played again without the other groups. Those behind a gateway share one Kafka.
"""

from tests.benchmarks.gateway import batch
from tests.harness import brokers, timing, wire
from tests.harness.cluster import Cluster
from tests.harness.fake_kafka import GatewayCluster
from tests.harness.programs import ROSTERD
from tests.integration.gateway.messages import send_request

# Short, so that a few seconds are many heartbeats. Classic members ask for the same.
SESSION_MS, HEARTBEAT_MS = 15_000, 1_000
GROUP_SETTINGS = {
    "group.consumer.min.session.timeout.ms": SESSION_MS,
    "group.consumer.session.timeout.ms": SESSION_MS,
    "group.consumer.min.heartbeat.interval.ms": HEARTBEAT_MS,
    "group.consumer.heartbeat.interval.ms": HEARTBEAT_MS,
}
NODE_SETTINGS = {**GROUP_SETTINGS, "raft.election.timeout.ms": timing.ELECTION_MS}
PROXY_PORTS = 60  # a port of the proxy is this much higher than the node's
ADMIN_PORTS = 5
LANES = 8  # the most groups that play at once
WAIT_S = 20


class Site:
    """What all sites share: the Kafka requests with which a test prepares topics and offsets."""

    cluster = None  # Roster's nodes
    has_records = True
    bootstrap = ""  # the proxy's addresses
    storage = ""  # the addresses at which topics are created

    def _until(self, probe, problem):
        return timing.wait_until(probe, WAIT_S, problem, interval_s=0.1)

    def create_topic(self, topic, count):
        """Returns the topic's id."""
        wanted = {"Name": topic, "NumPartitions": count, "ReplicationFactor": 1}
        send_request(self.storage, "CreateTopics", 7, {"Topics": [wanted], "timeoutMs": 60_000})
        return self._await_topic(topic, count)

    def grow_topic(self, topic, count):
        wanted = {"Name": topic, "Count": count, "Assignments": None}
        fields = {"Topics": [wanted], "TimeoutMs": 60_000}
        send_request(self.storage, "CreatePartitions", 3, fields)
        self._await_topic(topic, count)

    def _await_topic(self, topic, count):
        def find_id():
            fields = {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False}
            try:
                (found,) = send_request(self.bootstrap, "Metadata", 12, fields)["Topics"]
            except wire.ClosedError:
                return None  # A restarted node closes the connection until it has caught up.
            led = [row for row in found["Partitions"] if row["LeaderId"] >= 0]
            return found["TopicId"] if len(led) == count else None

        return self._until(find_id, f"{topic} does not have {count} partitions")

    def produce(self, topics, count):
        """Appends [count] records to each partition of {topic: its number of partitions}. Returns
        whether all have taken them."""
        records = batch(count, size=1)
        data = [
            {"Name": topic, "PartitionData": [{"Index": i, "Records": records} for i in range(n)]}
            for topic, n in topics.items()
        ]
        fields = {"TransactionalId": None, "Acks": 1, "TimeoutMs": 60_000, "TopicData": data}
        responses = send_request(self.storage, "Produce", 9, fields)["Responses"]
        return not any(row["ErrorCode"] for one in responses for row in one["PartitionResponses"])

    def fill(self, topics, count):
        self._until(lambda: self.produce(topics, count), "the topics take no records")

    def commit(self, group, topics, offset):
        """Gives a group without members the same offset in all partitions."""

        def rows(count):
            return [{"PartitionIndex": i, "CommittedOffset": offset} for i in range(count)]

        fields = {
            "GroupId": group,
            "Topics": [{"Name": topic, "Partitions": rows(n)} for topic, n in topics.items()],
        }

        def is_committed():
            found = send_request(self.bootstrap, "FindCoordinator", 3, {"Key": group})
            if found["ErrorCode"]:
                return False
            response = send_request(f"{found['Host']}:{found['Port']}", "OffsetCommit", 8, fields)
            return not any(r["ErrorCode"] for one in response["Topics"] for r in one["Partitions"])

        self._until(is_committed, f"{group} gets no offsets")


class Standalone(Site):
    """Roster alone. Its partitions have no records, so a position stays where it starts."""

    has_records = False

    def __init__(self, base_port, directory):
        advertised = {i: ("127.0.0.1", base_port + i + PROXY_PORTS) for i in (1, 2, 3)}
        self.cluster = Cluster(
            3,
            ROSTERD,
            base_port,
            directory,
            NODE_SETTINGS,
            advertised,
            admin_base=base_port + ADMIN_PORTS,
        )
        self.bootstrap = self.cluster.bootstrap()

    @property
    def storage(self):
        return f"127.0.0.1:{self.cluster.ports[self.cluster.wait_leader()]}"

    def routes(self):
        """Returns {node: the routes of Network.open()}."""
        return {i: {port + PROXY_PORTS: (port, "roster")} for i, port in self.cluster.ports.items()}


class ProxiedGateways(GatewayCluster):
    def settings_of(self, i):
        return {
            **super().settings_of(i),
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.ports[i] + PROXY_PORTS}",
            "gateway.advertised.port": self.first_ports[i] + PROXY_PORTS,
        }


class Gateway(Site):
    """Roster in front of a Kafka of one broker. [coordinator] has the group at first."""

    def __init__(self, base_port, directory, kafka, coordinator):
        settings = {
            **NODE_SETTINGS,
            "gateway.groups": "*" if coordinator == "roster" else "",
            "gateway.refresh.interval.ms": 1000,
            "shutdown.linger.ms": None,
        }
        self.cluster = ProxiedGateways(kafka, 3, ROSTERD, base_port, settings, directory=directory)
        ports = self.cluster.ports.values()
        self.bootstrap = ",".join(f"127.0.0.1:{port + PROXY_PORTS}" for port in ports)
        self.storage = kafka.bootstrap()

    def routes(self):
        def of(i):
            sides = {self.cluster.ports[i]: "roster", self.cluster.first_ports[i]: "kafka"}
            return {port + PROXY_PORTS: (port, side) for port, side in sides.items()}

        return {i: of(i) for i in self.cluster.ids}


class Direct(Site):
    """Kafka without Roster, for comparisons. Each lane has a listener with a proxy of its own."""

    def __init__(self, kafka, lane):
        self.port = kafka.port(1, f"LANE{lane}")
        self.bootstrap, self.storage = f"127.0.0.1:{self.port + 1}", kafka.bootstrap()

    def routes(self):
        return {None: {self.port + 1: (self.port, "kafka")}}


def shared_kafka(base_port):
    """One broker, which is not started yet."""
    listeners = {f"LANE{lane}": "PLAINTEXT" for lane in range(LANES)}
    settings = {**GROUP_SETTINGS, "auto.create.topics.enable": "false", "num.network.threads": 1}
    kafka = brokers.Kafka(1, base_port, settings=settings, listeners=listeners)
    advertised = [f"{name}://127.0.0.1:{kafka.port(1, name) + 1}" for name in listeners]
    kafka.settings["advertised.listeners"] = ",".join(
        [f"PLAINTEXT://{kafka.bootstrap()}", *advertised]
    )
    return kafka
